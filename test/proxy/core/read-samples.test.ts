import { expect, test } from 'vitest';
import { utf8 } from '../../../base/bytes.ts';
import { readMsMax } from '../../../mysql-bridge/formats/protocol/sampled-read.ts';
import { classifyRead } from '../../../proxy/core/read-class.ts';
import { kindOf } from '../../../proxy/core/statement-kind.ts';
import { standaloneParameters } from '../../../proxy/core/wire/execution.ts';
import { ReadSampler } from '../../../proxy/worker/read-sampler.ts';

function classOf(sql: string, schema = 'shop') {
  return classifyRead(sql, kindOf(utf8(sql), true), schema);
}

test.each([
  'SELECT * FROM t FOR UPDATE',
  'SELECT * FROM t FOR /* x */ SHARE',
  'SELECT * FROM t /*!80000LOCK IN SHARE MODE*/',
  'SELECT /*!50000sleep*/(9) FROM t',
  "SELECT `get_lock`('a', 9) FROM t",
  "SELECT '\\', GET_LOCK('a', 9) FROM t -- '",
  'SELECT BENCHMARK(1e9, 1) FROM t',
  "SELECT WAIT_FOR_EXECUTED_GTID_SET('') FROM t",
  "SELECT * FROM t INTO OUTFILE '/tmp/x'",
  'WITH c AS (SELECT 1 FROM t) DELETE FROM t',
  'SELECT /*+ SET_VAR(max_execution_time = 0) */ * FROM t',
  "SELECT * FROM t WHERE a = 'it\\'s' AND id=@id",
  'SELECT * FROM t WHERE id = @@pseudo_thread_id',
  'SELECT * FROM t WHERE id = LAST_INSERT_ID()',
  'SELECT * FROM t WHERE owner IN (USER (), 1)',
  'SELECT * FROM t WHERE owner = CURRENT_USER',
  'SELECT price_of(5)',
  'SELECT shop.`price_of`(5)',
  'SET @total = (SELECT SUM(a) FROM t)',
  'TABLE t',
  'CALL report()',
  'EXECUTE s',
  'HANDLER t READ NEXT',
  '-- a comment\nSELECT * FROM t',
  'INSERT INTO sums SELECT SUM(a) FROM t',
  'CREATE TABLE sums SELECT SUM(a) FROM t',
  'create temporary table sums as select sum(a) from t',
  'CREATE /* nightly */ TABLE sums SELECT SUM(a) FROM t',
  '/* grant */ CALL report()',
  'UPDATE a JOIN t USING (id) SET a.b = t.b',
])('this read is not repeated, and lowers the measured share: %s', (sql) => {
  expect(classOf(sql)).toBe('unrepeatable');
});

test.each([
  'SELECT * FROM `mysql` . user',
  'SELECT * FROM sys.session',
  'SELECT * FROM INFORMATION_SCHEMA.TABLES',
  'SELECT 1',
  'SELECT @@version, NOW(), LAST_INSERT_ID()',
  "SELECT GET_LOCK('a', 60)",
  "SET NAMES utf8mb4, @a = 'from(x)'",
  "INSERT INTO t (a) VALUES ('select'), ('a cut text, join",
  'DELETE FROM t WHERE id = 5',
  'SHOW COLUMNS FROM t',
  'ALTER TABLE t ADD INDEX (a)',
  'GRANT SELECT ON shop.* TO anna',
  'revoke execute on shop.* from anna',
  'CREATE OR REPLACE VIEW v AS SELECT * FROM t',
  'ALTER VIEW v AS SELECT * FROM t',
  '/* migration 7 */ GRANT SELECT ON shop.* TO anna',
  '-- migration 7\n# step 2\nGRANT SELECT ON shop.* TO anna',
  '/*!50001 CREATE ALGORITHM=UNDEFINED */ /*!50001 VIEW v AS SELECT * FROM t */',
  'CREATE DEFINER = anna PROCEDURE report() BEGIN SELECT * FROM t; CALL other(); END',
  'COMMIT',
])('this statement is neither repeated nor counted: %s', (sql) => {
  expect(classOf(sql)).toBe('none');
});

test.each([
  'SELECT updated_at, deleted, is_sleeping, share FROM user JOIN t',
  "SELECT COUNT(*) FROM analysis.t WHERE mail = 'a@mysql-users.example' AND tag = 'mysql'",
])('this read is repeated, unless its default schema is a system schema: %s', (sql) => {
  expect([classOf(sql), classOf(sql, 'sys')]).toEqual(['repeatable', 'unrepeatable']);
});

