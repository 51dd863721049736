import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { Freshness } from '../../../../mysql-bridge/replication/role/freshness.ts';
import { logIndex, term } from '../../../../raft/core/types.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

/** A replica whose leader and server answer as the test says. The clock begins at 1000. */
class Replica {
  readonly clock = new FakeClock();
  readonly waits: PromiseWithResolvers<boolean>[] = [];
  readonly freshness: Freshness;
  /** Null: no leader answers. */
  commitIndex: number | null = 5;
  appliedIndex = 5;
  freshAsOfMs: number | null = null;

  constructor() {
    const waitForApplied = (): Promise<boolean> => {
      const wait = Promise.withResolvers<boolean>();
      this.waits.push(wait);
      return wait.promise;
    };
    const ledger = {
      committed: new GtidSet(),
      ledgerIndex: logIndex(0),
      caughtUpTo: (index: number): Promise<void> => {
        ledger.ledgerIndex = logIndex(index);
        return Promise.resolve();
      },
    };
    this.freshness = new Freshness({
      raft: {
        readIndexOfLeader: () =>
          this.commitIndex === null
            ? Promise.reject(new Error('no leader'))
            : Promise.resolve(logIndex(this.commitIndex)),
      },
      ledger,
      replica: () => ({ admin: { waitForApplied }, appliedIndex: this.appliedIndex }),
      publish: (ms) => {
        this.freshAsOfMs = ms;
      },
      clock: this.clock,
    });
    this.freshness.roleChanged({ kind: 'replica' });
  }

  async pass(ms: number, eachStep: () => void = () => undefined): Promise<void> {
    await settle();
    for (let left = ms; left > 0; left -= 100) {
      eachStep();
      this.clock.advance(100);
      await settle();
    }
  }
}

test('a replica that has everything has no lag, and its server is not asked', async () => {
  const replica = new Replica();

  await replica.pass(3300);

  expect(replica.freshAsOfMs).toBe(4000);
  expect(replica.freshness.lagMs).toBe(0);
  expect(replica.waits).toEqual([]);
});

test('a replica that stays 15 s behind has that lag at every moment', async () => {
  const replica = new Replica();
  let commits = 5;
  const write = (): void => {
    commits += 1;
    replica.commitIndex = commits;
    replica.appliedIndex = Math.max(5, commits - 150);
  };
  await replica.pass(20_000, write);

  const lags: (number | null)[] = [];
  await replica.pass(20_000, () => {
    lags.push(replica.freshness.lagMs);
    write();
  });

  expect(lags.filter((ms) => ms === null || ms < 14_500 || ms > 15_000)).toEqual([]);
  expect(replica.freshness.overdueMs).toBeGreaterThan(14_000);
});

test('the lag grows while no leader answers, though no commit is known to be missing', async () => {
  const replica = new Replica();
  await replica.pass(500);
  replica.commitIndex = null;

  await replica.pass(4000);

  expect([replica.freshness.lagMs, replica.freshness.overdueMs]).toEqual([3500, 0]);
});

test('a server that becomes the primary while a probe is under way is not behind', async () => {
  const replica = new Replica();
  await replica.pass(200);
  replica.commitIndex = 6;

  replica.freshness.refresh();
  replica.freshness.roleChanged({ kind: 'primary', term: term(2) });
  await replica.pass(15_000);

  expect([replica.freshness.lagMs, replica.freshness.overdueMs]).toEqual([0, 0]);
});

test('a reader gets the moment of its request once the server has applied the commits', async () => {
  const replica = new Replica();
  await replica.pass(200);
  replica.commitIndex = 6;

  replica.freshness.refresh();
  await settle();
  replica.waits[0]?.resolve(false);
  await replica.pass(100);
  expect(replica.freshAsOfMs).toBe(1000);
  replica.waits[1]?.resolve(true);
  await settle();

  expect(replica.freshAsOfMs).toBe(1200);
});

test("a result from before the server's restart is ignored", async () => {
  const replica = new Replica();
  await replica.pass(200);
  replica.commitIndex = 6;
  replica.freshness.refresh();
  await settle();

  replica.appliedIndex = 0;
  replica.freshness.roleChanged({ kind: 'replica' });
  replica.waits[0]?.resolve(true);
  await replica.pass(1000);

  expect(replica.freshAsOfMs).toBeNull();
});

test('a new replica has caught up once it is nearly up to date, and later lag does not undo that', async () => {
  const replica = new Replica();
  const seen: boolean[] = [];
  const run = async (appliedIndex: number, commitIndex: number, ms: number): Promise<void> => {
    Object.assign(replica, { appliedIndex, commitIndex });
    await replica.pass(ms);
    seen.push(replica.freshness.hasCaughtUp);
  };

  await run(0, 5, 1000);
  await run(0, 900, 20_000);
  await run(5, 900, 1000);
  await run(900, 900, 1000);
  await run(900, 2000, 20_000);
  replica.freshness.roleChanged({ kind: 'replica' });
  await run(900, 2000, 1000);

  expect(seen).toEqual([false, false, false, true, true, false]);
});

test('after a start, the lag is unknown until the replica has what was committed before', async () => {
  const replica = new Replica();
  await replica.pass(1000);
  replica.commitIndex = 200_000;
  replica.freshness.roleChanged({ kind: 'undecided' });
  replica.freshness.roleChanged({ kind: 'replica' });

  await replica.pass(4000);
  expect(replica.freshness.lagMs).toBeNull();

  replica.appliedIndex = 200_000;
  await replica.pass(500);
  expect(replica.freshness.lagMs).toBe(0);
});

test('a primary that becomes a replica without a restart knows its lag at once', async () => {
  const replica = new Replica();
  replica.freshness.roleChanged({ kind: 'primary', term: 2 });
  replica.commitIndex = null;
  replica.freshness.roleChanged({ kind: 'replica' });

  await replica.pass(1500);

  expect(replica.freshness.lagMs).toBe(1000);
});
