import { expect, onTestFinished, test, vi } from 'vitest';
import { AssertionFailure } from '../../../../base/assert.ts';
import { schedule } from '../../../../base/scheduler.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { firstCommitMsMax } from '../../../../mysql-bridge/replication/role/first-commit.ts';
import { type LogIndex, logIndex, term } from '../../../../raft/core/types.ts';
import { NotLeaderError } from '../../../../raft/errors.ts';
import { FakeAdmin, settle } from './bridge-fakes.ts';
import { opened, primary, replica } from './test-bridge.ts';

const uuid = '83e5dba5-e55d-11f1-b697-02fc00000001';

test('no server starts before the log has decided; then cut, start, connect, attach, follow, in this order', async () => {
  await using node = await opened();
  const undecided = node.world.calls.taken();

  node.world.follow(2);
  await settle();

  expect(undecided).toEqual(['prepare']);
  expect(node.world.calls.taken()).toEqual([
    'cut',
    'start',
    'connect',
    'attach',
    'flush-replica',
    'events-off',
    'follow',
  ]);
  expect(node.bridge.status.state.kind).toBe('replica');
});

test('a leader starts no server while proposals of its previous mysqld are uncommitted (G5, H4)', async () => {
  await using node = await opened();
  node.world.calls.taken();

  node.world.raft.change({ lastIndex: logIndex(2), commitIndex: logIndex(1) });
  node.world.lead(2);
  await settle();
  const undecided = node.world.calls.taken();
  node.world.raft.change({ commitIndex: logIndex(2) });
  await settle();

  expect(undecided).toEqual([]);
  expect(node.world.calls.taken().slice(0, 2)).toEqual(['cut', 'start']);
});

test('a promotion proposes before it is writable, and opens the gate last', async () => {
  await using node = await primary();

  expect(node.world.calls.taken()).toEqual([
    // Readers are ended before the catch-up, and again for those that connected since.
    'end-read-only',
    'end-read-only',
    'stop-following',
    'flush-primary',
    'propose-in-3',
    'writable',
    'events-on',
    'open-gate-3',
  ]);
});

test('a promotion ends the sessions that its applier waits for, wherever they came from', async () => {
  await using node = await replica();
  node.world.admin.blocking = [{ connectionId: 7, user: 'root', object: 'TABLE.shop.orders' }];
  node.world.calls.taken();

  node.world.lead(3);
  await settle();

  expect(node.world.calls.taken().slice(0, 3)).toEqual([
    'end-read-only',
    'kill-7',
    'end-read-only',
  ]);
  expect(node.bridge.status.state.kind).toBe('primary');
});

test('a deposed primary closes its gate and stops acks synchronously (G7, H16)', async () => {
  await using node = await primary();
  node.world.calls.taken();

  node.world.follow(4);
  const atOnce = node.world.calls.taken();
  await settle();

  expect(atOnce).toEqual(['close-gate', 'stop-acks']);
  expect(node.world.calls.taken().slice(0, 4)).toEqual([
    'intake-closed',
    'admin-closed',
    'kill',
    'cut',
  ]);
});

test('leadership lost while the server is being made writable kills it, and opens no gate', async () => {
  await using node = await replica();
  const { promise, resolve } = Promise.withResolvers<void>();
  node.world.admin.setWritable = () => promise;
  node.world.lead(3);
  await settle();

  node.world.follow(4);
  resolve();
  await settle();

  const calls = node.world.calls.taken();
  expect(calls).toContain('kill');
  expect(calls.filter((call) => call.startsWith('open-gate'))).toEqual([]);
  expect(node.bridge.status.state.kind).toBe('replica');
});

test('a server that lacks something committed is not made writable (G3)', async () => {
  await using node = await replica();
  node.world.ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  node.world.admin.executed = `${uuid}:1-4`;

  node.world.lead(3);
  await settle();

  expect(node.world.calls.taken()).not.toContain('writable');
});

test('a starting server reports gtid_executed no later than its applied index', async () => {
  await using node = await opened();
  node.world.ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  node.world.admin.executed = `${uuid}:1-5`;
  const executedWhenApplied: string[] = [];
  node.world.raft.setApplied = (): void => {
    executedWhenApplied.push(node.bridge.status.gtidExecuted);
  };

  node.world.follow(2);
  await settle();

  expect(executedWhenApplied).toEqual([`${uuid}:1-5`]);
});

