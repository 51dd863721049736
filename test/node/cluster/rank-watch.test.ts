import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { Ruling } from '../../../mysql-bridge/consistency/repair/core/verdict.ts';
import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import { levelOf } from '../../../mysql-bridge/storage/space/core/space-limits.ts';
import type { TransferReport } from '../../../node/cluster/local-member.ts';
import { RankWatch } from '../../../node/cluster/rank-watch.ts';
import { clusterWith, type NodeChange, syncing } from '../../support/cluster-status.ts';
import { verifying, withData } from '../../support/data-states.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const pollSeconds = 5;
const old: NodeChange = { mysql: { version: '8.0.40' } };
const full: NodeChange = { space: { level: 'full', refusesWrites: true } };
const preferred: NodeChange = {
  priority: 5,
  warmth: { percent: 10, measuredPercent: 100, isWarm: false, heldBackBy: null },
};

/** The watch of one node, whose transfers end with `outcome` and change nothing. */
class Watched {
  /** Each as the second of the attempt, its target and its reason. */
  readonly transfers: string[] = [];
  /** Each as its first second and its target. A wait lasts until the test ends it. */
  readonly warmUps: string[] = [];
  endWarmUp = (): void => undefined;
  isDeferring = false;
  isDraining = false;
  readonly bridge: { state: RoleState; letOthersGoFirst(isDeferring: boolean): void };
  readonly #clock = new FakeClock();
  readonly #self: string;
  readonly #watch: RankWatch;
  #seconds = 0;

  constructor(self = 'n1', outcome: TransferReport['outcome'] = 'aborted') {
    this.#self = self;
    this.bridge = {
      state: self === 'n1' ? { kind: 'primary', term: 1 } : { kind: 'undecided' },
      letOthersGoFirst: (isDeferring) => {
        this.isDeferring = isDeferring;
      },
    };
    this.#watch = new RankWatch({
      bridge: this.bridge,
      transfer: (to, why) => {
        this.transfers.push(`${this.#seconds} ${to} ${why}`);
        return Promise.resolve({ outcome, reason: '', from: self, to, durationMs: 0 });
      },
      warmUp: (target) => {
        this.warmUps.push(`${this.#seconds} ${target}`);
        return new Promise((resolve) => {
          this.endWarmUp = resolve;
        });
      },
      pollNow: () => undefined,
      isDraining: () => this.isDraining,
      clock: this.#clock,
      logger: silentLogger,
    });
  }

  /** Polls for so long, and finds these nodes each time. */
  async sees(seconds: number, ...nodes: readonly (NodeChange | string)[]): Promise<this> {
    for (const end = this.#seconds + seconds; this.#seconds < end; this.#seconds += pollSeconds) {
      this.#watch.update({ ...clusterWith(...nodes), askedNode: this.#self });
      await Promise.resolve();
      this.#clock.advance(1000 * pollSeconds);
    }
    return this;
  }
}

test.each<[string, readonly NodeChange[], readonly string[]]>([
  ['equal nodes', [{}, {}, {}], []],
  ['an older MySQL, even if drained', [{}, {}, { ...old, drain: 'drained' }], ['0 n3 older-mysql']],
  ['an older MySQL that is stopping', [{}, {}, { ...old, drain: 'stopping' }], []],
  ['a higher priority with a newer MySQL', [old, { priority: 9 }, {}], []],
  ['being drained', [{ drain: 'drained' }, {}, { priority: 2 }], ['0 n3 drained']],
  ['its own slow disk', [syncing(300), syncing(300), syncing(2)], ['0 n3 slow-disk']],
  [
    'a disk that is not measured yet',
    [syncing(300), { diskSync: null }, { ...syncing(2), drain: 'stopping' }],
    [],
  ],
  ['a better node whose lag is unknown', [{ priority: 0 }, { mysql: { lagSeconds: null } }], []],
  ['disks that are all slow', [syncing(900), syncing(300), syncing(250)], []],
  ['its own priority of 0', [{ priority: 0 }, {}, { priority: 0 }], ['0 n2 priority']],
  ['a read replica', [{ priority: 0 }, { raft: { memberKind: 'learner' } }], []],
  ['a better node that lags', [{ priority: 0 }, { mysql: { takeOverSeconds: 30 } }], []],
])('what a primary does at once about %s', async (_what, nodes, transfers) => {
  expect((await new Watched().sees(30, ...nodes)).transfers).toEqual(transfers);
});

test.each<[string, readonly NodeChange[], readonly string[]]>([
  ['hands over if the comparison takes long', [inDoubt(), inDoubt(), {}], ['60 n3 data-in-doubt']],
  [
    'hands over at once if most servers differ',
    [inDoubt('contested'), {}, {}],
    ['0 n2 data-in-doubt'],
  ],
  [
    'stays while an operator keeps its data',
    [inDoubt('contested'), { check: { isRunning: true, last: null, keeps: 'n1' } }, {}],
    [],
  ],
  ['stays if all are in doubt', [inDoubt(), inDoubt(), inDoubt()], []],
  ['stays if nobody knows who is right', [inDoubt('tied'), {}], []],
  ['stays if the others should not lead', [inDoubt(), { priority: 0 }], []],
])('a primary whose data is in doubt %s', async (_what, nodes, first) => {
  expect((await new Watched().sees(90, ...nodes)).transfers.slice(0, 1)).toEqual(first);
});

