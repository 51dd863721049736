import assert from 'node:assert/strict';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { ClusterSummary } from '../../node/cluster/status/cluster-summary.ts';
import { type ClusterStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { hasCaughtUp, isServing } from '../../node/cluster/status/readiness.ts';
import { eventually } from '../support/eventually.ts';
import { type LoadLogin, startLoad } from './load.ts';

// What the tests of the Compose file and of the systemd unit have in common.

export const nodeIds: readonly string[] = ['n1', 'n2', 'n3'];

/** What `binraft status --json` prints. */
export type PrintedStatus = ClusterStatus & { readonly summary: ClusterSummary };

export async function step(name: string, work: () => Promise<unknown>): Promise<void> {
  const startedMs = performance.now();
  process.stdout.write(`${name} ...\n`);
  await work();
  process.stdout.write(`  passed in ${Math.round((performance.now() - startedMs) / 1000)} s\n`);
}

/** Waits until all nodes serve and any one of them may fail. Returns the primary. */
export function untilHealthy(read: () => Promise<PrintedStatus>): Promise<string> {
  return eventually(async () => {
    const status = await read();
    const serving = reachedOf(status).filter((node) => isServing(node) && hasCaughtUp(node));
    const { failuresSurvived, primary } = status.summary;
    return serving.length === nodeIds.length && failuresSurvived === 1 ? primary : null;
  }, 'all nodes are healthy');
}

/** Waits until new connections to this host can write at one port, and read at the other. */
export async function untilServed(host: string, password: string): Promise<void> {
  const name = `served_${Date.now()}`;
  const query = async (port: number, sql: string): Promise<unknown> => {
    const connection = await createConnection({ host, port, user: 'app', password });
    connection.on('error', () => undefined);
    return await connection.query({ sql, timeout: 60_000 }).finally(() => connection.destroy());
  };
  await eventually(() => query(7101, `CREATE DATABASE IF NOT EXISTS ${name}`), `${host} writes`);
  await eventually(() => query(7102, `USE ${name}`), `${host} reads`);
}

/** Runs `faults` while `binraft fault-test` loads these hosts and checks every answer. */
export async function underLoad(
  hosts: readonly string[],
  login: LoadLogin,
  faults: () => Promise<void>,
): Promise<void> {
  const at = (port: number): string => hosts.map((host) => `${host}:${port}`).join(',');
  const stop = await startLoad(login, [`--cluster=${at(7101)}`, `--read-only=${at(7102)}`]);
  await faults();
  const { verdict, acknowledgedWrites, lostWrites, staleReads, pauses } = await stop();
  const pauseMs = Math.round(Math.max(0, ...pauses.map(({ ms }) => ms)));
  process.stdout.write(
    `${acknowledgedWrites} acknowledged writes, ${lostWrites} lost, ${staleReads} stale reads, longest pause ${pauseMs} ms\n`,
  );
  assert.equal(verdict, 'passed');
}
