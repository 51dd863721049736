import { expect, test } from 'vitest';
import { ApplierPace } from '../../../../../mysql-bridge/replication/flow/core/applier-pace.ts';
import { transactionCost } from '../../../../../mysql-bridge/replication/flow/core/apply-cost.ts';
import { LogCosts } from '../../../../../mysql-bridge/replication/flow/core/log-costs.ts';

/** A replica that is polled every 200 ms. */
class Polled {
  readonly pace = new ApplierPace();
  readonly costs = new LogCosts(0);
  applied = 0;
  nowMs = 0;

  /** An ordinary replica applies 2,000 transactions of the default size in a second. */
  commit(count: number, { bytes = 2500, seconds = 0 } = {}): this {
    for (let left = count; left > 0; left -= 1)
      this.costs.add(this.costs.lastIndex + 1, transactionCost(bytes, seconds));
    this.pace.poll(this.applied, this.costs, this.nowMs);
    return this;
  }

  /** The rates are transactions per second. */
  run(seconds: number, { applies = 0, commits = 0 } = {}): this {
    for (let poll = 0; poll < 5 * seconds; poll += 1) {
      this.nowMs += 200;
      this.applied = Math.min(this.costs.lastIndex, this.applied + applies / 5);
      this.commit(commits / 5);
    }
    return this;
  }

  get seconds(): number {
    return this.pace.takeOverMs(this.costs, this.nowMs) / 1000;
  }

  get state(): string {
    return this.pace.state(this.costs, this.nowMs).kind;
  }
}

test('a replica that has applied everything could take over at once, and is not stalled', () => {
  const replica = new Polled().commit(50).run(10, { applies: 1000 });

  expect(replica.seconds).toBe(0);
  expect(replica.pace.stalledMs(replica.nowMs)).toBe(0);
});

test('the catch-up time is the backlog divided by the recent apply rate', () => {
  expect(new Polled().commit(1000).run(3, { applies: 100 }).seconds).toBeCloseTo(7);
});

test('a large transaction is expected by its size, before any of that time has passed', () => {
  expect(new Polled().commit(1, { bytes: 100e6 }).seconds).toBeCloseTo(10);
});

test('an ALTER is expected to take as long as on the primary, and counts down', () => {
  const replica = new Polled().commit(1, { seconds: 137 });

  expect(replica.seconds).toBeCloseTo(137);
  expect(replica.run(18).seconds).toBeCloseTo(119);
});

test('several ALTERs add up, and so do the commits between and after them', () => {
  const replica = new Polled().commit(1, { seconds: 60 }).commit(4000).commit(2, { seconds: 30 });

  expect(replica.run(10, { commits: 1000 }).seconds).toBeCloseTo(50 + 2 + 60 + 5, 1);
});

test('a light load is not mistaken for the speed of the replica that has a backlog later', () => {
  const replica = new Polled().run(60, { commits: 20, applies: 2000 }).commit(1, { seconds: 100 });

  expect(replica.run(0.2, { applies: 20 }).run(50, { commits: 20 }).seconds).toBeCloseTo(50.5, 1);
});

test('an ALTER that takes longer than on the primary is never taken to be nearly over', () => {
  const replica = new Polled().commit(1, { seconds: 100 });

  expect(replica.run(100).seconds).toBeCloseTo(10);
  expect(replica.run(50).seconds).toBeCloseTo(50);
});

test('the time in which an ALTER waits for a reader does not count as progress', () => {
  const replica = new Polled().commit(1, { seconds: 100 }).run(30);

  replica.pace.recordBlocked(replica.nowMs);

  expect(replica.run(10).seconds).toBeCloseTo(90);
});

test('a restarted server begins its ALTER again', () => {
  const replica = new Polled().commit(1, { seconds: 100 }).run(80);

  replica.pace.forget();

  expect(replica.seconds).toBe(0);
  expect(replica.run(0.2).seconds).toBeCloseTo(100);
});

test('an unexplained stall is expected to last as long again', () => {
  expect(new Polled().commit(1).run(8).seconds).toBeCloseTo(8);
});

test('a replica counts as stuck once its statement has taken twice the expected time', () => {
  const replica = new Polled().commit(1, { seconds: 10 });

  expect(replica.run(23).state).toBe('long-statement');
  expect(replica.run(2).state).toBe('stuck');
});
