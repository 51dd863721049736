import { expect, test } from 'vitest';
import { wholeScope } from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import {
  mergeRuns,
  StatementLog,
} from '../../../../mysql-bridge/consistency/verify/statement-log.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { statementPayload } from '../../../node/backup/statement-payload.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { gtidOf } from '../../replication/ledger/log-arbitrary.ts';

const { signal } = new AbortController();

function logOf(texts: readonly string[]): { log: ArrayRaft; statements: StatementLog } {
  const log = new ArrayRaft();
  for (const [at, text] of texts.entries())
    log.append(1, statementPayload(gtidOf(at + 1), 1, text));
  log.change({ commitIndex: logIndex(texts.length) });
  return { log, statements: new StatementLog({ log, clock: new FakeClock() }, 0) };
}

test('statements are found, forgotten when verified, and found again after a rebuild', async () => {
  const { statements } = logOf(['BEGIN', 'DROP TABLE a', 'SAVEPOINT `s`', 'DROP TABLE b']);
  const indexes = (): readonly number[] => statements.runs.map(({ last }) => last);
  await statements.readUpTo(4, signal);
  expect(indexes()).toEqual([2, 4]);
  statements.beginAfter(3);
  expect(indexes()).toEqual([4]);
  statements.beginAfter(0);
  await statements.readUpTo(4, signal);
  expect(indexes()).toEqual([2, 4]);
});

test('entries that the log no longer has may have touched anything', async () => {
  const { log, statements } = logOf(['BEGIN', 'BEGIN', 'BEGIN']);
  log.change({ firstIndex: logIndex(3) });
  await statements.readUpTo(3, signal);
  expect(statements.runs).toMatchObject([{ first: 1, last: 2, scope: wholeScope }]);
});

test('a long backlog takes bounded memory, and loses no name', async () => {
  const { statements } = logOf(Array.from({ length: 2500 }, (_, at) => `DROP TABLE t${at}`));
  await statements.readUpTo(2500, signal);
  const all = mergeRuns(statements.runs);
  expect(statements.runs.length).toBeLessThan(2000);
  expect(all).toMatchObject({ first: 1, last: 2500, count: 2500 });
  expect(all?.scope.definitions.words).toEqual(expect.arrayContaining(['t0', 't2499']));
});
