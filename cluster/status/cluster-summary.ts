import { isServerReady } from '../../mysql-bridge/role/core/role-servers.ts';
import { type Membership, membershipOfVoters } from '../../raft/core/membership.ts';
import { nodeId } from '../../raft/core/types.ts';
import { checkProblems } from './check-problems.ts';
import type { ClusterStatus, MemberStatus, NodeStatus, UnreachableMember } from './node-status.ts';
import { optionProblems } from './option-problems.ts';
import { type Problem, problemOf } from './problems.ts';
import { secretProblems } from './secret-problems.ts';
import { placeOf } from './status-place.ts';

/** What the status of all nodes comes to. */
export interface ClusterSummary {
  readonly areWritesPossible: boolean;
  /**
   * Since when writes are possible, or not: wall clock of a node, ISO 8601. Null when no node that
   * answers knows.
   */
  readonly since: string | null;
  /** Why writes are not possible, in words; null when they are. */
  readonly reason: string | null;
  /** The node whose MySQL takes writes. */
  readonly primary: string | null;
  /** Every node that takes itself for the leader: more than one is a matter for a person. */
  readonly leaders: readonly string[];
  /** So many more nodes may fail, whichever they are, and writes stay possible. */
  readonly failuresSurvived: number;
  /** What the best replica has left to apply before it could take over; absent without one. */
  readonly takeOverSeconds?: number;
  readonly problems: readonly Problem[];
}

/** A state that ends by itself is a problem once it has lasted this long. */
const passingMsMax = 60_000;
/** `mysql.role` of a node that cannot run now: its process answers, and takes no part. */
export const waitingRole = 'waiting';
/** `mysql.role` of a member that has no server. */
export const witnessRole = 'witness';
/** A node that lacks more entries than this helps no majority soon. */
const entriesBehindMax = 10_000;

/** Judges what the nodes say about themselves and each other. Pure. */
export function summarize(cluster: ClusterStatus, nowMs: number): ClusterSummary {
  const view = new ClusterView(cluster);
  const { leader, leaders, primary } = view;
  const quorum = view.quorum((id) => view.isConnected(id));
  const areWritesPossible = primary !== null && quorum.spare >= 0;
  const takeOvers = view.reached
    .filter((one) => one !== leader && one.raft.memberKind === 'voter' && hasWorkingServer(one))
    .map(({ mysql }) => mysql.takeOverSeconds ?? 0);
  return {
    areWritesPossible,
    since: areWritesPossible ? primary.mysql.since : lostSince(view.reached),
    reason: areWritesPossible ? null : whyNot(view, leader),
    primary: primary?.node ?? null,
    leaders: leaders.map(({ node }) => node),
    failuresSurvived: areWritesPossible ? view.failuresSurvived : 0,
    ...(takeOvers.length > 0 && { takeOverSeconds: Math.min(...takeOvers) }),
    problems: [
      ...leaderProblems(leaders),
      ...view.reached.flatMap((status) => ownProblems(status, nowMs)),
      ...refusalProblems(view.reached),
      ...secretProblems(view.reached, view.unreachable),
      ...optionProblems(view.reached),
      ...checkProblems(view.reached),
      ...view.unreachable.map(unreachableProblem),
    ],
  };
}

/** Highest term first: whoever leads a lower one does not know yet that it is over. */
export function leadersOf(statuses: readonly NodeStatus[]): readonly NodeStatus[] {
  return statuses
    .filter(({ raft }) => raft.role === 'leader')
    .toSorted((left, right) => right.raft.term - left.raft.term);
}

/** Its MySQL could be the primary. An earlier version tells of no standstill. */
export function hasWorkingServer({ mysql: { role, standstill = null } }: NodeStatus): boolean {
  return isServerReady(role) && standstill === null;
}

/** Who is there, and what they are to each other. */
class ClusterView {
  readonly reached: readonly NodeStatus[];
  readonly unreachable: readonly UnreachableMember[];
  readonly leaders: readonly NodeStatus[];
  readonly #membership: Membership;

