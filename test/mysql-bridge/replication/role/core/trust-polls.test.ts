import { expect, test } from 'vitest';
import {
  type MissingGtid,
  MissingPolls,
  ReplicationStopPolls,
} from '../../../../../mysql-bridge/replication/role/core/trust-polls.ts';

const gap: MissingGtid = { gtid: 'u:7', isGap: true };
const otherGap: MissingGtid = { gtid: 'u:9', isGap: true };
const end: MissingGtid = { gtid: 'u:7', isGap: false };
const replica = { isPrimary: false };
const primary = { isPrimary: true };
const stopped = ['applier stopped'];
const mayHelp = { isCurable: true };

test.each([
  ['a gap, three polls long', [gap, gap, gap], replica, [null, null, gap]],
  [
    'it is reported once, and the count starts again',
    [gap, gap, gap, gap],
    replica,
    [null, null, gap, null],
  ],
  ['a gap that closed, and another', [gap, gap, otherGap, gap], replica, [null, null, null, null]],
  ['a gap that came back', [gap, gap, null, gap, gap], replica, [null, null, null, null, null]],
  ['what a replica lacks at the end is to come', [end, end, end], replica, [null, null, null]],
  ['a primary has executed everything', [end, end, end], primary, [null, null, end]],
] as const)('missing transactions: %s (G6, N8)', (_seen, results, server, expected) => {
  const polls = new MissingPolls();
  expect(results.map((missing) => polls.observe(missing, server))).toEqual(expected);
});

test('stopped replication is set up anew three times before a restart, and the count starts over', () => {
  const polls = new ReplicationStopPolls();
  const results = [stopped, stopped, [], ...Array.from({ length: 9 }, () => stopped)];
  const attempt = ['wait', 'follow-again'];

  expect(results.map((faults) => polls.remedy(faults, mayHelp))).toEqual([
    ...[...attempt, 'wait'],
    ...[...attempt, ...attempt, ...attempt, 'wait', 'restart'],
    'wait',
  ]);
});

test('nothing is tried while nothing can help, and then the milder remedy comes at once', () => {
  const polls = new ReplicationStopPolls();
  for (let poll = 0; poll < 10; poll += 1) {
    expect(polls.remedy(stopped, { isCurable: false })).toBe('wait');
  }

  expect(polls.remedy(stopped, mayHelp)).toBe('follow-again');
});

test('a role change resets the count of polls', () => {
  const polls = new ReplicationStopPolls();
  polls.remedy(stopped, mayHelp);
  polls.forget();

  expect(polls.remedy(stopped, mayHelp)).toBe('wait');
});