test('statements that only the binlog knew of count as executed before the server follows the log (H37)', async () => {
  await using node = await opened();
  const { ledger, admin, calls } = node.world;
  ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  ledger.gaps = { unrecorded: GtidSet.parse(`${uuid}:2`), unexplained: null };
  admin.executed = `${uuid}:1:3-4`;

  node.world.follow(2);
  await settle();

  const order = calls.taken().filter((call) => ['mark-executed', 'follow'].includes(call));
  expect(order).toEqual(['mark-executed', 'follow']);
  expect(node.bridge.status.gtidExecuted).toBe(`${uuid}:1-4`);
});

test('a server with an unexplained GTID gap is marked for rebuild before it applies anything (G6)', async () => {
  await using node = await opened();
  const { ledger, admin, calls, server } = node.world;
  ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  const unexplained = { serverUuid: uuid, tag: '', number: 3n };
  ledger.gaps = { unrecorded: GtidSet.parse(`${uuid}:2`), unexplained };
  admin.executed = `${uuid}:1:4`;
  server.spaceFault = 'no room';

  node.world.follow(2);
  await settle();

  expect(server.mark?.reason).toBe(`it lacks ${uuid}:3, and has later transactions of the log`);
  expect(calls.taken().filter((call) => ['mark-executed', 'follow'].includes(call))).toEqual([]);
});

test('a server is synced once for all that it has applied, and for nothing beyond that (H38)', async () => {
  await using node = await opened();
  const { world, bridge } = node;
  world.ledger.indexOfApplied = (executed) => Promise.resolve(logIndex(Number(executed.count)));
  world.ledger.committed = GtidSet.parse(`${uuid}:1-9`);
  world.admin.executed = `${uuid}:1-5`;
  world.follow(2);
  await settle();
  world.calls.taken();

  const answers: boolean[] = [];
  for (const index of [3, 5, 6]) answers.push(await bridge.makeDurable(logIndex(index)));

  expect(answers).toEqual([true, true, false]);
  expect(world.calls.taken()).toEqual(['sync']);
});

test('a rebuild resets the applied index (G5)', async () => {
  await using node = await opened();
  const { world, bridge } = node;
  world.ledger.indexOfApplied = (executed) => Promise.resolve(logIndex(Number(executed.count)));
  world.ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  world.admin.executed = `${uuid}:1-5`;
  world.follow(2);
  await settle();
  const before = bridge.status;

  world.admin.executed = '';
  world.clock.advance(200);
  await settle();
  const after = bridge.status;

  expect([before.appliedIndex, before.gtidExecuted]).toEqual([5, `${uuid}:1-5`]);
  expect([after.state.kind, after.appliedIndex, after.gtidExecuted]).toEqual(['replica', 0, '']);
});

test('a GTID that the local log lacks counts as errant only after a leader has confirmed the log (G5)', async () => {
  await using node = await opened();
  const { ledger, raft, admin, calls } = node.world;
  ledger.committed = GtidSet.parse(`${uuid}:1-4`);
  admin.executed = `${uuid}:1-5`;
  const answer = Promise.withResolvers<LogIndex>();
  let asked = 0;
  raft.readIndexOfLeader = (): Promise<LogIndex> => {
    asked += 1;
    return asked === 1 ? Promise.reject(new NotLeaderError(null)) : answer.promise;
  };

  node.world.follow(2);
  await settle();
  await node.pass(50);
  const whileUnknown = node.bridge.status.state.kind;
  ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  answer.resolve(logIndex(5));
  await settle();

  expect(whileUnknown).toBe('starting');
  expect(calls.list).not.toContain('rebuild');
  expect(node.bridge.status.state.kind).toBe('replica');
});

test('a GTID that the leader lacks too is errant at a start, and the server is rebuilt (G5)', async () => {
  await using node = await opened();
  node.world.admin.executed = `${uuid}:1-5`;

  node.world.follow(2);
  await settle();

  expect(node.world.calls.list).toContain('rebuild');
});

test('a transaction that the log does not hold makes the node rebuild its server (G5)', async () => {
  await using node = await replica();
  node.world.admin.executed = `${uuid}:1`;

  await node.pass(200);

  expect(node.world.calls.list).toContain('not-electable');
  expect(node.world.calls.list).toContain('rebuild');
});

test('GTIDs that vanish from a running server make the node rebuild it (G6, N8)', async () => {
  await using node = await replica();
  node.world.ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  node.world.admin.executed = `${uuid}:1-5`;
  await node.pass(200);
  const before = node.world.calls.taken();

  node.world.admin.executed = '';
  await node.pass(200);

  expect(before).not.toContain('rebuild');
  expect(node.world.calls.list).toContain('rebuild');
});

