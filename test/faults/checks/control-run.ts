import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { checkHistory } from '../../../cli/check-history/check-history.ts';
import type { Operation } from '../../../cli/check-history/history.ts';
import { readStream } from '../../../cli/fault-test/checks/stream-checks.ts';
import { startLoad } from '../../../cli/fault-test/load/start-load.ts';
import { createTables } from '../../../cli/fault-test/load/tables.ts';
import type { Terminal } from '../../../cli/text/terminal.ts';
import { startTestMySql, type TestMySql, testAccount } from '../../support/mysql-server.ts';
import { allWorkloadsProgram, listAppendRepeatableRead } from '../load/workloads/registry.ts';

/**
 * The anomalies of one plain server at REPEATABLE READ, with the same transactions (HAZARDS C3).
 */
export interface ControlRun {
  readonly anomalies: readonly string[];
  readonly operations: number;
}

/**
 * Maps an anomaly to a rarer form, which a short control run would miss. A cycle with several
 * non-adjacent `rw` edges consists of the same steps as a cycle with a single one, and Elle counts
 * G-single as a case of G-nonadjacent.
 */
const rarerForms: ReadonlyMap<string, string> = new Map([['G-single', 'G-nonadjacent']]);

/** The anomalies that the cluster may show, by stream, if one plain server shows these. */
export function toleratedBy(
  anomalies: readonly string[],
): Readonly<Record<string, readonly string[]>> {
  return {
    [listAppendRepeatableRead.name]: anomalies.flatMap((name) => [
      name,
      rarerForms.get(name) ?? name,
    ]),
  };
}

const roundMs = 15_000;
const ratePerSecond = 200;
/** The control run ends earlier if a round shows no new anomaly. */
const roundsMax = 4;

/**
 * Runs the same workload on one server without replication. Anomalies occur at random, so it runs
 * at its own rate until a whole round shows no new kind. A kind that has not appeared by then is
 * unlikely at this isolation level.
 */
export async function runControl(options: {
  readonly out: string;
  readonly seed: number;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}): Promise<ControlRun> {
  await mkdir(options.out, { recursive: true });
  await using mysql = await startTestMySql({ parent: options.out });
  options.signal.throwIfAborted();
  const connection = await mysql.connect();
  await connection.query('SET GLOBAL super_read_only = 0, GLOBAL read_only = 0');
  await connection.query('SET GLOBAL rpl_semi_sync_source_enabled = 0');
  const anomalies = new Set<string>();
  let operations = 0;
  for (let round = 0; round < roundsMax; round += 1) {
    const seen = await runRound(mysql, { ...options, round });
    operations += seen.length;
    const names = await anomalyNamesIn(seen);
    const isNew = names.some((name) => !anomalies.has(name));
    for (const name of names) anomalies.add(name);
    if (round > 0 && !isNew) break;
  }
  return { anomalies: [...anomalies].sort(), operations };
}

async function runRound(
  mysql: TestMySql,
  options: Parameters<typeof runControl>[0] & { readonly round: number },
): Promise<readonly Operation[]> {
  const out = join(options.out, `round-${options.round}`);
  await mkdir(out, { recursive: true });
  const port = mysql.server.port;
  const site = {
    endpoints: { 'read-write': [{ id: 'plain', host: '127.0.0.1', port }], 'read-only': [] },
    login: { ...testAccount, authority: null },
    schema: `control_${options.round}`,
  };
  const workloads = [listAppendRepeatableRead];
  await createTables(site, workloads, options);
  await using load = await startLoad(site, {
    workloads,
    clientProgram: allWorkloadsProgram,
    terminal: options.terminal,
    ratePerSecond,
    seed: options.seed + options.round,
    out,
    plannedMs: roundMs,
    signal: options.signal,
  });
  await delay(roundMs, undefined, { signal: options.signal });
  const recorded = await load.stop();
  const [stream] = recorded.streams;
  if (
    stream === undefined ||
    recorded.problems.length > 0 ||
    recorded.finalRead.kind !== 'complete'
  ) {
    throw new Error(`the control run failed: ${recorded.problems.join('; ')}`);
  }
  return readStream(stream.file).operations;
}

async function anomalyNamesIn(operations: readonly Operation[]): Promise<readonly string[]> {
  const [rule] = Object.values(listAppendRepeatableRead.streams);
  const { verdict } = await checkHistory({ operations, nemesis: [] }, rule ?? {});
  if (verdict.kind === 'undecided') throw new Error(`the control is undecided: ${verdict.reason}`);
  return verdict.kind === 'valid' ? [] : verdict.anomalies.map(({ name }) => name);
}
