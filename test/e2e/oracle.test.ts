import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { successCount, type Verdict } from '../oracle/case-runner.ts';
import { refusals } from '../oracle/documented.ts';
import { repairKind } from '../oracle/finds.ts';
import { Oracle } from '../oracle/oracle.ts';
import { renderCounterexample, runCase, shrink } from '../oracle/search.ts';
import type { Statement } from '../oracle/statement.ts';
import { StockReplica } from '../oracle/stock-replica.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { ReleasedProgram } from '../support/released-program.ts';

// Always the same cases, so that a run fails only for what was changed. `npm run test:oracle`
// looks for new faults.

const seed = 1;
const caseCount = 33;
const shrinkMsMax = 60_000;

let oracle: Oracle;

/** Each statement is a step. */
function check(...statements: readonly (string | Statement)[]): Promise<Verdict> {
  return oracle.check(
    statements.map((one) => () => [typeof one === 'string' ? { sql: one } : one]),
  );
}

async function findsOf(...statements: readonly (string | Statement)[]): Promise<readonly string[]> {
  return (await check(...statements)).finds.map(({ kind }) => kind);
}

/** Replicas store these rows in the other order, and another session's procedure numbers them. */
const hiddenNumbering: readonly (string | Statement)[] = [
  'CREATE TABLE t (name TEXT)',
  { sql: "BEGIN; INSERT INTO t VALUES ('ann')", session: 1 },
  "INSERT INTO t VALUES ('bob')",
  { sql: 'COMMIT', session: 1 },
  { sql: 'CREATE PROCEDURE p() ALTER TABLE t ADD id SERIAL', session: 1 },
  'CALL p()',
];

describe('the working tree', () => {
  beforeAll(async () => {
    oracle = await Oracle.start({ basePort: basePortOf('oracle') });
    return () => oracle[Symbol.asyncDispose]();
  });

  test('an answer counts as different only if the plain server never gives it', async () => {
    for (let run = 0; run < 4; run += 1) expect(await findsOf('SELECT RAND() < 0.5')).toEqual([]);
    expect(await findsOf('SELECT RAND() < 0.5, @@port')).toEqual(['an answer differs in its rows']);
  });

  test('a default that only information_schema lacks on the primary is not a difference', async () => {
    const copy = ["CREATE TABLE v (c TEXT DEFAULT ('x'))", 'CREATE TABLE u SELECT * FROM v'];
    expect(await findsOf(...copy, 'INSERT INTO u VALUES ()')).toEqual([]);
  });

  test('a default of a TEXT column that differs is found', async () => {
    const create = "SET @sql = CONCAT('CREATE TABLE t (c TEXT DEFAULT (', @@port, '))')";
    const { finds } = await oracle.checkOnce(
      [() => [create, 'PREPARE s FROM @sql', 'EXECUTE s'].map((sql) => ({ sql }))],
      new Map(),
    );
    expect(finds).toMatchObject([
      { kind: 'the cluster differs from the plain server in defaults' },
    ]);
  });

  test('after a refusal, the case is compared with a plain server that has left that statement out', async () => {
    const refused = 'SET div_precision_increment = 9';
    expect(await check(refused, 'CREATE TABLE t SELECT 1 / 3 AS third')).toMatchObject({
      finds: [],
      isFullyCompared: true,
      refusals: [{ kind: 'PROXY_SETTING_REFUSED: div_precision_increment' }],
    });
    expect(await findsOf(refused, 'SELECT @@port')).toEqual(['an answer differs in its rows']);
  });

  test('a statement that the leader rejects ends its case, and the next case may send it again', async () => {
    const verdict = await check(...hiddenNumbering, "UPDATE t SET name = 'eve' WHERE id = 1");
    expect(verdict).toMatchObject({ finds: [], isFullyCompared: true });
    expect(verdict.answers.at(-1)?.aspects['message']).toContain('PROXY_NOT_REPLICATED');
    const next = await check('CREATE PROCEDURE p() DO 0', 'CALL p()');
    expect(next).toMatchObject({ finds: [], refusals: [] });
  });

  test('an index that the plain server damages too is not a finding', async () => {
    const { finds, documented } = await check(
      'CREATE TABLE t (id INT PRIMARY KEY, ts TIMESTAMP, INDEX ((HOUR(ts))))',
      "INSERT INTO t VALUES (1, '2026-03-01 01:00')",
      "SET time_zone = '+09:00'",
      "INSERT INTO t VALUES (2, '2026-03-01 03:00')",
    );
    expect(finds).toEqual([]);
    expect(documented.filter(({ kind }) => !kind.includes('its own index'))).toEqual([]);
  });

  test('generated SQL gets the answers of a plain server, and leaves every copy with its data', async () => {
    const verdicts: Verdict[] = [];
    for (let number = 1; number <= caseCount; number += 1) {
      const id = { seed, number };
      const verdict = await runCase(oracle, id);
      verdicts.push(verdict);
      const { finds, statements } = verdict;
      for (const find of finds)
        expect.fail(
          renderCounterexample(await shrink(oracle, { id, find, statements }, shrinkMsMax)),
        );
    }
    const sum = (count: (verdict: Verdict) => number): number =>
      verdicts.reduce((total, verdict) => total + count(verdict), 0);
    // A generator whose statements fail, or a cluster that refuses most cases, proves little.
    expect(sum(successCount) / sum((one) => one.statements.length)).toBeGreaterThan(0.7);
    expect(sum((one) => Number(one.isFullyCompared)) / caseCount).toBeGreaterThan(0.7);
    expect(sum((one) => Number(one.refusals.length > 0)) / caseCount).toBeLessThan(0.6);
  });
});

