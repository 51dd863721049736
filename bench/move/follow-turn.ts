import { unlessAborted } from '../../base/unless-aborted.ts';
import { MemoryWatch } from '../../test/support/process-memory.ts';
import { followMeasures } from '../core/move-measures.ts';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { type SqlEndpoint, withSql } from '../sql.ts';
import { type LoadTarget, runLoad, type SysbenchTest } from '../sysbench.ts';
import { startCluster } from '../systems/binraft.ts';
import { PlainServer } from '../systems/plain-server.ts';
import { startImport } from './following-import.ts';
import { createTables, database, fill, startMoveSource } from './move-source.ts';

/** What applies the backlogs of a source. */
interface BacklogApplier {
  readonly endpoint: SqlEndpoint;
  /** The processes whose memory is measured. */
  readonly pids: readonly number[];
  pause(): Promise<unknown>;
  resume(): Promise<unknown>;
}

const largeMegabytes = 300;
const pollMs = 20;

/** The import is paused with SIGSTOP while the source writes. */
export async function importFollowTurn(turn: Turn, seconds: number): Promise<void> {
  await using source = await startMoveSource(turn);
  const load = await createTables(turn, source);
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index' });
  const { ports } = await unlessAborted(turn.signal, cluster.leader());
  using ends = new DisposableStack();
  const child = await startImport(turn, { source: source.endpoint, adminPort: ports.admin }, ends);
  await measureBacklogs(
    turn,
    { source, load, seconds },
    {
      endpoint: { user: 'app', password: cluster.appPassword, port: ports.readWrite },
      pids: [child.pid ?? 0],
      pause: () => {
        child.kill('SIGSTOP');
        return unlessAborted(turn.signal, cluster.settled());
      },
      resume: () => Promise.resolve(child.kill('SIGCONT')),
    },
  );
}

export async function replicaFollowTurn(turn: Turn, seconds: number): Promise<void> {
  await using source = await startMoveSource(turn);
  const load = await createTables(turn, source);
  await using replica = await PlainServer.start(turn, {
    number: 2,
    settings: { replica_parallel_workers: '4' },
  });
  const { endpoint } = replica;
  const run = (sql: string): Promise<unknown> =>
    withSql(endpoint, turn.clock, (query) => query(sql));
  const { port, user, password } = source.endpoint;
  await run(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port},
    SOURCE_USER = '${user}', SOURCE_PASSWORD = '${password}', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1`);
  await run('START REPLICA');
  const [row] = await withSql(source.endpoint, turn.clock, (query) =>
    query('SELECT @@gtid_executed AS gtids'),
  );
  await run(`DO WAIT_FOR_EXECUTED_GTID_SET('${row?.['gtids']}')`);
  await measureBacklogs(
    turn,
    { source, load, seconds },
    {
      endpoint,
      pids: [],
      pause: () => run('STOP REPLICA'),
      resume: () => run('START REPLICA'),
    },
  );
}

/** A backlog counts as applied when a client can read the row that was written after it. */
async function measureBacklogs(
  turn: Turn,
  {
    source,
    load,
    seconds,
  }: { readonly source: PlainServer; readonly load: LoadTarget; readonly seconds: number },
  applier: BacklogApplier,
): Promise<void> {
  const { clock, signal } = turn;
  const write = async (test: SysbenchTest, length: number): Promise<number> =>
    (await runLoad(turn, load, { test, threads: 16, seconds: length })).transactions;
  const backlogs = [
    [followMeasures.inserts, () => write('oltp_insert', 3 * seconds)],
    [followMeasures.transactions, () => write('oltp_read_write', 5 * seconds)],
    [followMeasures.large, () => fill(turn, source, largeMegabytes)],
  ] as const;
  for (const [mark, [measure, writeBacklog]] of backlogs.entries()) {
    turn.doing(measure);
    await applier.pause();
    const count = await writeBacklog();
    await withSql(source.endpoint, clock, (query) =>
      query(`INSERT INTO ${database}.marks VALUES (${mark})`),
    );
    using memory = new MemoryWatch(applier.pids, 200);
    const beganMs = clock.monotonicMs();
    await applier.resume();
    await withSql(applier.endpoint, clock, async (query) => {
      while ((await query(`SELECT 1 FROM ${database}.marks WHERE id = ${mark}`)).length === 0)
        await clock.delay(pollMs, { signal });
    });
    const throughput = (1000 * count) / (clock.monotonicMs() - beganMs);
    const [rise] = memory.rises;
    const metrics = { throughput, ...(rise && { memoryMiB: rise.peak.privateMiB }) };
    turn.record({ measure, x: 0, metrics, distribution: [] });
  }
  await requireEqualTables(turn, [source.endpoint, applier.endpoint]);
}

async function requireEqualTables(turn: Turn, endpoints: readonly SqlEndpoint[]): Promise<void> {
  const tables = ['filler', 'sbtest1', 'sbtest2', 'sbtest3', 'sbtest4'].map(
    (name) => `${database}.${name}`,
  );
  const [one, other] = await Promise.all(
    endpoints.map((endpoint) =>
      withSql(endpoint, turn.clock, (query) => query(`CHECKSUM TABLE ${tables}`)),
    ),
  );
  if (JSON.stringify(one) !== JSON.stringify(other))
    throw new BenchError('BENCH_WRITES_LOST', 'the tables differ from those of the source');
}
