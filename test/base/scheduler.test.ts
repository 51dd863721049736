import { expect, test } from 'vitest';
import { backgroundTasks, type TaskName } from '../../base/background-tasks.ts';
import { FailingChecks } from '../../base/failing-checks.ts';
import { announce, beatMs, schedule, type TaskWork } from '../../base/scheduler.ts';
import { FakeClock } from '../support/fake-clock.ts';

/** A node's clock and status, and the times at which its tasks ran. */
function node() {
  const clock = new FakeClock();
  const checks = new FailingChecks();
  const firstMs = clock.monotonicMs();
  const add = (name: TaskName, work: Partial<TaskWork> = {}) => {
    const runs: number[] = [];
    const run = () => {
      runs.push(clock.monotonicMs() - firstMs);
      return work.run?.();
    };
    return { runs, task: schedule({ clock, checks }, name, { ...work, run }) };
  };
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += beatMs) {
      await new Promise(setImmediate);
      clock.advance(beatMs);
    }
    await new Promise(setImmediate);
  };
  return { clock, checks, add, pass };
}

test('every period is a whole number of beats, and every rest a whole number of periods', () => {
  for (const [name, { everyMs, restMs = everyMs }] of Object.entries(backgroundTasks))
    expect([everyMs % beatMs, restMs % everyMs], name).toEqual([0, 0]);
});

test('no alarm that protects clients has a longer period than the manual assumes', () => {
  const periodsMax = { crash: 25, pulse: 200, commits: 1000, diskProbe: 1000, freeSpace: 1000 };
  for (const [name, msMax] of Object.entries(periodsMax)) {
    const { everyMs, restMs = everyMs } = backgroundTasks[name as TaskName];
    expect(restMs, name).toBeLessThanOrEqual(msMax);
  }
});

test('tasks that begin at different times meet in the same beats', async () => {
  const { add, pass } = node();
  const first = add('diskProbe');
  await pass(325);
  const second = add('inspection', { startsNow: true });
  await pass(4000);

  expect(first.runs).toEqual([1000, 2000, 3000, 4000]);
  expect(second.runs).toEqual([325, 2000, 4000]);
});

test('a task rests until it has a reason, and then runs in every period', async () => {
  const { add, pass } = node();
  let isUrgent = false;
  const { runs } = add('commits', { isUrgent: () => isUrgent });
  await pass(2100);
  isUrgent = true;
  await pass(500);
  isUrgent = false;
  await pass(1400);

  expect(runs).toEqual([250, 1000, 2000, 2250, 2500, 3000, 4000]);
});

test('a signal wakes only its tasks, in the next beat and at most once in a period', async () => {
  const { add, clock, pass } = node();
  const woken = add('events');
  const other = add('access');
  await pass(3300);
  for (let count = 0; count < 10; count += 1) {
    announce(clock, 'change');
    await pass(beatMs);
  }
  await pass(5000);

  expect(woken.runs).toEqual([1000, 3325, 4000]);
  expect(other.runs).toEqual([1000]);
});

test('a signal during a run is not lost, and runs never overlap', async () => {
  const { add, clock, pass } = node();
  const { runs } = add('events', { run: () => clock.delay(2500), startsNow: true });
  await pass(100);
  announce(clock, 'change');
  await pass(9000);

  expect(runs).toEqual([0, 3000]);
});

test('a task that hangs holds up no other, and its stop waits for the run', async () => {
  const { add, pass } = node();
  const answer = Promise.withResolvers<void>();
  const hung = add('diskProbe', { run: () => answer.promise });
  const other = add('diskSpeed');
  await pass(3000);
  let hasEnded = false;
  void hung.task.stop().then(() => {
    hasEnded = true;
  });
  await pass(1000);
  expect(hasEnded).toBe(false);
  answer.resolve();
  await pass(1000);

  expect([hasEnded, hung.runs, other.runs.length]).toEqual([true, [1000], 5]);
});

test('a failing task does not rest, and shows in the status until it succeeds', async () => {
  const { add, checks, pass } = node();
  let fault: string | null = 'no answer';
  const { runs } = add('accountHosts', {
    run: () => (fault === null ? undefined : Promise.reject(new Error(fault))),
  });
  await pass(6000);
  expect(checks.faults).toEqual(['the check of accounts keeps failing: no answer']);
  fault = null;
  await pass(3000);

  expect([checks.faults, runs.length]).toEqual([[], 7]);
});

test('the periods that a paused process has missed are not made up', async () => {
  const { add, clock, pass } = node();
  const { runs } = add('role');
  clock.jump(1000);
  await pass(200);

  expect(runs).toEqual([1000, 1100, 1200]);
});
