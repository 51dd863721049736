import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { quoteName } from '../../base/quote-name.ts';
import {
  accountRefusals,
  missingTableErrors,
} from '../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { Terminal } from '../text/terminal.ts';
import {
  connectTo,
  errorNumber,
  type SqlAddress,
  type SqlTarget,
  sqlStateOf,
} from './sql-target.ts';

// A schema that a command creates for itself, in a cluster that may fail over at any time.

export interface StatementRetry {
  readonly terminal: Terminal;
  /** Ends the retries. An attempt that has begun runs to its end. */
  readonly signal?: AbortSignal;
  readonly withinMs?: number;
}

const defaultWithinMs = scaledDeadline(30_000);
const statementTimeoutMs = scaledDeadline(20_000);
const retryPauseMs = 500;
const noticeEveryMs = 15_000;

/** The name is random, so that it is neither a user's schema nor that of another run. */
export function scratchSchemaName(purpose: string): string {
  return `binraft_${purpose}_${randomBytes(6).toString('hex')}`;
}

/**
 * Creates the schema and runs `statements` in it. Each retry starts with an empty schema. A schema
 * that already exists is refused with TARGET_REFUSED.
 */
export async function createSchema(
  target: SqlTarget,
  name: string,
  statements: readonly string[],
  retry: StatementRetry,
): Promise<void> {
  const drop = `DROP DATABASE IF EXISTS ${quoteName(name)}`;
  if (await schemaExists(target, name, retry)) {
    const message = `the schema ${name} already exists; choose a new name, because the schema is dropped at the end`;
    throw new OperationalError('TARGET_REFUSED', message);
  }
  // A read-only port or a missing DROP privilege fails here, when there is nothing to remove yet.
  await runStatements(target, [drop], retry);
  try {
    await runStatements(
      target,
      [drop, `CREATE DATABASE ${quoteName(name)}`, `USE ${quoteName(name)}`, ...statements],
      retry,
    );
  } catch (thrown) {
    await dropSchema(target, name, retry.terminal);
    throw thrown;
  }
}

/** Asks the primary whether the schema exists, and whether it has `tables`. */
export async function schemaExists(
  target: SqlTarget,
  name: string,
  retry: StatementRetry,
  tables: readonly string[] = [],
): Promise<boolean> {
  const reads = tables.map((table) => `SELECT 1 FROM ${table} LIMIT 1`);
  try {
    await runStatements(target, [`USE ${quoteName(name)}`, ...reads], retry);
    return true;
  } catch (thrown) {
    if (thrown instanceof Error && missingTableErrors.includes(errorNumber(thrown.cause)))
      return false;
    throw thrown;
  }
}

/** If the schema cannot be dropped, this prints the statement that the user must run. */
export async function dropSchema(
  target: SqlTarget,
  name: string,
  terminal: Terminal,
): Promise<void> {
  const drop = `DROP DATABASE IF EXISTS ${quoteName(name)}`;
  await runStatements(target, [drop], { terminal }).catch((thrown: unknown) => {
    terminal.line(`warning: the schema ${name} was not removed: ${messageOf(thrown)}`);
    terminal.line(`Remove it with: ${drop};`);
  });
}

/**
 * Runs statements that are safe to repeat, in one session, and tries the addresses in turn.
 * Rejects with TARGET_REFUSED or TARGET_UNREACHABLE, whose cause is the driver's error.
 */
export async function runStatements(
  target: SqlTarget,
  statements: readonly string[],
  { terminal, signal, withinMs = defaultWithinMs }: StatementRetry,
): Promise<void> {
  const deadlineMs = performance.now() + withinMs;
  let noticeMs = 0;
  for (;;) {
    const failures: string[] = [];
    for (const address of target.addresses) {
      signal?.throwIfAborted();
      const failure = await attempt(address, target, statements);
      if (failure === null) return;
      failures.push(failure);
    }
    const leftMs = deadlineMs - performance.now();
    if (leftMs <= 0) {
      const message = `the cluster did not answer within ${withinMs / 1000} s (${failures.join('; ')}); check the addresses, and run \`binraft status\``;
      throw new OperationalError('TARGET_UNREACHABLE', message, { retryable: true });
    }
    if (performance.now() >= noticeMs) {
      terminal.line(`… waiting up to ${Math.ceil(leftMs / 1000)} s for ${failures.join('; ')}`);
      noticeMs = performance.now() + noticeEveryMs;
    }
    await delay(retryPauseMs);
  }
}

/** Returns null after success, or the text of a failure that may be transient. */
async function attempt(
  address: SqlAddress,
  target: SqlTarget,
  statements: readonly string[],
): Promise<string | null> {
  try {
    const connection = await connectTo(address, target);
    try {
      for (const sql of statements) await connection.query({ sql, timeout: statementTimeoutMs });
    } finally {
      connection.destroy();
    }
    return null;
  } catch (cause) {
    const failure = `${addressText(address.host, address.port)}: ${messageOf(cause) || codeOf(cause)}`;
    const advice = adviceFor(cause);
    if (advice === null) return failure;
    throw new OperationalError('TARGET_REFUSED', `${failure}; ${advice}`, { cause });
  }
}

/** Null if another attempt may succeed. */
function adviceFor(thrown: unknown): string | null {
  const state = sqlStateOf(thrown);
  if (state?.startsWith('42')) return 'the account needs all privileges on this schema';
  if (state === '28000' || accountRefusals.includes(errorNumber(thrown)))
    return 'check --user and --password-file';
  if (errorNumber(thrown) === ErrorNumber.optionPreventsStatement)
    return '--cluster needs a read-write port';
  const isUnverified =
    codeOf(thrown) === 'HANDSHAKE_SSL_ERROR' && messageOf(thrown).includes('certificate');
  return isUnverified ? "check that --ca-file is this cluster's ca.pem" : null;
}
