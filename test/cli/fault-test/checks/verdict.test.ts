import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Check } from '../../../../cli/fault-test/checks/check.ts';
import { simpleCheck } from '../../../../cli/fault-test/checks/check.ts';
import { checkRun } from '../../../../cli/fault-test/checks/check-run.ts';
import type { EndedOperation } from '../../../../cli/fault-test/checks/operation-times.ts';
import { writeTimes } from '../../../../cli/fault-test/checks/operation-times.ts';
import { type RunVerdict, verdictOf } from '../../../../cli/fault-test/checks/verdict.ts';
import type { FinalRead, RecordedLoad } from '../../../../cli/fault-test/load/load.ts';
import type { JsonValue } from '../../../../cli/fault-test/load/operation-log.ts';
import type { FaultEvent } from '../../../../cli/fault-test/nemesis/site.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

type Call = readonly [atMs: number, f: string, value: JsonValue, outcome?: 'fail' | 'info'];

/** Checks a history of the workload `set` whose load stopped after 10 s. */
async function verdictAfter(
  calls: readonly Call[],
  finalRead: FinalRead = { kind: 'complete' },
  others: readonly Check[] = [],
  events: readonly FaultEvent[] = [],
): Promise<RunVerdict> {
  using directory = temporaryDirectory();
  const file = join(directory.path, 'set.jsonl');
  const lines = calls.flatMap(([atMs, f, value, outcome = 'ok'], process) =>
    ['invoke', outcome].map((type) =>
      JSON.stringify({ process, type, f, value, time: atMs * 1e6 }),
    ),
  );
  writeFileSync(file, lines.join('\n'));
  const load: RecordedLoad = {
    streams: [{ workload: 'set', stream: 'set', file, rule: { model: 'set-full' } }],
    jsonLinesFile: file,
    ednFile: '',
    originMs: 0,
    stoppedNanos: 10e9,
    counts: { ok: 0, writes: 0, failed: 0, unknown: 0 },
    finalRead,
    problems: [],
  };
  return verdictOf(await checkRun({ load, events, schedule: null, leaders: [], others }));
}

const add = (atMs: number): Call => [atMs, 'add', atMs];
const read = (atMs: number, ...rows: number[]): Call => [atMs, 'read', rows];
const violated = (group: Check['group']): Check =>
  simpleCheck({ group, name: group, summary: '', violations: ['wrong'] });

test('a missing write whose outcome was unknown is not lost', async () => {
  expect(await verdictAfter([add(1), [2, 'add', 2, 'info'], read(3, 1)])).toMatchObject({
    verdict: 'passed',
    acknowledgedWrites: 1,
    unknownWrites: 1,
    lostWrites: 0,
    reads: 1,
    problems: [],
  });
});

test('all lost writes are counted, although the checker lists only the first ones', async () => {
  const adds = Array.from({ length: 50 }, (_, index) => add(index));
  expect(await verdictAfter([...adds, read(99, 0)])).toMatchObject({
    verdict: 'failed',
    lostWrites: 49,
    staleReads: 0,
  });
});

test('stale reads and other anomalies are counted apart from lost writes', async () => {
  expect(await verdictAfter([add(1), [2, 'add', 2, 'fail'], read(3), read(4, 1, 2)])).toMatchObject(
    { verdict: 'failed', lostWrites: 0, staleReads: 1, otherAnomalies: 1 },
  );
});

test('without a final read, the number of lost writes is unknown', async () => {
  const verdict = await verdictAfter([add(1), read(2, 1), add(3)], {
    kind: 'incomplete',
    reason: 'down',
  });
  expect(verdict).toMatchObject({ verdict: 'inconclusive', lostWrites: null });
});

test('if the schema is gone, every insert is lost', async () => {
  const verdict = await verdictAfter([add(1), add(2)], { kind: 'schema-lost', reason: 'gone' });
  expect(verdict).toMatchObject({ verdict: 'failed', lostWrites: 2 });
});

test('a fault that did not happen makes a run inconclusive, and unequal nodes make it fail', async () => {
  const calls = [add(1), read(2, 1)];
  expect((await verdictAfter(calls, undefined, [violated('non-vacuity')])).verdict).toBe(
    'inconclusive',
  );
  expect((await verdictAfter(calls, undefined, [violated('convergence')])).verdict).toBe('failed');
});

test('lost writes are the first problem, and failures of the test itself are the last', async () => {
  const others = (['clients', 'availability', 'convergence', 'history'] as const).map(violated);
  const { problems } = await verdictAfter([add(1), read(2)], undefined, others);
  expect(problems.map(({ check }) => check)).toEqual([
    'set',
    'history',
    'convergence',
    'availability',
    'clients',
  ]);
});

test('only an acknowledged write ends a pause, and a pause at the end of the load counts', async () => {
  const { pauses, longestPauseMs } = await verdictAfter([
    add(900),
    add(1000),
    [2000, 'add', 2, 'fail'],
    read(2500, 900, 1000),
    add(3000),
  ]);
  expect(pauses).toMatchObject([
    { atMs: 3000, ms: 7000 },
    { atMs: 1000, ms: 2000 },
  ]);
  expect(longestPauseMs).toBe(7000);
});

test('the late answer to a write from before a failover does not split its pause', () => {
  const write = (callMs: number, endMs: number): EndedOperation => ({
    endMs,
    latencyMs: endMs - callMs,
    outcome: 'ok',
    isWrite: true,
    workload: 'set',
  });
  expect(writeTimes([write(90, 100), write(120, 2000), write(1500, 4000)])).toEqual([100, 4000]);
});

test.each([
  [0, 'passed'],
  [3, 'failed'],
])('with %i stale reads on a deposed primary, the run has %s', async (staleReads, verdict) => {
  const end: FaultEvent = {
    atMs: 5,
    fault: 0,
    nemesis: 'deposed',
    variant: 'emptied-voters',
    phase: 'end',
    detail: '',
    confirmed: true,
    isMajorityWhole: false,
    staleReads,
  };

  const found = await verdictAfter([add(1), read(3, 1)], { kind: 'complete' }, [], [end]);

  expect(found).toMatchObject({ verdict, staleReads });
});