test('a GTID reset that ends the dump is detected at the next start, and causes one rebuild (G6, N8)', async () => {
  await using node = await replica();
  const { ledger, intake, calls } = node.world;
  ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  node.world.admin.executed = `${uuid}:1-5`;
  await node.pass(200);
  calls.taken();

  node.world.admin.executed = '';
  intake.lost('could not find next log');
  await node.pass(2000);

  const restart = ['kill', 'cut', 'start'];
  const steps = [...restart, 'follow', 'mark-for-rebuild', 'rebuild'];
  expect(calls.taken().filter((call) => steps.includes(call))).toEqual([
    ...restart,
    'mark-for-rebuild',
    'kill',
    'rebuild',
    'cut',
    'start',
    'follow',
  ]);
  expect(node.bridge.status.state.kind).toBe('replica');
});

test('a gap in what a server has executed, seen three times, makes the node rebuild it (G6, N8)', async () => {
  await using node = await replica();
  const { ledger, calls } = node.world;
  calls.taken();
  ledger.missing = { gtid: { serverUuid: uuid, tag: '', number: 2n }, isGap: true };
  await node.pass(400);
  ledger.missing = { gtid: { serverUuid: uuid, tag: '', number: 7n }, isGap: true };
  await node.pass(400);
  const before = calls.taken();
  await node.pass(200);

  expect(before).not.toContain('rebuild');
  expect(calls.list).toContain('rebuild');
});

test('a replica that only lags is not rebuilt, whatever its binlog position', async () => {
  await using node = await replica();
  const { ledger, intake, calls } = node.world;
  calls.taken();
  ledger.missing = { gtid: { serverUuid: uuid, tag: '', number: 2n }, isGap: false };
  intake.receivedEnd = { file: 'binlog.000001', offset: 900n };
  await node.pass(2000);

  expect(calls.list).toEqual([]);
});

test('a primary that lacks a committed GTID is rebuilt only if its binlog ends before what it has sent (G6, N8)', async () => {
  await using node = await primary();
  const { ledger, intake, admin, calls } = node.world;
  calls.taken();
  ledger.missing = { gtid: { serverUuid: uuid, tag: '', number: 2n }, isGap: false };
  intake.receivedEnd = { file: 'binlog.000001', offset: 900n };
  admin.end = { file: 'binlog.000002', offset: 158n };
  await node.pass(2000);
  const whileSlow = calls.taken();
  admin.end = { file: 'binlog.000001', offset: 436n };
  await node.pass(600);

  expect(whileSlow).toEqual([]);
  expect(calls.list).toContain('rebuild');
});

test('a bypassed semisync closes the gate to clients, then drains, then rebuilds (G2, G3, H9)', async () => {
  await using node = await primary();
  node.world.calls.taken();
  node.world.ledger.committed = GtidSet.parse(`${uuid}:1-5`);
  node.world.admin.executed = `${uuid}:1-6`;
  node.world.admin.semisyncBypasses = ['status is OFF'];

  await node.pass(200);
  const first = node.world.calls.taken();
  node.world.ledger.committed = GtidSet.parse(`${uuid}:1-6`);
  await node.pass(200);

  expect(first).toEqual(['close-gate']);
  expect(node.world.calls.list.slice(0, 2)).toEqual(['not-electable', 'close-gate']);
  expect(node.world.calls.list).toContain('rebuild');
});

test('a semisync bypass still causes a rebuild if leadership ends during the drain (G2, H9)', async () => {
  await using node = await primary();
  node.world.calls.taken();
  node.world.admin.semisyncBypasses = ['status is OFF'];
  // The commit is in InnoDB, and will never reach the log of a partitioned leader.
  node.world.admin.executed = `${uuid}:6`;
  await node.pass(400);
  const draining = node.world.calls.taken();

  node.world.follow(4);
  await node.pass(2000);

  expect(draining).toContain('close-gate');
  expect(draining).not.toContain('mark-for-rebuild');
  expect(node.world.calls.list).toContain('mark-for-rebuild');
  expect(node.world.calls.list).toContain('rebuild');
  // The cut would take the commit out of the binlog and leave its row.
  expect(node.world.calls.list.filter((call) => call === 'cut' || call === 'rebuild')[0]).toBe(
    'rebuild',
  );
});

test("a commit without this node's ack counts as a semisync bypass, even if no counter shows it (G2, H11)", async () => {
  await using node = await primary();
  const gtid = { serverUuid: uuid, tag: '', number: 6n };
  node.world.intake.unacked = [gtid];
  node.world.ledger.committed = GtidSet.parse(`${uuid}:1-6`);
  await node.pass(400);
  const before = node.world.calls.taken();

  node.world.admin.executed = `${uuid}:1-6`;
  await node.pass(400);

  expect(before).not.toContain('close-gate');
  expect(node.world.calls.list).toContain('close-gate');
  expect(node.world.calls.list).toContain('rebuild');
});

