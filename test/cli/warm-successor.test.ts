import { expect, onTestFinished, test } from 'vitest';
import { type Clock, SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { rollingRestart } from '../../cli/restart/rolling-restart.ts';
import { requestTransfer } from '../../cli/transfer/request-transfer.ts';
import { AdminServer } from '../../node/admin/admin-server.ts';
import { HttpClusterLink } from '../../node/admin/client/http-cluster-link.ts';
import type { LocalMember } from '../../node/cluster/local-member.ts';
import { Operations } from '../../node/cluster/operations.ts';
import { Peers } from '../../node/cluster/peers.ts';
import { type NodeStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { nodeId, term } from '../../raft/core/types.ts';
import { clusterWith, type NodeChange } from '../support/cluster-status.ts';
import { lowPort } from '../support/low-port.ts';
import { testAccess } from '../support/node-credentials.ts';

// Commands at the real admin ports of three nodes that the test plays. n2 never gets warm.

const host = '127.0.0.1';
const cold = { percent: 10, measuredPercent: 100, isWarm: false, heldBackBy: null };

/** The nodes change to `faults` once n2 is being warmed. Returns what the nodes are asked to do. */
async function clusterThatGets(...faults: readonly NodeChange[]) {
  const ids = ['n1', 'n2', 'n3'];
  const members = await Promise.all(
    ids.map(async (id) => ({ id, host, adminPort: await lowPort() })),
  );
  const steps: string[] = [];
  const restarted = new Set<string>();
  let statuses = reachedOf(clusterWith({}, { warmth: cold }, {}));
  for (const [at, { id: self, adminPort: port }] of members.entries()) {
    const local: Partial<LocalMember> = {
      status: () => {
        const { mysql, ...status } = statuses[at] as NodeStatus;
        return {
          ...status,
          mysql: { ...mysql, appliedIndex: 8, pid: restarted.has(self) ? 3 : 2 },
        };
      },
      warm: () => {
        statuses = reachedOf(clusterWith(...faults));
        return Promise.resolve(cold);
      },
      transfer: (to) => {
        steps.push(`${self} hands over`);
        return Promise.resolve({ outcome: 'aborted', reason: '', from: self, to, durationMs: 0 });
      },
    };
    const onRestart = (): Promise<null> => {
      restarted.add(self);
      return Promise.resolve(null);
    };
    const clock = new SystemClock();
    const node = { self, members, local: local as LocalMember, clock, logger: silentLogger };
    const access = await testAccess(self);
    const link = new HttpClusterLink(access, clock);
    const cluster = { ...node, link, hasLeft: () => false, onRestart };
    const peers = new Peers(cluster);
    const operations = new Operations(cluster, peers);
    const server = new AdminServer({ ...node, listen: { host, port }, access, peers, operations });
    await server.open();
    onTestFinished(() => server.close());
  }
  const authorization = 'Bearer admin-password';
  return { address: { host, port: members[0]?.adminPort ?? 0, authorization }, steps };
}

/** Its clock moves only in the command's pauses, which take no time. */
function commandShell() {
  let nowMs = 0;
  const clock: Clock = Object.assign(new SystemClock(), {
    monotonicMs: () => nowMs,
    delay: (ms: number) => {
      nowMs += ms;
      return Promise.resolve();
    },
  });
  const terminal = { hasColours: false, line: () => undefined, progress: () => undefined };
  return { clock, terminal, warmMs: 20_000 };
}

test("a switchover goes ahead at once if the primary's disk fills during the wait", async () => {
  const full: NodeChange = { space: { level: 'full', refusesWrites: true } };
  const { address, steps } = await clusterThatGets(full, {}, {});
  const shell = commandShell();

  await requestTransfer(address, null, shell);

  expect(steps).toEqual(['n1 hands over']);
  expect(shell.clock.monotonicMs()).toBeLessThan(1000);
});

test('a failover during the wait is not followed by a switchover', async () => {
  const raft = { term: term(4), leaderId: nodeId('n2') };
  const follower: NodeChange = { raft: { ...raft, role: 'follower' } };
  const primary: NodeChange = { raft: { ...raft, role: 'leader' }, mysql: { role: 'primary' } };
  const { address, steps } = await clusterThatGets(follower, primary, follower);

  expect(await requestTransfer(address, null, commandShell())).toMatchObject({
    outcome: 'refused',
    reason: 'n1 lost leadership while its successor was being warmed',
  });
  expect(steps).toEqual([]);
});

test.each<[string, NonNullable<NodeChange['mysql']>]>([
  ['n3 is not healthy: MySQL is down', { health: 'degraded', complaints: ['MySQL is down'] }],
  ['n3 knows no leader', { health: 'degraded', reason: 'follows the log' }],
  ['the MySQL of n3 is still starting', { health: 'starting', reason: 'follows the log' }],
  ['the MySQL of n3 is down: mysqld has exited', { health: 'down', reason: 'mysqld has exited' }],
])('a rolling restart stops if, after the wait, %s', async (expected, mysql) => {
  const { address, steps } = await clusterThatGets({}, {}, { mysql });
  const options = { address, isDryRun: false, isForced: false, timeoutMs: 60_000 };

  await expect(rollingRestart({ ...options, ...commandShell() })).rejects.toThrow(
    `n1 was not restarted: ${expected}`,
  );
  expect(steps).toEqual([]);
});
