import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { Peers } from '../../../node/cluster/peers.ts';
import { StatementWatch } from '../../../node/cluster/statement-watch.ts';
import type { StatementRequest } from '../../../node/cluster/status/suspect-statement.ts';
import type { SuspectDigest } from '../../../proxy/core/suspect-statements.ts';
import { nodeId } from '../../../raft/core/types.ts';
import { settle } from '../../mysql-bridge/replication/role/bridge-fakes.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const digest = 'select deadly ( ? )';

/** A node whose sessions and neighbours are played by the test. */
function node(suspectsOf: Peers['suspectsOf'] = () => Promise.resolve([])) {
  const local = {
    isFencing: false,
    workersAnswer: Promise.resolve(),
    culprit: Promise.resolve<number | null>(null),
  };
  const clock = new FakeClock();
  const reported: StatementRequest[] = [];
  const published: (readonly SuspectDigest[])[] = [];
  let crashed: () => void = () => undefined;
  const watch: StatementWatch = new StatementWatch({
    clock,
    logger: silentLogger,
    server: {
      crashedConnection: () => local.culprit,
      onCrash: (listener) => {
        crashed = listener;
        return () => undefined;
      },
    },
    proxy: {
      setSuspects: (suspects) => void published.push(suspects),
      awaitWorkers: () => local.workersAnswer,
      announceKill: (connectionId) =>
        Promise.resolve(watch.receive({ kind: 'cut', digest, connectionId })),
    },
    isFencing: () => local.isFencing,
    peers: { broadcastStatements: (request) => void reported.push(request), suspectsOf },
  });
  const die = async (): Promise<void> => {
    watch.receive({ kind: 'cut', digest, connectionId: 7 });
    crashed();
    await settle();
    clock.advance(1000);
    await settle();
  };
  return { watch, die, reported, published, clock, local, exit: () => crashed() };
}

test('a statement that ran at two crashes is refused, and each crash is reported to the other nodes', async () => {
  const { die, reported, published, watch } = node();
  await die();
  expect(published.at(-1)).toEqual([{ digest, isRefused: false }]);
  await die();
  expect(published.at(-1)).toEqual([{ digest, isRefused: true }]);
  expect(watch.refused).toMatchObject([{ digest, deaths: 2 }]);
  expect(reported).toMatchObject([{ suspects: [{ deaths: 1 }] }, { suspects: [{ deaths: 2 }] }]);
});

test.each<[string, Promise<number | null>, readonly string[]]>([
  ['names its connection', Promise.resolve(7), [digest]],
  ['names a connection that bypassed the proxy', Promise.resolve(9), []],
  ['names no connection', Promise.resolve(null), ['select slow', digest]],
  ['cannot be read in time', Promise.withResolvers<never>().promise, ['select slow', digest]],
])('which statements are refused if the crash report %s', async (_, culprit, refused) => {
  const { die, local, watch } = node();
  local.culprit = culprit;

  for (const _crash of ['first', 'second']) {
    watch.receive({ kind: 'cut', digest: 'select slow', connectionId: 8 });
    await die();
  }

  expect(watch.refused.map((one) => one.digest)).toEqual(refused);
});

test('a suspect that completes on any server is cleared on all nodes', async () => {
  const { die, reported, published, watch } = node();
  await die();
  watch.receive({ kind: 'ended', digest });
  expect(published.at(-1)).toEqual([]);
  expect(reported.at(-1)).toEqual({ kind: 'allow', digest });
});

test('a statement that is reported after the crash is broadcast before another node can serve', async () => {
  const { clock, exit, reported, watch } = node();
  exit();
  for (const _ of ['one session', 'another']) {
    watch.receive({ kind: 'cut', digest });
    clock.advance(10);
    await settle();
    expect(reported).toMatchObject([{ suspects: [{ digest, deaths: 1 }] }]);
  }
});

test('a successor learns of a death that the old leader counts only after the hand-over', async () => {
  const old = node();
  await old.die();
  const successor = node(() => old.watch.suspects());
  const workers = Promise.withResolvers<void>();
  Object.assign(old.local, { isFencing: true, workersAnswer: workers.promise });
  let mayServe = false;

  successor.watch.observeRaft({ role: 'follower', leaderId: nodeId('n1') });
  successor.watch.observeRaft({ role: 'candidate', leaderId: null });
  void successor.watch.inherited.then(() => {
    mayServe = true;
  });
  const lateSteps = [() => old.watch.receive({ kind: 'cut', digest }), workers.resolve, old.exit];
  for (const step of lateSteps) {
    old.clock.advance(100);
    await settle();
    expect(mayServe).toBe(false);
    step();
  }
  await settle();
  old.clock.advance(100);
  await successor.watch.inherited;

  expect(successor.published.at(-1)).toEqual([{ digest, isRefused: true }]);
});

test('a server that does not end holds up the answer for a second, and a switchover not at all', async () => {
  const { watch, local, clock } = node();
  watch.receive({ kind: 'cut', digest });
  expect(await watch.suspects()).toEqual([]);

  local.isFencing = true;
  const answer = watch.suspects();
  await settle();
  clock.advance(1000);
  expect(await answer).toEqual([]);
});

test('a node that is elected because its leader fell silent does not wait for that leader', async () => {
  const { watch } = node(() => Promise.reject(new Error('the silent leader was asked')));

  watch.observeRaft({ role: 'follower', leaderId: nodeId('n1') });
  for (const role of ['pre-candidate', 'candidate', 'leader'] as const)
    watch.observeRaft({ role, leaderId: null });

  await expect(watch.inherited).resolves.toBeUndefined();
});

const rejection = { connectionId: 7, reason: 'it differs', isCertain: true, event: null };

test('a command that was rolled back is refused at once on all nodes, for an hour', async () => {
  const { clock, published, reported, watch } = node();
  await watch.rejected(rejection);
  expect(published.at(-1)).toEqual([{ digest, isRefused: true, rejection: 'it differs' }]);
  expect(reported).toMatchObject([{ suspects: [{ digest, rejection: 'it differs' }] }]);
  clock.advance(59 * 60_000);
  expect(watch.refused).toHaveLength(1);
  clock.advance(2 * 60_000);
  expect(watch.refused).toEqual([]);
});

test('a command that was rolled back for lack of an answer gets one more try', async () => {
  const { watch } = node();
  await watch.rejected({ ...rejection, isCertain: false });
  expect(watch.refused).toEqual([]);
  await watch.rejected({ ...rejection, isCertain: false });
  expect(watch.refused).toMatchObject([{ digest }]);
});

test('an event that was rolled back is remembered until a primary has disabled it', async () => {
  const { reported, watch } = node();
  await watch.rejected({ ...rejection, event: '`shop`.`e`' });
  expect(watch.rejectedEvents.has('`shop`.`e`')).toBe(true);
  watch.rejectedEvents.delete('`shop`.`e`');
  expect([watch.refused, reported.at(-1)?.kind]).toEqual([[], 'allow']);
});