test('an errant write that waits for its ack is cut, and one that has committed causes a rebuild (G2, G5)', async () => {
  await using waiting = await replica();
  await using passed = await replica();
  passed.world.admin.executed = `${uuid}:7`;

  for (const { world } of [waiting, passed]) {
    world.calls.taken();
    world.intake.errant({ serverUuid: uuid, tag: '', number: 7n });
  }
  await settle();

  expect(waiting.world.calls.list).toEqual(expect.arrayContaining(['kill', 'cut', 'follow']));
  expect(waiting.world.calls.list).not.toContain('rebuild');
  expect(passed.world.calls.list).toContain('rebuild');
});

test('an errant write that comes just before a server is made writable fences it, and its node lives on (H10)', async () => {
  await using node = await replica();
  node.world.admin.semisyncFaults = () => {
    node.world.intake.isShut = true;
    node.world.intake.errant({ serverUuid: uuid, tag: '', number: 7n });
    return Promise.resolve([]);
  };

  node.world.lead(3);
  await settle();
  await node.pass(400);

  expect(node.world.calls.list).not.toContain('propose-in-3');
  expect(node.world.calls.list).not.toContain('open-gate');
  expect(node.world.calls.list).toEqual(expect.arrayContaining(['abdicate', 'kill', 'cut']));
});

test('a comparison is requested before the restart for an errant write erases the evidence (G2, G5)', async () => {
  await using node = await replica();
  node.world.calls.taken();
  node.world.admin.doubts.push('root set sql_log_bin');

  node.world.intake.errant({ serverUuid: uuid, tag: '', number: 7n });
  await settle();

  expect(node.world.calls.list[0]).toBe('compare-all');
  expect(node.world.calls.list).toContain('kill');
});

test.for(['primary', 'replica'] as const)(
  'a %s that reuses a GTID of the log is rebuilt, because a cut would keep the new transaction (G6, H10)',
  async (role) => {
    await using node = role === 'primary' ? await primary() : await replica();
    const gtid = { serverUuid: uuid, tag: '', number: 3n };
    node.world.ledger.committed = GtidSet.of(gtid);
    node.world.admin.executed = `${uuid}:3`;
    node.world.calls.taken();

    if (role === 'primary') node.world.intake.reused(gtid);
    else node.world.intake.errant(gtid);
    await settle();

    expect(node.world.calls.list).toEqual(expect.arrayContaining(['kill', 'rebuild']));
  },
);

test('what statements change is read once the server has applied one, and not after rows', async () => {
  await using node = await replica();
  const { clock, ledger } = node.world;
  let applied = 0;
  let reads = 0;
  node.world.newestStatement = 3;
  ledger.errantOf = () => new GtidSet();
  ledger.indexOfApplied = () => Promise.resolve(logIndex(applied));
  const run = (): void => {
    reads += 1;
  };
  schedule({ clock }, 'accountLimits', { run });
  await node.pass(1200);
  const readsAfter = async (index: number): Promise<number> => {
    [applied, reads] = [index, 0];
    node.world.admin.executed = `${uuid}:1-${index}`;
    await node.pass(1200);
    return reads;
  };

  expect([await readsAfter(3), await readsAfter(4), await readsAfter(9)]).toEqual([1, 0, 0]);
});

test('a replica that was only stopped is started again, and never rebuilt', async () => {
  await using node = await replica();

  for (let life = 0; life < 3; life += 1) {
    node.world.admin.replica = ['applier stopped'];
    await node.pass(200 * 35);
  }

  expect(node.world.calls.list).toContain('kill');
  expect(node.world.calls.list).not.toContain('rebuild');
});

test('a leader whose replication stops during its catch-up abdicates (C10)', async () => {
  await using node = await replica();
  node.world.admin.waitForExecuted = () => node.world.clock.delay(250).then(() => false);
  node.world.lead(3);
  await settle();
  node.world.admin.replica = ['receiver stopped'];

  await node.pass(200 * 35);

  expect(node.world.calls.list).toContain('abdicate');
  expect(node.world.calls.list).toContain('kill');
});

test('a planned transfer that is blocked goes on as before, and names the session', async () => {
  await using node = await primary();
  node.world.gate.blockedBy = 'app';
  node.world.calls.taken();

  const outcome = await node.bridge.transfer(null);
  await settle();

  expect(outcome).toMatchObject({ outcome: 'aborted', reason: expect.stringContaining('app@') });
  expect(node.world.calls.taken()).toEqual(['hold', 'writable', 'events-on', 'release-aborted']);
  expect(node.bridge.status.state.kind).toBe('primary');
});

