import { expect, test } from 'vitest';
import { judge, type Reading, type Sample } from './judge.ts';
import { ruleOf, sizeNameOf } from './rules.ts';

const length = 400;

function isCalm(at: number): boolean {
  return at >= 200 && at < 300;
}

/** A sample every five seconds, with one load that always succeeds. */
function findingsOf(sampleAt: (at: number) => Partial<Sample>): readonly string[] {
  const samples = Array.from({ length }, (_, at) => ({
    seconds: 5 * at,
    isCalm: isCalm(at),
    loads: { logins: { done: at, errors: 0 } },
    pids: { 'n1 node': 7 },
    readings: [],
    ...sampleAt(at),
  }));
  return judge(samples, ruleOf).findings;
}

/** The node leads rarely at first and mostly at the end, and a primary needs far more. */
function descriptors(at: number, leaked: number): { readings: Reading[] } {
  const isPrimary = isCalm(at) || at % 10 < (at < 200 ? 2 : 8);
  const value = (isPrimary ? 120 : 60) + (at % 3) + leaked;
  const role = isPrimary ? 'primary' : 'replica';
  return { readings: [{ owner: 'n1 node', what: 'descriptors', role, value }] };
}

function file(path: string, value: number): { readings: Reading[] } {
  return { readings: [{ owner: 'n1', what: sizeNameOf(path), role: '', value }] };
}

test('a series that is level in each role has no finding, however the roles change', () => {
  expect(findingsOf((at) => descriptors(at, 0))).toEqual([]);
});

test('a leak is found among changes of role', () => {
  expect(findingsOf((at) => descriptors(at, at / 16))).toEqual([
    expect.stringMatching(/^n1 node: descriptors as primary rose .* in the whole run/),
    expect.stringMatching(/^n1 node: descriptors as replica rose from 7\d to 8\d in the whole run/),
  ]);
});

test('a server that is sampled before or after it has started its appliers has no leak', () => {
  const threads = (at: number) => {
    const isJoining = at % 10 === 0;
    const [role, value] = [isJoining ? 'joining' : 'replica', isJoining && at < 200 ? 84 : 102];
    return { readings: [{ owner: 'n1 mysqld', what: 'threads', role, value }] };
  };

  expect(findingsOf(threads)).toEqual([]);
});

test('a leak that each switchover frees is found in the calm part', () => {
  expect(findingsOf((at) => descriptors(at, isCalm(at) ? at - 200 : 0))).toEqual([
    expect.stringMatching(/as primary rose .* in the calm part/),
  ]);
});

test('a file may grow up to its limit, and not beyond', () => {
  expect(findingsOf((at) => file('audit/audit.log.3', at / 200))).toEqual([]);
  expect(findingsOf((at) => file('audit/audit.log.3', at === 9 ? 3 : 1))).toEqual([
    'n1: audit log, MiB reached 3, and the limit is 2',
  ]);
});

test('the Raft log may exceed its limit for a moment, but not for a minute', () => {
  const above = (count: number) => (at: number) => file('log/segments/1', at < count ? 999 : 40);

  expect(findingsOf(above(6))).toEqual([]);
  expect(findingsOf(above(13))).toHaveLength(1);
});

test('an unknown file that appears late is a finding', () => {
  expect(findingsOf((at) => (at < 320 ? {} : file(`dump-${at}.bin`, 1)))).toEqual([
    expect.stringContaining('dumpN.bin, MiB rose from 0 to 1'),
  ]);
});

test('a restart, a load that stops or fails, and a series without samples are findings', () => {
  expect(findingsOf((at) => ({ pids: { 'n1 node': at < 99 ? 7 : 8 } }))).toEqual([
    'n1 node was restarted: it had 2 process ids',
  ]);
  expect(
    findingsOf((at) => ({ loads: { logins: { done: Math.min(at, 290), errors: 0 } } })),
  ).toEqual(['logins: none succeeded in quarter 4']);
  expect(findingsOf((at) => ({ loads: { logins: { done: at, errors: at } } }))).toEqual([
    'logins: 399 of 798 ended with an error',
  ]);
  expect(findingsOf((at) => (at < 50 ? descriptors(at, 0) : {}))).toEqual([
    'n1 node: descriptors has too few samples to be judged',
  ]);
});
