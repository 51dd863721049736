import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { ClusterLink, NodeRequest, PeerReply } from '../../../node/cluster/cluster-link.ts';
import type { LocalMember, TransferReport } from '../../../node/cluster/local-member.ts';
import { Operations } from '../../../node/cluster/operations.ts';
import { type ClusterOptions, Peers } from '../../../node/cluster/peers.ts';
import { summarize } from '../../../node/cluster/status/cluster-summary.ts';
import { type NodeStatus, reachedOf } from '../../../node/cluster/status/node-status.ts';
import { term } from '../../../raft/core/types.ts';
import { clusterWith, type NodeChange } from '../../support/cluster-status.ts';
import { FakeClock } from '../../support/fake-clock.ts';

// The control planes of three nodes, joined in memory. Raft and MySQL are left out: each node
// reports a given status.

class Planes {
  readonly clock = new FakeClock();
  readonly statuses: Map<string, NodeStatus>;
  /** Each as `FROM TO`. */
  readonly cutLinks = new Set<string>();
  /** What the nodes were asked to do, in order. */
  readonly steps: string[] = [];
  transferOutcome: TransferReport['outcome'] = 'handed-over';

  constructor(...nodes: readonly NodeChange[]) {
    // Without sessions, a switchover has no moves to wait for.
    const statuses = reachedOf(clusterWith(...nodes)).map((one) => ({
      ...one,
      proxy: { ...one.proxy, readWriteSessions: 0, readOnlySessions: 0 },
    }));
    this.statuses = new Map(statuses.map((one) => [one.node, one]));
  }

  peers(self: string): Peers {
    return new Peers(this.#options(self));
  }

  operations(self: string): Operations {
    return new Operations(this.#options(self), this.peers(self));
  }

  #options(self: string): ClusterOptions {
    const members = [...this.statuses.keys()].map((id) => ({ id, host: id, adminPort: 7105 }));
    const send = async (
      { id }: { id: string },
      request: NodeRequest,
    ): Promise<PeerReply<unknown>> =>
      this.cutLinks.has(`${self} ${id}`)
        ? { kind: 'unanswered', reason: 'no answer in time' }
        : { kind: 'answered', answer: await this.#serve(id, request) };
    const link = { send } as unknown as ClusterLink;
    const { clock } = this;
    const local = this.#local(self) as LocalMember;
    return { self, members, hasLeft: () => false, local, link, clock, logger: silentLogger };
  }

  #serve(id: string, request: NodeRequest): unknown {
    if (request.kind === 'relay-status') return this.peers(id).relayStatus(request.node);
    if (request.kind === 'change-members')
      return this.operations(id).changeMembers(request.change, { isForwarded: true });
    if (request.kind === 'warm') return { warmth: this.statuses.get(id)?.warmth };
    return this.statuses.get(id);
  }

  #local(self: string): Partial<LocalMember> {
    return {
      status: () => this.statuses.get(self) as NodeStatus,
      changeMembers: ({ kind, node }) => {
        this.steps.push(`${self}: ${kind} ${node}`);
        return Promise.resolve({ outcome: 'changed', reason: '' });
      },
      transfer: () => {
        const outcome = this.transferOutcome;
        this.steps.push(`${self}: transfer`);
        if (outcome === 'handed-over') this.#elect('n2');
        return Promise.resolve({ outcome, reason: 'why', from: self, to: 'n2', durationMs: 1 });
      },
    };
  }

  #elect(id: string): void {
    const { raft, proxy, ...rest } = this.statuses.get(id) as NodeStatus;
    this.statuses.set(id, {
      ...rest,
      raft: { ...raft, role: 'leader', term: term(raft.term + 1) },
      proxy: { ...proxy, isGateOpen: true },
    });
  }
}

test('a follower that is cut off from the leader learns through a third node that writes go on', async () => {
  const planes = new Planes({ cutFrom: ['n2'] }, { cutFrom: ['n1'], raft: { leaderId: null } }, {});
  planes.cutLinks.add('n2 n1');

  const cluster = await planes.peers('n2').status({ mayRelay: true });

  expect(cluster.nodes[0]).toMatchObject({ kind: 'reached', relay: { by: 'n3' } });
  expect(summarize(cluster, 0)).toMatchObject({
    primary: 'n1',
    failuresSurvived: 0,
    problems: [{ code: 'link-cut', nodes: ['n1', 'n2'] }],
  });
  expect((await planes.peers('n2').status()).nodes[0]?.kind).toBe('unreachable');
});