test('a node that stops during its transfer does not claim that it still leads', async () => {
  const node = await primary();
  const transfer = node.bridge.transfer(null);
  await settle();

  await node.bridge.close();

  expect(await transfer).toEqual({ outcome: 'unknown', reason: 'this node is stopping' });
});

test('a planned transfer makes the server read-only, hands over, and follows without a restart', async () => {
  await using node = await primary();
  node.world.calls.taken();

  const transfer = node.bridge.transfer(null);
  await settle();
  node.world.follow(4);
  await settle();
  await node.pass(firstCommitMsMax);

  expect(await transfer).toMatchObject({ outcome: 'handed-over' });
  expect(node.world.calls.taken()).toEqual([
    'hold',
    'events-off',
    'read-only',
    'transfer',
    'close-gate',
    'stop-acks',
    'release-handed-over',
    'flush-replica',
    'events-off',
    'follow',
  ]);
});

test.each([
  ['its successor commits', { commitIndex: logIndex(2) }],
  ['leadership comes back', { role: 'leader', term: term(5) }],
] as const)('a former primary sets up replication as soon as %s', async (_, change) => {
  await using node = await primary();
  const transfer = node.bridge.transfer(null);
  await settle();
  node.world.raft.change({ role: 'follower', term: term(4), isTailDecided: false });
  await settle();
  node.world.raft.change({ isTailDecided: true, commitIndex: logIndex(1) });
  await node.pass(firstCommitMsMax - 100);
  expect(node.world.calls.taken()).not.toContain('follow');

  node.world.raft.change(change);
  await transfer;

  expect(node.world.calls.taken()).toContain('follow');
});

test('a primary shuts down gracefully only if it is read-only and has no unacked transaction (H2)', async () => {
  const quiet = await primary();
  const waiting = await primary();
  waiting.world.intake.unackedCount = 1;

  for (const { world, bridge } of [quiet, waiting]) {
    world.calls.taken();
    await bridge.close();
  }

  expect(quiet.world.calls.list).toEqual([
    'hold',
    'read-only',
    'close-gate',
    'stop-acks',
    'intake-closed',
    'admin-closed',
    'graceful-stop',
    'kill',
  ]);
  expect(waiting.world.calls.list).not.toContain('graceful-stop');
  expect(waiting.world.calls.list).toContain('kill');
});

test.each([
  ['follower', replica, 0],
  ['leader', primary, 60_000],
])('a %s does not stand for election while its server shuts down', async (_role, open, ms) => {
  const node = await open();
  const shutdown = Promise.withResolvers<void>();
  node.world.server.stop = () => shutdown.promise;
  node.world.calls.taken();

  const closed = node.bridge.close();
  await settle();
  await node.pass(ms);

  expect(node.world.calls.list).toContain('not-electable');
  expect(node.bridge.status.isStopping).toBe(true);
  shutdown.resolve();
  await closed;
});

test('a server that is starting to follow is shut down only once it follows', async () => {
  const node = await opened();
  const started = Promise.withResolvers<void>();
  using _follow = vi.spyOn(FakeAdmin.prototype, 'follow').mockReturnValue(started.promise);
  node.world.follow(2);
  await settle();

  const closed = node.bridge.close();
  await settle();
  expect(node.world.calls.list).not.toContain('graceful-stop');
  started.resolve();
  await closed;

  expect(node.world.calls.list).toContain('graceful-stop');
});

test('a start that fails is tried again, and nothing is left unhandled', async () => {
  await using node = await opened();
  node.world.calls.fail('connect');
  node.world.follow(2);
  await settle();

  await node.pass(1000);

  expect(node.world.calls.list.filter((call) => call === 'start').length).toBeGreaterThan(1);
});

test('a failed assertion in a role task is not retried, and escapes the bridge uncaught', async () => {
  const uncaught: (() => void)[] = [];
  const queued = vi.spyOn(globalThis, 'queueMicrotask');
  queued.mockImplementation((callback) => uncaught.push(callback));
  onTestFinished(() => queued.mockRestore());
  await using node = await opened();
  node.world.calls.fail('connect', new AssertionFailure('an intake proposes after it guarded'));
  node.world.follow(2);
  await settle();

  expect(uncaught.length).toBeGreaterThan(0);
  expect(uncaught[0]).toThrow('an intake proposes after it guarded');
});