function execution(flags: number, ...parameters: number[]) {
  const payload = [0x17, 1, 0, 0, 0, flags, 1, 0, 0, 0, ...parameters];
  const bytes = Uint8Array.of(payload.length, 0, 0, 0, ...payload);
  const run = { bytes, code: 0x17, headerBytes: 4, length: payload.length, sequence: 0 };
  return { ...run, isFirst: true, isLast: true };
}

test('an execution gets the types that its client has sent only once', () => {
  const whole = Uint8Array.of(1, 0, 1, 1, 0, 0, 42);
  const plain = { parameters: 1, types: Uint8Array.of(1, 0) };
  const named = { parameters: 1, types: Uint8Array.of(1, 0, 0) };
  expect(standaloneParameters(execution(0, 0, 1, 1, 0, 42), plain, false)).toEqual(whole);
  expect(standaloneParameters(execution(0, 0, 0, 42), plain, false)).toEqual(whole);
  expect(standaloneParameters(execution(8, 1, 0, 0, 42), named, true)).toEqual(whole);
  // With a cursor, the time of the execution says nothing about the time of the query.
  expect(standaloneParameters(execution(1, 0, 0, 42), plain, false)).toBeNull();
});

/** Runs reads for ten seconds, and returns how many were counted and how many were sampled. */
function sampled({ readsPerSecond = 1000, perSecond = 20, tookMs = 1, isSuspect = false }) {
  const total = { count: 0, reads: 0 };
  let clockMs = 0;
  const sampler = new ReadSampler({
    suspects: { has: () => isSuspect },
    readNowMs: () => clockMs,
    post: ({ count, reads }) => {
      total.count += count;
      total.reads += reads.length;
    },
  });
  sampler.perSecond = perSecond;
  for (let sweep = 1; sweep <= 100; sweep += 1) {
    sampler.sweep(100 * sweep, { isLast: false });
    for (let read = 0; read < readsPerSecond / 10; read += 1) {
      const take = sampler.sample();
      clockMs += tookMs;
      take?.(true)?.(() => ({
        hasRows: true,
        schema: '',
        settings: '',
        sql: 'SELECT 1 FROM t',
        parameters: null,
      }));
    }
  }
  sampler.sweep(10_001, { isLast: true });
  return total;
}

test('the number of samples does not grow with the load, and a quiet load is sampled whole', () => {
  expect(sampled({ readsPerSecond: 1000 })).toEqual({ count: 10_000, reads: 200 });
  expect(sampled({ readsPerSecond: 50_000 })).toEqual({ count: 500_000, reads: 200 });
  expect(sampled({ readsPerSecond: 10 })).toEqual({ count: 100, reads: 100 });
  expect(sampled({ perSecond: 0 })).toEqual({ count: 0, reads: 0 });
});

test('a slow read is not a sample, nor is one that may have crashed a server', () => {
  expect(sampled({ tookMs: readMsMax + 1 }).reads).toBe(0);
  expect(sampled({ isSuspect: true }).reads).toBe(0);
});

test('under load few texts are examined, but the times stay right and no long read is missed', () => {
  const total = { examined: 0, tookMs: 0, unrepeatableMs: 0 };
  let clockMs = 0;
  const sampler = new ReadSampler({
    suspects: { has: () => false },
    readNowMs: () => clockMs,
    post: ({ tookMs, unrepeatableMs }) => {
      total.tookMs += tookMs;
      total.unrepeatableMs += unrepeatableMs;
    },
  });
  sampler.perSecond = 20;
  const copy = () => ({
    schema: '',
    settings: '',
    sql: 'SELECT 1 FROM t',
    parameters: null,
    hasRows: true,
  });
  const run = (tookMs: number, isRepeatable: boolean): void => {
    const end = sampler.sample();
    clockMs += tookMs;
    const report = end?.(true);
    if (report) total.examined += 1;
    report?.(isRepeatable ? copy : null);
  };

  for (let sweep = 1; sweep <= 100; sweep += 1) {
    sampler.sweep(100 * sweep, { isLast: false });
    for (let read = 0; read < 1000; read += 1) run(0.1, read % 10 > 0);
    if (sweep === 50) run(3000, false);
  }
  sampler.sweep(10_001, { isLast: true });

  expect(total.examined).toBeLessThan(20_000);
  expect(total.tookMs / 13_000).toBeCloseTo(1, 2);
  expect(total.unrepeatableMs / 4000).toBeCloseTo(1, 2);
});