test('a clock is compared with the clock of the node that was asked', async () => {
  const nowMs = new FakeClock().wallMs();
  const planes = new Planes({ clockMs: nowMs }, { clockMs: nowMs + 9000 }, { clockMs: nowMs - 7 });

  const { nodes } = await planes.peers('n1').status();

  expect(nodes).toMatchObject([0, 9000, -7].map((clockAheadMs) => ({ clockAheadMs })));
});

test.each([
  ['handed-over', 'changed', ['n1: transfer', 'n2: remove n1']],
  ['aborted', 'refused', ['n1: transfer']],
] as const)(
  'after a switchover that was %s, the removal of the leader ends as %s',
  async (transfer, outcome, steps) => {
    const planes = new Planes({}, {}, {});
    planes.transferOutcome = transfer;

    const removal = { kind: 'remove', node: 'n1' } as const;
    const report = await planes.operations('n3').changeMembers(removal, { isForwarded: false });

    expect([report.outcome, planes.steps]).toEqual([outcome, steps]);
  },
);

test('a switchover that is called off during the wait for warmth moves nothing', async () => {
  const planes = new Planes(
    {},
    { warmth: { percent: 10, measuredPercent: 100, isWarm: false, heldBackBy: null } },
    {},
  );

  const request = { isForwarded: true, isWanted: () => false };
  const report = await planes.operations('n1').transfer(null, request);

  expect([report.reason, planes.steps]).toEqual([
    'it was called off while n2 was being warmed',
    [],
  ]);
});

test('a switchover says so if the leader has lost leadership during the wait for warmth', async () => {
  const planes = new Planes(
    {},
    { warmth: { percent: 10, measuredPercent: 100, isWarm: false, heldBackBy: null } },
    {},
  );
  const isWanted = (): boolean => {
    const status = planes.statuses.get('n1') as NodeStatus;
    planes.statuses.set('n1', { ...status, raft: { ...status.raft, role: 'follower' } });
    return false;
  };

  const report = await planes.operations('n1').transfer(null, { isForwarded: true, isWanted });

  expect([report.reason, planes.steps]).toEqual(['n1 lost leadership while it waited', []]);
});

test('a removal that was assessed for other members is refused', async () => {
  const planes = new Planes({}, {}, {});

  const removal = { kind: 'remove', node: 'n2', ifMembershipIndex: 4 } as const;
  const report = await planes.operations('n3').changeMembers(removal, { isForwarded: false });

  expect(report).toMatchObject({ outcome: 'refused', isOutdated: true });
  expect(planes.steps).toEqual([]);
});

test('a member that is older than 0.7.0 counts as unreachable, and is named', async () => {
  const planes = new Planes({}, {}, { version: '0.6.0' });

  const { nodes } = await planes.peers('n1').status({ mayRelay: true });

  expect(nodes.map(({ kind }) => kind)).toEqual(['reached', 'reached', 'unreachable']);
  expect(nodes[2]).toMatchObject({
    reason: 'n3 runs binraft 0.6.0, which is older than 0.7.0; upgrade it',
  });
});

test('an upgrade is finished when all members answer with one version', async () => {
  const mixed = new Planes({ version: '0.8.0' }, { version: '0.8.0' }, { version: '0.7.0' });
  const upgraded = new Planes({}, {}, {});
  const finish = (planes: Planes) => planes.operations('n1').finishUpgrade();

  expect(await finish(mixed)).toEqual({
    outcome: 'refused',
    reason: 'n3 runs version 0.7.0, and n1 runs 0.8.0',
  });
  expect(await finish(upgraded)).toEqual({ outcome: 'finished', reason: 'n1, n2, n3' });
  upgraded.cutLinks.add('n1 n2');
  expect(await finish(upgraded)).toEqual({
    outcome: 'refused',
    reason: 'n2 is unreachable (no answer in time)',
  });
});
