import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { successCount, type Verdict } from '../oracle/case-runner.ts';
import { refusals } from '../oracle/documented.ts';
import { repairKind, stopKind } from '../oracle/finds.ts';
import { Oracle } from '../oracle/oracle.ts';
import { renderCounterexample, runCase, shrink } from '../oracle/search.ts';
import { StockReplica } from '../oracle/stock-replica.ts';
import { basePortOf } from '../support/cluster-ports.ts';

// Always the same cases, so that a run fails only for what was changed. `npm run test:oracle`
// looks for new faults.

const seed = 1;
const caseCount = 36;
const shrinkMsMax = 60_000;

let oracle: Oracle;
beforeAll(async () => {
  oracle = await Oracle.start({ basePort: basePortOf('oracle') });
});
afterAll(() => oracle?.[Symbol.asyncDispose]());

async function findsOf(...texts: readonly string[]): Promise<readonly string[]> {
  const { finds } = await oracle.check([() => texts.map((sql) => ({ sql }))]);
  return finds.map(({ kind }) => kind);
}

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
  expect(finds).toMatchObject([{ kind: 'the cluster differs from the plain server in defaults' }]);
});

test('generated SQL gets the answers of a plain server, and leaves all nodes with its data', async () => {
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
  // A generator whose statements fail, or a cluster that is reseeded all the time, proves little.
  expect(sum(successCount) / sum((one) => one.statements.length)).toBeGreaterThan(0.7);
  expect(sum((one) => Number(one.isFullyCompared)) / caseCount).toBeGreaterThan(0.6);
  expect(verdicts.filter(({ documented }) => documented.length > 0).length).toBeLessThan(
    caseCount / 10,
  );
});

test('a stopped applier is a finding, and the generator provokes one on a stock replica', async () => {
  await using stock = await StockReplica.start();
  const { finds } = await runCase(stock, { seed, number: 32 });
  expect(finds).toMatchObject([{ kind: stopKind(1062) }]);
});

test('a repair is a finding, although the nodes are equal afterwards', async () => {
  // Written in lower case, this known cause is not recognised as a documented one.
  const renumber = 'alter table t modify id int, drop primary key, add n serial';
  const statements = [
    'CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY)',
    'INSERT INTO t VALUES ()',
    'BEGIN; INSERT INTO t VALUES (500); ROLLBACK',
    `PREPARE s FROM '${renumber}'`,
    'EXECUTE s',
  ];
  expect(await findsOf(...statements)).toEqual([repairKind]);
});

test('each refusal that the oracle accepts is documented', () => {
  const page = readFileSync(new URL('../../docs/developing/sql.md', import.meta.url), 'utf8');
  for (const { code, subject } of refusals) {
    expect(page).toContain(code);
    expect(page).toContain(subject);
  }
});