test('a switchover to a node that has long been suspect is not undone at once', async () => {
  const watched = new Watched();
  watched.bridge.state = { kind: 'replica' };
  await watched.sees(100, withData.suspect, {}, {});

  watched.bridge.state = { kind: 'primary', term: 2 };
  await watched.sees(55, withData.suspect, {}, {});

  expect(watched.transfers).toEqual([]);
});

test('a transfer that failed is tried again after a minute', async () => {
  const { transfers } = await new Watched().sees(90, {}, {}, old);

  expect(transfers).toEqual(['0 n3 older-mysql', '60 n3 older-mysql']);
});

test('a higher priority gets the lead only after a whole minute of health', async () => {
  const watched = new Watched();

  await watched.sees(55, {}, {}, { priority: 5 });
  await watched.sees(5, {}, {}, 'no answer in time');
  await watched.sees(55, {}, {}, { priority: 5 });
  await watched.sees(5, {}, {}, { priority: 5, uptimeMs: 0 });
  await watched.sees(60, {}, {}, { priority: 5 });

  expect(watched.transfers).toEqual(['175 n3 priority']);
});

test('the return to a higher priority waits once for a warm cache', async () => {
  const watched = await new Watched().sees(100, {}, {}, preferred);
  watched.endWarmUp();
  await watched.sees(30, {}, {}, preferred);

  expect([watched.warmUps, watched.transfers]).toEqual([['60 n3'], ['105 n3 priority']]);
});

test('no client is paused for a preferred node that has failed while it was warmed', async () => {
  const watched = await new Watched().sees(100, {}, {}, preferred);
  watched.endWarmUp();
  await watched.sees(30, {}, {}, 'no answer in time');

  expect(watched.transfers).toEqual([]);
});

test.each<[string, readonly NodeChange[], string]>([
  ['its disk fills', [full, {}, preferred], '70 n3 full-disk'],
  ["its disk and the target's fill", [full, {}, { ...preferred, ...full }], '70 n2 full-disk'],
  ['its disk is slow', [syncing(300), {}, { ...preferred, ...syncing(1) }], '70 n3 slow-disk'],
  ['most servers differ from it', [inDoubt('contested'), {}, preferred], '70 n3 data-in-doubt'],
])('a primary hands over at once if %s, whatever was planned', async (_what, nodes, transfer) => {
  const warming = await new Watched().sees(70, {}, {}, preferred);
  const failed = await new Watched().sees(70, {}, {}, { priority: 5 });
  expect([warming.warmUps, failed.transfers]).toEqual([['60 n3'], ['60 n3 priority']]);

  expect((await warming.sees(30, ...nodes)).transfers).toEqual([transfer]);
  expect((await failed.sees(30, ...nodes)).transfers.slice(1)).toEqual([transfer]);
});

test('a drain that is in progress does not keep a full disk in service', async () => {
  const watched = new Watched();
  watched.isDraining = true;

  await watched.sees(10, { drain: 'drained' }, {}, {});
  await watched.sees(10, { drain: 'drained', ...full }, {}, {});

  expect(watched.transfers).toEqual(['10 n2 full-disk']);
});

test('a node whose disk was slow gets the lead back only five minutes later', async () => {
  const watched = new Watched();

  await watched.sees(100, syncing(1), {}, { ...syncing(300), priority: 5 });
  await watched.sees(310, syncing(1), {}, { ...syncing(1), priority: 5 });

  expect(watched.transfers).toEqual(['395 n3 priority']);
});

test.each([
  ['a primary with a little more free space than the limit stays', 49, []],
  ['a primary with a little less free space than the limit hands over', 47, ['0 n2 full-disk']],
])('%s', async (_what, freeMiB, transfers) => {
  const level = levelOf({ freeBytes: freeMiB * 2 ** 20, totalBytes: 10 * 2 ** 30 });
  const space = { level, refusesWrites: level === 'full' };

  expect((await new Watched().sees(30, { space }, {}, {})).transfers).toEqual(transfers);
});

test('a primary with a full disk hands over only to a node that has space', async () => {
  const nearly: NodeChange = { space: { level: 'nearly-full', refusesWrites: false } };

  expect((await new Watched().sees(5, full, full, {})).transfers).toEqual(['0 n3 full-disk']);
  expect((await new Watched().sees(5, full, full, nearly)).transfers).toEqual([]);
});

test('a follower lets a better follower campaign first, and does not wait for the leader', async () => {
  const watched = new Watched('n2');

  expect((await watched.sees(5, { priority: 9 }, {}, {})).isDeferring).toBe(false);
  expect((await watched.sees(5, {}, {}, { priority: 2 })).isDeferring).toBe(true);
  expect((await watched.sees(5, {}, {}, 'no answer in time')).isDeferring).toBe(false);
  expect((await watched.sees(5, {}, syncing(300), syncing(1))).isDeferring).toBe(true);
  expect(watched.transfers).toEqual([]);
});

function inDoubt(...rulings: readonly Ruling[]): NodeChange {
  return verifying({
    doubt: { id: 1, reason: 'root set sql_log_bin' },
    disputes: rulings.map((ruling) => ({ name: 'd.t', detail: '', odd: ['n2', 'n3'], ruling })),
  });
}
