import { randomBytes } from 'node:crypto';
import { distributionOf } from '../base/distribution.ts';
import { bulkMeasures } from './core/bulk-measures.ts';
import type { Turn } from './environment.ts';
import { BenchError } from './errors.ts';
import { MemberWork } from './member-work.ts';
import { type Query, withSql } from './sql.ts';
import { awaitFollowers, type RunningSystem, type StartSystem } from './systems/system.ts';

const largeRows = 1_000_000;
const warmUpRows = 100_000;
const smallPauseMs = 20;
const loadStatements = 500;
const statementRows = 1024;
/** With its key and its punctuation, a row takes 1 KiB of a statement. */
const rowCharacters = 1012;
const patienceMs = 180_000;

/** One large transaction beside small commits, and then a load for each number of sessions. */
export async function bulkTurn(
  turn: Turn,
  start: StartSystem,
  loadSessions: readonly number[],
): Promise<void> {
  turn.doing('start');
  await using system = await start(turn);
  await system.check();
  await withSql(system.primary, turn.clock, async (query) => {
    await query('CREATE DATABASE bulk');
    await query(`SET cte_max_recursion_depth = ${largeRows}`);
    await query('CREATE TABLE bulk.small (id INT AUTO_INCREMENT PRIMARY KEY)');
    for (const table of ['bulk.warm', 'bulk.large']) await query(createTableSql(table));
    turn.doing('warm up');
    await query(insertRowsSql('warm', warmUpRows), patienceMs);
    await allHaveIt(turn, system);
    await measureLarge(turn, system, query);
  });
  for (const sessions of loadSessions) await measureLoad(turn, system, sessions);
  await system.check();
}

async function measureLarge(turn: Turn, system: RunningSystem, query: Query): Promise<void> {
  const { clock } = turn;
  turn.doing('one large transaction');
  const beganMs = clock.monotonicMs();
  const latenciesMs: number[] = [];
  const large = query(insertRowsSql('large', largeRows), patienceMs).then(() => 'committed');
  await withSql(system.primary, clock, async (small) => {
    while ((await Promise.race([large, clock.delay(smallPauseMs)])) !== 'committed') {
      const sentMs = clock.monotonicMs();
      await small('INSERT INTO bulk.small VALUES ()', patienceMs);
      latenciesMs.push(clock.monotonicMs() - sentMs);
    }
  });
  await allHaveIt(turn, system);
  turn.record({
    measure: bulkMeasures.large,
    x: 1,
    metrics: {
      slowestMs: Math.max(...latenciesMs),
      seconds: (clock.monotonicMs() - beganMs) / 1000,
    },
    distribution: distributionOf(latenciesMs),
  });
}

async function measureLoad(turn: Turn, system: RunningSystem, sessions: number): Promise<void> {
  const { clock } = turn;
  turn.doing(`${loadStatements} inserts (${sessions})`);
  const table = `bulk.loaded${sessions}`;
  await withSql(system.primary, clock, (query) => query(createTableSql(table)));
  const texts = Array.from({ length: statementRows }, () =>
    randomBytes(rowCharacters / 2).toString('hex'),
  );
  const statements = Array.from({ length: loadStatements }).keys();
  const latenciesMs: number[] = [];
  let bytes = 0;
  const load = async (query: Query): Promise<void> => {
    for (const statement of statements) {
      const rows = texts.map((text, row) => `(${statement * statementRows + row},'${text}')`);
      const sql = `INSERT INTO ${table} VALUES ${rows.join()}`;
      const sentMs = clock.monotonicMs();
      await query(sql, patienceMs);
      latenciesMs.push(clock.monotonicMs() - sentMs);
      bytes += sql.length;
    }
  };
  const work = await MemberWork.ofContender();
  const beganMs = clock.monotonicMs();
  await Promise.all(Array.from({ length: sessions }, () => withSql(system.primary, clock, load)));
  await allHaveIt(turn, system);
  const seconds = (clock.monotonicMs() - beganMs) / 1000;
  const { cpuMicroseconds, diskKiB } = await work.per(loadStatements);
  turn.record({
    measure: bulkMeasures.load,
    x: sessions,
    metrics: { megabytesPerSecond: bytes / 1e6 / seconds, seconds, cpuMicroseconds, diskKiB },
    distribution: distributionOf(latenciesMs),
  });
}

function createTableSql(table: string): string {
  return `CREATE TABLE ${table} (id INT PRIMARY KEY, text VARCHAR(2000))`;
}

function insertRowsSql(table: string, rows: number): string {
  return `INSERT INTO bulk.${table}
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${rows})
    SELECT n, REPEAT('x', 100) FROM numbers`;
}

async function allHaveIt(turn: Turn, system: RunningSystem): Promise<void> {
  if (await awaitFollowers(turn, system, patienceMs)) return;
  throw new BenchError('BENCH_TIMEOUT', `followers were more than ${patienceMs / 1000} s behind`);
}