// Each check must see a real fault.
describe('version 0.7.0', () => {
  beforeAll(async () => {
    const release = new ReleasedProgram('3a8bf493');
    oracle = await Oracle.start({ basePort: basePortOf('oracle'), main: release.main });
    return () => oracle[Symbol.asyncDispose]().finally(() => release[Symbol.dispose]());
  });

  test('a restore whose index has entries of another time zone is found', async () => {
    const finds = await findsOf(
      "SET time_zone = '+09:00'",
      'CREATE TABLE t (id INT PRIMARY KEY, ts TIMESTAMP, INDEX ((DATE(ts))))',
      'CREATE TABLE u (n INT)',
      "BEGIN; INSERT INTO u VALUES (1); INSERT INTO t VALUES (1, '2026-03-01 01:00'); COMMIT",
    );
    expect(finds).toContain('a restore differs in index lookups');
  });

  test('a FLOAT default that has lost digits is found without a row', async () => {
    expect(
      await findsOf('CREATE TABLE t (f FLOAT DEFAULT 1.2345678) SELECT 1 AS n LIMIT 0'),
    ).toEqual(['the nodes differ in defaults', 'a restore differs in defaults']);
  });

  test('a value that the change stream gives wrongly is found', async () => {
    expect(await findsOf("CREATE TABLE t (s SET('', 'a'))", 'INSERT INTO t VALUES (3)')).toEqual([
      'the change stream differs in rows',
    ]);
  });

  test('a member that has lost its emoji is found without a row', async () => {
    const finds = await findsOf(
      "CREATE TABLE t (e ENUM('a', '👍'))",
      'CREATE TABLE u SELECT * FROM t',
    );
    expect(finds).toContain('a restore differs in members');
  });

  test('a repair is a finding, although the nodes are equal afterwards', async () => {
    expect(await findsOf(...hiddenNumbering)).toContain(repairKind);
  });
});

test('the generator provokes a stock replica to stop', async () => {
  await using stock = await StockReplica.start();
  const kinds: string[] = [];
  for (let number = 1; number <= caseCount && !kinds.join().includes('stops'); number += 1)
    kinds.push(...(await runCase(stock, { seed, number })).finds.map(({ kind }) => kind));
  expect(kinds).toContainEqual(expect.stringContaining('a replica stops'));
});

test('each refusal that the oracle accepts is documented', () => {
  const page = readFileSync(new URL('../../docs/developing/sql.md', import.meta.url), 'utf8');
  for (const { code, subject } of refusals) {
    expect(page).toContain(code);
    expect(page).toContain(subject);
  }
});
