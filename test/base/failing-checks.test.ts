import { expect, test } from 'vitest';
import { FailingChecks, RepeatedCheck } from '../../base/failing-checks.ts';
import { FakeClock } from '../support/fake-clock.ts';

const fault = 'the check of x keeps failing: no';

function checkEvery(everyMs: number) {
  const [clock, checks] = [new FakeClock(), new FailingChecks()];
  const check = new RepeatedCheck('the check of x', everyMs, { checks, clock });
  /** Lets `pauseMs` pass before a run that takes `runMs`. */
  const fail = async (pauseMs: number, runMs = 0): Promise<void> => {
    clock.advance(pauseMs);
    const run = check.run(() => {
      clock.advance(runMs);
      return Promise.reject(new Error('no'));
    });
    await expect(run).rejects.toThrow('no');
  };
  return { clock, checks, check, fail };
}

test.each([
  [1000, 0, 6],
  [60_000, 0, 2],
  [1000, 30_000, 2],
])(
  'a check every %i ms that fails after %i ms is reported at failure %i, until it succeeds',
  async (everyMs, runMs, failures) => {
    const { checks, check, fail } = checkEvery(everyMs);
    for (let count = 0; count < failures; count += 1) {
      expect(checks.faults).toEqual([]);
      await fail(everyMs, runMs);
    }
    expect(checks.faults).toEqual([fault]);

    expect(await check.run(() => Promise.resolve('result'))).toBe('result');
    expect(checks.faults).toEqual([]);
  },
);

test('a check that no longer runs is no longer reported, and a later failure starts anew', async () => {
  const { clock, checks, fail } = checkEvery(5000);
  for (const pauseMs of [0, 5000]) await fail(pauseMs);
  expect(checks.faults).toEqual([fault]);

  clock.advance(15_000);
  expect(checks.faults).toEqual([]);
  await fail(0);
  expect(checks.faults).toEqual([]);
});