  constructor({ nodes }: ClusterStatus) {
    this.reached = nodes.flatMap((member) => (member.kind === 'reached' ? [member.status] : []));
    this.unreachable = nodes.filter(isUnreachable);
    this.leaders = leadersOf(this.reached);
    const newest = this.leaders[0] ?? newestOf(this.reached);
    const membership = newest?.raft.membership;
    // A node that waits to be added knows nobody: the settings do.
    this.#membership =
      membership === undefined || membership.incoming.length === 0
        ? membershipOfVoters(nodes.map(({ id }) => nodeId(id)))
        : membership;
  }

  get leader(): NodeStatus | null {
    return this.leaders[0] ?? null;
  }

  get primary(): NodeStatus | null {
    return this.leader?.proxy.isGateOpen === true ? this.leader : null;
  }

  /** By the leader, and so whether or not the admin port answers. */
  isConnected(id: string): boolean {
    const { leader } = this;
    if (leader === null) {
      return this.reached.some(({ node, mysql }) => node === id && mysql.role !== waitingRole);
    }
    return (
      leader.node === id || leader.raft.peers.some((peer) => peer.id === id && peer.isConnected)
    );
  }

  /**
   * Voters that count, beyond those that each decision needs; the smaller number while the members
   * are being changed.
   */
  quorum(isThere: (id: string) => boolean): Quorum {
    const { incoming, outgoing } = this.#membership;
    const parts = [incoming, outgoing].filter((members) => members.length > 0);
    const quorums = parts.map((members) => {
      const voters = members.filter(({ kind }) => kind !== 'learner');
      const there = voters.filter(({ id }) => isThere(id)).length;
      const needed = Math.floor(voters.length / 2) + 1;
      return { voters: voters.length, there, needed, spare: there - needed };
    });
    return quorums.sort((left, right) => left.spare - right.spare)[0] ?? nobody;
  }

  /** Both a majority and a server that can be primary must be left. */
  get failuresSurvived(): number {
    const votes = this.quorum((id) => this.#isHealthy(id)).spare;
    const servers = this.reached.filter(
      (one) => this.#isHealthy(one.node) && hasWorkingServer(one),
    );
    return Math.max(0, Math.min(votes, servers.length - 1));
  }

  #isHealthy(id: string): boolean {
    const peer = this.leader?.raft.peers.find((one) => one.id === id);
    const lacks = (this.leader?.raft.commitIndex ?? 0) - (peer?.matchIndex ?? 0);
    return (
      this.isConnected(id) &&
      this.reached.some(({ node }) => node === id) &&
      (peer === undefined || lacks <= entriesBehindMax)
    );
  }
}

interface Quorum {
  readonly voters: number;
  readonly there: number;
  readonly needed: number;
  readonly spare: number;
}

const nobody: Quorum = { voters: 0, there: 0, needed: 1, spare: -1 };

function isUnreachable(member: MemberStatus): member is UnreachableMember {
  return member.kind === 'unreachable';
}

function newestOf(statuses: readonly NodeStatus[]): NodeStatus | undefined {
  return statuses.toSorted(
    (left, right) => right.raft.membershipIndex - left.raft.membershipIndex,
  )[0];
}

/** The first who noticed is right: others may have been started since. */
function lostSince(statuses: readonly NodeStatus[]): string | null {
  const times = statuses.flatMap(({ writes }) =>
    writes === undefined || writes.arePossible ? [] : [writes.since],
  );
  return times.sort()[0] ?? null;
}

function whyNot(view: ClusterView, leader: NodeStatus | null): string {
  const { there, needed, voters } = view.quorum((id) => view.isConnected(id));
  if (there < needed) {
    return `${there} of ${voters} voting nodes ${there === 1 ? 'is' : 'are'} reachable, ${needed} are needed`;
  }
  if (leader === null) return 'no leader is elected';
  return `${leader.node} leads, and its MySQL is not ready: ${leader.mysql.role}, ${leader.mysql.reason}`;
}

