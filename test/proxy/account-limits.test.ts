import { expect, test } from 'vitest';
import { silentLogger } from '../../base/logger.ts';
import { AccountLimits } from '../../proxy/account-limits.ts';
import { AccountShare } from '../../proxy/account-share.ts';
import { FakeClock } from '../support/fake-clock.ts';

class LimitsUnderTest {
  readonly clock = new FakeClock();
  readonly limits: AccountLimits;
  share = AccountShare.allocate(1);

  constructor({ allowsDrills = true } = {}) {
    this.limits = new AccountLimits({
      workers: 1,
      administrator: 'boss',
      allowsDrills,
      onChange: ([first]) => {
        if (first !== undefined) this.share = new AccountShare(first.buffer);
      },
      clock: this.clock,
      logger: silentLogger,
    });
  }

  /** Returns the settings that are in effect afterwards. */
  set(value: unknown, user = 'app'): unknown {
    this.limits.update([{ user, host: '%', json: JSON.stringify(value) }]);
    return this.limits.status[0]?.settings;
  }

  /** Returns the state of the breaker after these statements. */
  count(inTime: number, timedOut: number): string {
    for (let left = inTime; left > 0; left -= 1) this.share.countStatement('inTime');
    for (let left = timedOut; left > 0; left -= 1) this.share.countStatement('timedOut');
    this.clock.advance(100);
    return this.share.breaker;
  }
}

test.each([
  [{ running: -1 }, 'running must be a whole number from 0 to 65536, not -1'],
  [{ running: '4' }, 'running must be a whole number from 0 to 65536, not "4"'],
  [{ waitMs: 1.5 }, 'waitMs must be a whole number'],
  [{ stalems: 0 }, '"stalems" is not a known setting'],
  [{ breakerMs: 1000 }, 'breakerMs needs statementTimeoutMs'],
  [{ drill: { delayMs: 5 } }, 'drill needs an end time'],
  [{ drill: { delayMs: 5, until: '2100-01-01 10:00' } }, 'drill needs an end time'],
])('the wrong setting %j is reported, and the others hold', (wrong, fault) => {
  const limits = new LimitsUnderTest();

  expect(limits.set({ staleMs: 7, ...wrong })).toEqual({ staleMs: 7 });

  expect(limits.limits.faults).toEqual([expect.stringContaining(`'app'@'%': ${fault}`)]);
});

test('the administrator cannot be locked out', () => {
  const limits = new LimitsUnderTest();

  expect(limits.set({ running: 0, staleMs: 0 }, 'boss')).toEqual({ staleMs: 0 });
});

test('a drill needs the permission of node.yaml, and ends at its time', () => {
  const value = { drill: { delayMs: 5, until: '1970-01-01T00:00:02Z' } };
  const [allowed, forbidden] = [
    new LimitsUnderTest(),
    new LimitsUnderTest({ allowsDrills: false }),
  ];

  expect([allowed.set(value), forbidden.set(value)]).toEqual([value, undefined]);
  expect(forbidden.limits.faults).toEqual([expect.stringContaining('proxy.allowDrills')]);
  allowed.clock.advance(1000);
  expect(allowed.set(value)).toBeUndefined();
});

test('the breaker opens when most recent statements time out, and closes after three probes', () => {
  const limits = new LimitsUnderTest();
  limits.set({ statementTimeoutMs: 100, breakerMs: 1000 });

  const steps = [limits.count(1000, 0), limits.count(0, 9), limits.count(5, 5), limits.count(4, 6)];
  expect(steps).toEqual(['closed', 'closed', 'closed', 'open']);
  limits.clock.advance(800);
  expect([limits.count(0, 3), limits.count(0, 0)]).toEqual(['open', 'probing']);
  expect([limits.count(2, 0), limits.count(0, 1)]).toEqual(['probing', 'open']);
  limits.clock.advance(1000);
  expect([limits.count(2, 0), limits.count(1, 0)]).toEqual(['probing', 'closed']);
});

test('without breakerMs, time-outs open nothing', () => {
  const limits = new LimitsUnderTest();
  limits.set({ statementTimeoutMs: 100 });

  expect(limits.count(0, 50)).toBe('closed');
  expect(limits.limits.status).toMatchObject([{ breaker: null, timedOut: 50 }]);
});
