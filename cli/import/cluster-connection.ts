import type { Connection, ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { quoteName } from '../../base/quote-name.ts';
import { loginRefusals } from '../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { connectToSqlPort } from '../client/sql-tls.ts';
import { errorNumber, type SqlAddress } from '../scratch/sql-target.ts';
import { neutralSchema } from './core/planner.ts';
import { ImportError } from './errors.ts';

/** The read-write port of a node, and the account that writes there. */
export interface ImportTarget {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** The content of `--ca-file`; see `trustedNode`. */
  readonly authority: string | null;
  /** The node's `node.yaml`, if it is on this machine. */
  readonly configFile?: string | null;
  /** The admin ports of the nodes. */
  readonly admins?: readonly AdminAddress[];
  /** The read-write ports of the other nodes, for when this one is down. */
  readonly others?: readonly SqlAddress[];
}

export interface ServerWarning {
  readonly code: number;
  readonly message: string;
}

const connectTimeoutMs = scaledDeadline(30_000);
/** The warning that a BLOB in a dump is not valid text says nothing about the stored value. */
const invalidLiteral = ErrorNumber.invalidCharacterString;
/** The node that has answered last is tried first, so a dead one costs only one timeout. */
const lastReached = new WeakMap<ImportTarget, SqlAddress>();

/**
 * Opens a session that behaves like one of the `mysql` client. With `bytes`, its statements have
 * one character for each byte, whatever SET NAMES says later.
 */
export async function connectToCluster(
  target: ImportTarget,
  statements: 'bytes' | 'text' = 'bytes',
): Promise<Connection> {
  let failure: unknown;
  const nodes = new Set([lastReached.get(target) ?? target, target, ...(target.others ?? [])]);
  for (const node of nodes) {
    try {
      const connection = await connectToNode({ ...target, ...node }, statements);
      lastReached.set(target, node);
      return connection;
    } catch (thrown) {
      if (!hasLostConnection(thrown)) throw thrown;
      failure ??= thrown;
    }
  }
  throw failure;
}

async function connectToNode(
  { host, port, user, password, authority }: ImportTarget,
  statements: 'bytes' | 'text',
): Promise<Connection> {
  const connection = await connectToSqlPort(
    {
      host,
      port,
      user,
      password,
      connectTimeout: connectTimeoutMs,
      ...sessionOptions(statements),
    },
    authority,
  );
  connection.on('error', () => undefined);
  await connection.query('SET NAMES utf8mb4');
  return connection;
}

/** The driver's options for a session of `connectToCluster`. */
export function sessionOptions(statements: 'bytes' | 'text'): ConnectionOptions {
  return {
    charset: statements === 'bytes' ? 'LATIN1_SWEDISH_CI' : 'UTF8MB4_GENERAL_CI',
    // Otherwise the driver searches each megabyte for placeholders.
    queryFormat: (sql) => sql,
    multipleStatements: true,
    // With session tracking, the driver encodes in the character set that a statement has chosen.
    flags: [...(statements === 'bytes' ? ['-SESSION_TRACK'] : []), '-IGNORE_SPACE', '-FOUND_ROWS'],
  };
}

/** Returns the schema that is now current. If `schema` does not exist yet, that is another one. */
export async function useSchema(connection: Connection, schema: string): Promise<string> {
  const use = wireText(Buffer.from(`USE ${quoteName(schema)}`));
  // The input may have chosen a character set in which the name would be misread.
  const needsUtf8 = /[\x80-\xff]/.test(use);
  if (needsUtf8)
    await connection.query(
      'SET @binraft_client = @@character_set_client, character_set_client = utf8mb4',
    );
  let current = schema;
  try {
    await connection.query(use);
  } catch (thrown) {
    if (errorNumber(thrown) !== ErrorNumber.unknownDatabase) throw thrown;
    current = neutralSchema;
    await connection.query(`USE ${neutralSchema}`);
  }
  if (needsUtf8) await connection.query('SET character_set_client = @binraft_client');
  return current;
}

/** The first warning of each kind that the latest statement caused. */
export async function readWarnings(connection: Connection): Promise<readonly ServerWarning[]> {
  const [rows] = await connection.query<RowDataPacket[]>('SHOW WARNINGS');
  const warnings = rows
    .filter((row) => String(row['Level']) !== 'Note' && Number(row['Code']) !== invalidLiteral)
    .map((row) => ({ code: Number(row['Code']), message: String(row['Message']) }));
  return [...Map.groupBy(warnings, ({ code }) => code).values()].flatMap((same) =>
    same.slice(0, 1),
  );
}

/** The string that makes the driver send these bytes. */
export function wireText(sql: Uint8Array | string): string {
  if (typeof sql === 'string') return sql;
  return Buffer.from(sql.buffer, sql.byteOffset, sql.length).toString('latin1');
}

/** The number and the text of a server's error. The driver has read the text as Latin-1. */
export function serverError(thrown: unknown): string {
  const text = Buffer.from(messageOf(thrown), 'latin1').toString('utf8');
  const short = text.replace(/; check the manual .*? to use near /, ' near ');
  return `error ${errorNumber(thrown)}: ${short}`;
}

/** True for SQLSTATE class 08, or no answer from a server at all. A refused login is an answer. */
export function hasLostConnection(thrown: unknown): boolean {
  if (typeof thrown !== 'object' || thrown === null || thrown instanceof ImportError) return false;
  // A refusal that is sent instead of the greeting has no SQLSTATE.
  if (loginRefusals.includes(errorNumber(thrown))) return false;
  const state = 'sqlState' in thrown ? String(thrown.sqlState) : '';
  return (
    state === '' || state.startsWith('08') || errorNumber(thrown) === ErrorNumber.serverShutdown
  );
}
