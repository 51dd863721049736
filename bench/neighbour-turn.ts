import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import { LatencyRecorder } from '../base/latency-recorder.ts';
import { unlessAborted } from '../base/unless-aborted.ts';
import type { Turn } from './environment.ts';
import { BenchError } from './errors.ts';
import { type Query, type SqlEndpoint, withSql } from './sql.ts';
import { startCluster } from './systems/binraft.ts';

export const neighbourMeasure = 'orders';

export interface NeighbourPlan {
  readonly seconds: number;
  /** The numbers of the neighbour's sessions, one load for each. */
  readonly sessions: readonly number[];
  /** The neighbour's limit of running work; null for none. */
  readonly running: number | null;
}

const orderSessions = 4;
const settleMs = 700;
const warmUpSeconds = 4;
const neighbour = { user: 'reports', password: 'heavy-queries' };
/** It keeps a processor busy for some tens of milliseconds. */
const heavyQuery =
  'SELECT COUNT(*) FROM shop.items a, shop.items b WHERE a.id <= 300 AND a.price * b.price % 7 = 1';
const schema = [
  'CREATE DATABASE shop',
  'CREATE TABLE shop.items (id INT PRIMARY KEY, price INT NOT NULL)',
  'CREATE TABLE shop.orders (id BIGINT AUTO_INCREMENT PRIMARY KEY, item INT NOT NULL)',
  `INSERT INTO shop.items WITH RECURSIVE n (id) AS
    (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 1000) SELECT id, id * 7919 % 1000 FROM n`,
  `CREATE USER ${neighbour.user} IDENTIFIED BY '${neighbour.password}'`,
  `GRANT SELECT ON shop.* TO ${neighbour.user}`,
];

/**
 * Measures the orders of the account `app` beside few and many sessions of a neighbour, all on the
 * primary. Rejects with BENCH_LOAD_FAILED if there is an election although the neighbour is
 * limited.
 */
export async function neighbourTurn(turn: Turn, plan: NeighbourPlan): Promise<void> {
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index' });
  const leader = await unlessAborted(turn.signal, cluster.leader());
  const port = leader.ports.readWrite;
  const password = await readFile(join(cluster.directory, 'administrator.password'), 'utf8');
  await withSql(
    { port, user: 'administrator', password: password.trim() },
    turn.clock,
    async (query) => {
      for (const sql of schema) await query(sql);
      const settings = JSON.stringify({ binraft: { running: plan.running } });
      await query(`ALTER USER ${neighbour.user} ATTRIBUTE '${settings}'`);
    },
  );
  const app = { port, user: 'app', password: cluster.appPassword };
  await measure(turn, app, { sessions: 1, seconds: warmUpSeconds });
  for (const sessions of plan.sessions) {
    turn.doing(`${sessions} sessions of the neighbour`);
    const { count, distribution } = await measure(turn, app, { sessions, seconds: plan.seconds });
    const metrics = { throughput: count / plan.seconds };
    turn.record({ measure: neighbourMeasure, x: sessions, metrics, distribution });
  }
  const { raft } = await unlessAborted(turn.signal, cluster.leader());
  const hadElection = raft.term !== leader.raft.term;
  if (hadElection && plan.running !== null)
    throw new BenchError('BENCH_LOAD_FAILED', 'there was an election beside a limited neighbour');
  const what = plan.running === null ? 'without a limit' : 'with a limit';
  turn.note(`${what}, there was ${hadElection ? 'an' : 'no'} election`);
}

/** An order reads a price and inserts a row. Only those that end within the load's time count. */
async function measure(
  { clock, signal }: Turn,
  app: SqlEndpoint,
  load: { readonly sessions: number; readonly seconds: number },
): Promise<LatencyRecorder> {
  const latencies = new LatencyRecorder();
  const fromMs = clock.monotonicMs() + settleMs;
  const untilMs = fromMs + load.seconds * 1000;
  const repeat = (endpoint: SqlEndpoint, work: (query: Query) => Promise<void>): Promise<void> =>
    withSql(endpoint, clock, async (query) => {
      while (clock.monotonicMs() < untilMs && !signal.aborted) await work(query);
    });
  const order = async (query: Query): Promise<void> => {
    const begunMs = clock.monotonicMs();
    const item = 1 + (latencies.count % 1000);
    await query(`SELECT price FROM shop.items WHERE id = ${item}`);
    await query(`INSERT INTO shop.orders (item) VALUES (${item})`);
    const endedMs = clock.monotonicMs();
    if (endedMs >= fromMs && endedMs < untilMs) latencies.add(endedMs - begunMs);
  };
  const report = async (query: Query): Promise<void> => {
    // The neighbour retries a refused query at once, without back-off.
    await query(heavyQuery).catch((thrown: unknown) => {
      if (!messageOf(thrown).includes('PROXY_BUSY')) throw thrown;
    });
  };
  await Promise.all([
    ...Array.from({ length: orderSessions }, () => repeat(app, order)),
    ...Array.from({ length: load.sessions }, () => repeat({ ...app, ...neighbour }, report)),
  ]);
  signal.throwIfAborted();
  return latencies;
}