function leaderProblems(leaders: readonly NodeStatus[]): Problem[] {
  const [first, second] = leaders;
  if (first === undefined || second === undefined) return [];
  const terms = leaders.map(({ node, raft }) => `${node} in term ${raft.term}`).join(', ');
  const text = `${leaders.length} nodes lead: ${terms}. This is normal for a moment after a failover. If it lasts, it is split brain: two clusters, each accepting writes that the other does not have`;
  const found = { code: 'two-leaders', nodes: leaders.map(({ node }) => node), text } as const;
  return [problemOf(found, placeOf(second))];
}

function ownProblems(status: NodeStatus, nowMs: number): Problem[] {
  const { node, mysql, problems, raft } = status;
  const nodes = [node];
  const place = placeOf(status);
  if (raft.isRemoved) {
    const text = 'it is not a member of the cluster: it was removed, or never added';
    return [problemOf({ code: 'removed', nodes, text }, place)];
  }
  // An earlier version has its complaints alone.
  const found =
    problems ?? mysql.complaints.map((said) => ({ code: 'other' as const, text: said }));
  if (found.length > 0) return found.map((own) => problemOf({ ...own, nodes }, place));
  const lastedMs = nowMs - Date.parse(mysql.since);
  if (mysql.health === 'ok' || raft.leaderId === null || lastedMs < passingMsMax) return [];
  const text = `its MySQL has been ${mysql.role} for ${Math.round(lastedMs / 1000)} s: ${mysql.reason}`;
  return [problemOf({ code: 'stands-still', nodes, text }, place)];
}

/**
 * One problem for each node that is refused and reason why. Nodes that disagree refuse each other:
 * told is who is refused by more, as that is where something is to be corrected.
 */
function refusalProblems(statuses: readonly NodeStatus[]): Problem[] {
  const countOf = (id: string): number =>
    statuses.find(({ node }) => node === id)?.refusals?.length ?? 0;
  return statuses.flatMap((status) => {
    const { node } = status;
    const refusals = (status.refusals ?? []).filter(
      ({ by, reason }) =>
        countOf(node) >= countOf(by) &&
        // That one cannot be asked either, and is told of.
        (!reason.startsWith('certificate') || statuses.some((other) => other.node === by)),
    );
    const reasons = new Set(refusals.map(({ reason }) => reason));
    return [...reasons].map((reason) => {
      const by = refusals.filter((one) => one.reason === reason).map((one) => one.by);
      return problemOf(
        {
          code: reason.startsWith('wire-version') ? 'other-version' : 'refused',
          nodes: [node],
          text: `${by.join(' and ')} refuse${by.length === 1 ? 's' : ''} it: ${reason}`,
        },
        placeOf(status),
      );
    });
  });
}

/**
 * What OpenSSL says of the certificate of a node that has another cluster secret, which comes with
 * or without that of its authority.
 */
const otherAuthority = /unable to verify the first certificate|self-signed certificate/;

function unreachableProblem(member: UnreachableMember): Problem {
  const { id, address, reason, lastSeen, lastWords } = member;
  const files = lastSeen?.files ?? null;
  if (otherAuthority.test(reason)) {
    const text = 'it has another cluster secret than the other nodes';
    const place = { pid: null, admin: address, files };
    return problemOf({ code: 'other-secret', nodes: [id], text }, place);
  }
  const place = reason.includes(address) ? '' : ` at ${address}`;
  const text =
    lastWords === undefined
      ? `it does not answer${place}: ${reason}`
      : `it exited with ${lastWords.code}: ${lastWords.message}`;
  const found = { code: 'unreachable', nodes: [id], text } as const;
  return problemOf(found, { pid: null, admin: address, files });
}
