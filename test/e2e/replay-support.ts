import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { expect } from 'vitest';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../support/eventually.ts';
import type { LoneNodes } from '../support/lone-nodes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';

export const ids = ['n1', 'n2', 'n3'];

/** Waits until these nodes have applied and verified everything, and returns their primary. */
export function settle(nodes: LoneNodes, running: readonly string[] = ids) {
  return eventually(async () => {
    const statuses = await Promise.all(running.map((id) => nodes.status(id)));
    const isVerified = statuses.every(({ verification }) => !verification?.unverifiedStatements);
    const primary = statuses.find(({ proxy }) => proxy.isGateOpen);
    return isSettled(statuses) && isVerified ? (primary?.node ?? null) : null;
  }, `${running} have applied and verified everything`);
}

export async function runSession(nodes: LoneNodes, id: string, statements: readonly string[]) {
  await using app = await nodes.connect(id);
  for (const sql of statements) await app.query(sql);
}

export async function rowsOf(connection: Connection, sql: string) {
  const [rows] = await connection.query({ sql, rowsAsArray: true });
  return rows;
}

export async function rowsOn(nodes: LoneNodes, id: string, sql: string) {
  await using root = await connectRoot({ directory: nodes.directoryOf(id) });
  return await rowsOf(root, sql);
}

/**
 * Commits statements, and kills the primary's host before any replica can apply them: a reader
 * holds `table` until then. Returns the nodes that are left.
 */
export async function commitAndLosePrimary(
  nodes: LoneNodes,
  primary: string,
  table: string,
  statements: readonly string[],
) {
  const left = ids.filter((id) => id !== primary);
  await using readers = new AsyncDisposableStack();
  for (const id of left) {
    const reader = readers.use(await connectRoot({ directory: nodes.directoryOf(id) }));
    await reader.query(`LOCK TABLES ${table} READ`);
  }
  await runSession(nodes, primary, statements);
  await nodes.stop(primary, 'SIGKILL');
  return left;
}

/** Waits until all of these nodes have given up on a transaction, and one of them leads. */
export function stuckAt(nodes: LoneNodes, stuck: readonly string[]) {
  return eventually(async () => {
    const statuses = await Promise.all(stuck.map((id) => nodes.status(id)));
    const gtid = statuses[0]?.mysql.standstill?.gtid ?? null;
    const leader = await nodes.status(statuses[0]?.raft.leaderId ?? '');
    const isLed = leader.raft.role === 'leader';
    return isLed && statuses.every(({ mysql }) => mysql.standstill?.gtid === gtid) ? gtid : null;
  }, `${stuck} have stopped`);
}

/** Runs `binraft restore` with these arguments, and asks the restored server. */
export async function restoredRows(args: readonly string[], into: string, sql: string) {
  const ready = /Ctrl-C stops it/;
  let rows: unknown;
  const { output } = await whileRunning(
    ['restore', ...args, '--into', into],
    ready,
    async (text) => {
      expect(text).toMatch(ready);
      const client = readFileSync(join(into, 'client.cnf'), 'utf8');
      const [, password = '', socketPath = ''] =
        /password="(.*)"\nsocket="(.*)"/.exec(client) ?? [];
      await using root = await createConnection({ user: 'root', password, socketPath });
      rows = await rowsOf(root, sql);
    },
  );
  return { rows, output };
}

/** The arguments that carry out the plan of `binraft recover` for a stopped node's directory. */
export async function recoverArguments(directory: string, into: string, port: number) {
  const recover = ['recover', directory, '--port', String(port)];
  const [, plan = ''] = /--apply (\w+)/.exec(await mustSucceed([...recover, '--plan'])) ?? [];
  return [...recover, '--apply', plan, '--into', into];
}
