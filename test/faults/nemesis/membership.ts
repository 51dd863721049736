import { assert } from '../../../base/assert.ts';
import { readAddress } from '../../../base/host.ts';
import type { Nemesis, Observation, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import { servingLeader, statuses } from '../../../cli/scratch/serving-leader.ts';
import type { MemberRequest } from '../../../node/cluster/member-change.ts';
import { eventually } from '../../support/eventually.ts';
import { requestMemberChange } from '../../support/request-member-change.ts';
import type { FaultSite } from '../site.ts';
import { nodeOf, randomFollower } from './sql-faults.ts';

// Removes a node under load, and later adds it again with its old data (HAZARDS N9). If it is the
// leader, it transfers leadership.

/** A leader refuses to leave until a replica has caught up, which is slow on a busy machine. */
const leavesMs = 180_000;
/**
 * Another fault may have to end first, or the node has a server to recover before it has caught up.
 */
const returnsMs = 180_000;

export const membership: Nemesis<FaultSite> = {
  async strike(strike): Promise<StruckFault> {
    const { site, variant } = strike;
    const leader = await servingLeader(site);
    const node = variant === 'leader' ? nodeOf(site, leader.id) : randomFollower(strike, leader);
    const atMs = performance.now();
    const left = await changed(site, { kind: 'remove', node: node.id }, leavesMs);
    return {
      atMs,
      confirmed: left !== null,
      isMajorityWhole: true,
      detail: `${node.id}, ${variant} until then, ${left === null ? 'did NOT leave' : `left: ${left}`}`,
      end: () => comesBack(site, node.id),
    };
  },
};

async function comesBack(site: FaultSite, id: string): Promise<Observation> {
  const back = await changed(site, returnOf(site, id), returnsMs);
  const all = await allNodesBack(site);
  return {
    atMs: performance.now(),
    confirmed: back !== null && all.confirmed,
    detail: `${id} ${back === null ? 'is NOT back' : `is back: ${back}`}; ${all.detail}`,
  };
}

/** A node added by `replace` is in no other `node.yaml`, so the request must give its address. */
function returnOf(site: FaultSite, id: string): MemberRequest {
  const isFounder = Number(id.slice(1)) <= site.nodes.length;
  if (isFounder) return { kind: 'add', node: id };
  const address = readAddress(nodeOf(site, id).raftAddress);
  assert(typeof address?.host === 'string', 'the address of a node has a host');
  return { kind: 'add', node: id, address: { host: address.host, port: address.port } };
}

/**
 * Requests a change until the nodes confirm it, and returns what they report; null after the
 * deadline. After a refusal or an unknown outcome, it retries only while the leader's membership
 * lacks the change.
 */
async function changed(
  site: FaultSite,
  request: MemberRequest,
  forMs: number,
): Promise<string | null> {
  const done = eventually(
    async () => {
      const members = await membersOfLeader(site);
      if (members === null) return null;
      const kind = members.get(request.node);
      const isSo =
        request.kind === 'remove'
          ? kind === undefined
          : kind === 'voter' && (await isVoter(site, request.node));
      if (isSo) {
        return [...members].map(([id, itsKind]) => `${id} ${itsKind}`).join(', ');
      }
      const isToAsk = request.kind === 'remove' || kind === undefined;
      if (isToAsk) await ask(site, request);
      return null;
    },
    `${request.node}: ${request.kind}`,
    forMs,
  );
  return await done.catch(() => null);
}

/** Sends the request to a node that stays a member, which forwards it to the leader. */
async function ask(site: FaultSite, request: MemberRequest): Promise<void> {
  for (const { id, host, adminPort } of site.nodes) {
    if (id === request.node) continue;
    const address = { host, port: adminPort, password: site.adminPassword };
    const report = await requestMemberChange(address, request).catch(() => null);
    if (report?.outcome === 'changed') return;
  }
}

/**
 * The role of each member according to the leader of the newest term. Null while there is no
 * leader, or a change is in progress.
 */
async function membersOfLeader(site: FaultSite): Promise<ReadonlyMap<string, string> | null> {
  const answers = await statuses(site);
  const term = Math.max(...answers.map(({ raft }) => raft.term));
  const leader = answers.find(({ raft }) => raft.term === term && raft.role === 'leader');
  if (leader === undefined) return null;
  const { incoming, outgoing } = leader.raft.membership;
  if (outgoing.length > 0 || leader.raft.commitIndex < leader.raft.membershipIndex) return null;
  return new Map(incoming.map(({ id, kind }) => [id, kind]));
}

/** Whether the node is a voter according to its own log. */
async function isVoter(site: FaultSite, id: string): Promise<boolean> {
  const status = await site.status(id);
  return status?.raft.memberKind === 'voter' && !status.raft.isRemoved;
}
