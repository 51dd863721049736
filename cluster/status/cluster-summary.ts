import { isServerReady } from '../../mysql-bridge/role/core/role-servers.ts';
import { type Membership, membershipOfVoters } from '../../raft/core/membership.ts';
import { nodeId } from '../../raft/core/types.ts';
import { backupProblems } from './backup-status.ts';
import { checkProblems } from './check-problems.ts';
import type { ClusterStatus, MemberStatus, NodeStatus, UnreachableMember } from './node-status.ts';
import { optionProblems } from './option-problems.ts';
import { type Problem, problemOf } from './problems.ts';
import { secretProblems } from './secret-problems.ts';
import { placeOf } from './status-place.ts';

/** The state of the whole cluster, derived from the status of its nodes. */
export interface ClusterSummary {
  readonly areWritesPossible: boolean;
  /**
   * When `areWritesPossible` last changed, on a node's wall clock (ISO 8601). Null if no node that
   * answers knows.
   */
  readonly since: string | null;
  /** Why writes are not possible, in words; null when they are. */
  readonly reason: string | null;
  /** The node whose MySQL takes writes. */
  readonly primary: string | null;
  /** Every node that claims to lead. More than one needs an operator's attention. */
  readonly leaders: readonly string[];
  /** How many more nodes may fail, whichever they are, with writes still possible. */
  readonly failuresSurvived: number;
  /** What the best replica has left to apply before it could take over; absent without one. */
  readonly takeOverSeconds?: number;
  readonly problems: readonly Problem[];
}

/** A transient state counts as a problem once it has lasted this long. */
const passingMsMax = 60_000;
/** `mysql.role` of a node in degraded mode: its process answers, but it does not vote. */
export const waitingRole = 'waiting';
/** `mysql.role` of a member that has no server. */
export const witnessRole = 'witness';
/** A node that lacks more entries than this cannot contribute to a majority soon. */
const entriesBehindMax = 10_000;

/** Summarises what the nodes report about themselves and each other. Pure. */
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
      ...backupProblems(view.reached),
      ...view.unreachable.map(unreachableProblem),
    ],
  };
}

/** Highest term first. The leader of a lower term does not know yet that it was replaced. */
export function leadersOf(statuses: readonly NodeStatus[]): readonly NodeStatus[] {
  return statuses
    .filter(({ raft }) => raft.role === 'leader')
    .toSorted((left, right) => right.raft.term - left.raft.term);
}

/**
 * Whether the node's MySQL could be the primary. An earlier version does not report `standstill`.
 */
export function hasWorkingServer({ mysql: { role, standstill = null } }: NodeStatus): boolean {
  return isServerReady(role) && standstill === null;
}

/** Which members are reachable, and which roles they have. */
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
    // A node that waits to be added has no membership in its log, so its settings are used.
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

  /** Whether the leader is connected to this member, even if its admin port does not answer. */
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
   * Counts the available voters beyond a majority. During a membership change, the smaller of the
   * two counts applies.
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

/** The earliest report is used, because other nodes may have restarted since. */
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
  // An earlier version reports only `complaints`.
  const found =
    problems ?? mysql.complaints.map((said) => ({ code: 'other' as const, text: said }));
  if (found.length > 0) return found.map((own) => problemOf({ ...own, nodes }, place));
  const lastedMs = nowMs - Date.parse(mysql.since);
  if (mysql.health === 'ok' || raft.leaderId === null || lastedMs < passingMsMax) return [];
  const text = `its MySQL has been ${mysql.role} for ${Math.round(lastedMs / 1000)} s: ${mysql.reason}`;
  return [problemOf({ code: 'stands-still', nodes, text }, place)];
}

/**
 * One problem for each refused node and reason. Nodes that disagree refuse each other, so the node
 * that more peers refuse is reported: that is where the settings must be corrected.
 */
function refusalProblems(statuses: readonly NodeStatus[]): Problem[] {
  const countOf = (id: string): number =>
    statuses.find(({ node }) => node === id)?.refusals?.length ?? 0;
  return statuses.flatMap((status) => {
    const { node } = status;
    const refusals = (status.refusals ?? []).filter(
      ({ by, reason }) =>
        countOf(node) >= countOf(by) &&
        // A node with a wrong certificate cannot be queried either, and is reported as unreachable.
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
 * OpenSSL's errors for the certificate of a node with another cluster secret, sent with or without
 * the certificate of its authority.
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
