import { unlessAborted } from '../../base/unless-aborted.ts';
import { runCommand } from '../../test/support/run-command.ts';
import { cutoverMeasure } from '../core/move-measures.ts';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { type SqlEndpoint, withSql } from '../sql.ts';
import { startCluster } from '../systems/binraft.ts';
import { startImport } from './following-import.ts';
import { createTables, database, fill, startMoveSource } from './move-source.ts';

const application = { user: 'shop', password: 'only-for-benchmarks' } as const;
const writePauseMs = 5;
const loginPauseMs = 20;

/**
 * Measures the pause as an application sees it: from its last commit at the source to its first
 * commit in the cluster, where its account is locked until the switch.
 */
export async function cutoverTurn(turn: Turn, megabytes: number): Promise<void> {
  await using source = await startMoveSource(turn);
  await createTables(turn, source);
  await fill(turn, source, megabytes);
  await withSql(source.endpoint, turn.clock, async (query) => {
    await query(`CREATE USER ${application.user} IDENTIFIED BY '${application.password}'`);
    await query(`GRANT SELECT, INSERT ON ${database}.* TO ${application.user}`);
  });
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index' });
  const { ports } = await unlessAborted(turn.signal, cluster.leader());
  using ends = new DisposableStack();
  await startImport(turn, { source: source.endpoint, adminPort: ports.admin }, ends);
  turn.doing('cut over');
  const over = ends.adopt(new AbortController(), (controller) => controller.abort());
  const signal = AbortSignal.any([turn.signal, over.signal]);
  const sides = {
    from: { ...application, port: source.endpoint.port },
    to: { ...application, port: ports.readWrite },
  };
  const [pauseMs] = await Promise.all([
    writeAcross({ clock: turn.clock, signal }, sides),
    cutOver(ports.admin),
  ]);
  turn.record({
    measure: cutoverMeasure,
    x: 0,
    metrics: {},
    distribution: [[Math.round(pauseMs), 1]],
  });
}

async function cutOver(adminPort: number): Promise<void> {
  const { status, output } = await runCommand(['cutover', '--admin', String(adminPort)]);
  if (status !== 0) throw new BenchError('BENCH_LOAD_FAILED', `binraft cutover: ${output}`);
}

/** Writes at the source until it refuses, and then in the cluster. Returns the time in between. */
async function writeAcross(
  { clock, signal }: Pick<Turn, 'clock' | 'signal'>,
  { from, to }: { readonly from: SqlEndpoint; readonly to: SqlEndpoint },
): Promise<number> {
  const succeeds = (work: Promise<unknown>): Promise<boolean> =>
    work.then(
      () => true,
      () => false,
    );
  const insert = (id: number): string => `INSERT INTO ${database}.marks VALUES (${id})`;
  let written = 0;
  let lastMs = clock.monotonicMs();
  await withSql(from, clock, async (query) => {
    while (await succeeds(query(insert(written + 1)))) {
      written += 1;
      lastMs = clock.monotonicMs();
      await clock.delay(writePauseMs, { signal });
    }
  });
  return await withSql(to, clock, async (query) => {
    while (!(await succeeds(query(insert(0))))) await clock.delay(loginPauseMs, { signal });
    const pauseMs = clock.monotonicMs() - lastMs;
    const [row] = await query(
      `SELECT COUNT(*) AS n FROM ${database}.marks WHERE id BETWEEN 1 AND ${written}`,
    );
    if (Number(row?.['n']) === written) return pauseMs;
    throw new BenchError('BENCH_WRITES_LOST', `the cluster has ${row?.['n']} of ${written} rows`);
  });
}
