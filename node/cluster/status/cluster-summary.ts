import { ageOf } from '../../../base/wall-time.ts';
import { withDeclaredProblems } from '../declared/declared-problems.ts';
import { lastCopyProblem } from '../last-copy-problem.ts';
import { backupProblems } from './backup-status.ts';
import { checkProblems } from './check-problems.ts';
import { clockProblems } from './clock-problems.ts';
import { ClusterView, hasWorkingServer } from './cluster-view.ts';
import { commandContextOf } from './command-context.ts';
import { slowDiskProblems } from './disk-speed.ts';
import { dnsProblems } from './dns-problems.ts';
import { flowNotice } from './flow-notice.ts';
import { linkProblems } from './link-problems.ts';
import { isMajorityApart, membersApart } from './members-apart.ts';
import { moveText } from './move-status.ts';
import type { ClusterStatus, NodeStatus, ZoneStatus } from './node-status.ts';
import { crashNotice, type NodeNotice, pendingStopNotice, unverifiedNotice } from './notices.ts';
import { optionProblems } from './option-problems.ts';
import { otherHistoryProblem } from './other-history.ts';
import { type Problem, problemOf, withRemedyForRefusal, worstFirst } from './problems.ts';
import { raftNotices } from './raft-notices.ts';
import { secretProblems } from './secret-problems.ts';
import { activityNotice, isServerBusy } from './server-progress.ts';
import { unreachableProblem } from './unreachable-problem.ts';
import { criticalZones, evenVotersProblem, majorityProblem } from './voter-problems.ts';

export { hasWorkingServer, leadersOf, waitingRole } from './cluster-view.ts';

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
  /**
   * The zones whose loss would stop writes; empty if the cluster survives the loss of any one zone.
   * Absent while no writes are possible, or if the nodes name no zones.
   */
  readonly criticalZones?: readonly string[];
  /** What each zone lacks. Absent without a leader, or if the nodes name no zones. */
  readonly zones?: readonly ZoneStatus[];
  /** The worst first. */
  readonly problems: readonly Problem[];
  /** Absent if there are none. */
  readonly notices?: readonly NodeNotice[];
}

/** A transient state counts as a problem once it has lasted this long. */
const passingMsMax = 60_000;
/** `mysql.role` of a member that has no server. */
export const witnessRole = 'witness';

/** Summarises what the nodes report about themselves and each other. Pure. */
export function summarize(cluster: ClusterStatus, nowMs: number): ClusterSummary {
  const view = new ClusterView(cluster);
  const { leader, leaders, primary } = view;
  const quorum = view.quorum((id) => view.isConnected(id));
  const areWritesPossible = primary !== null && quorum.spare >= 0 && !primary.mysql.writeObstacle;
  const takeOvers = view.reached
    .filter((one) => one !== leader && one.raft.memberKind === 'voter' && hasWorkingServer(one))
    .map(({ mysql }) => mysql.takeOverSeconds ?? 0);
  const zones = leader?.zones ?? [];
  const critical = areWritesPossible ? criticalZones(view) : null;
  const notices = view.reached.flatMap((status) => [
    ...crashNotice(status, nowMs),
    ...activityNotice(status),
    ...pendingStopNotice(status),
    ...unverifiedNotice(status),
    ...flowNotice(status),
    ...raftNotices(status),
    ...(status.move ? [{ node: status.node, text: moveText(status.move) }] : []),
  ]);
  return {
    areWritesPossible,
    since: areWritesPossible ? primary.mysql.since : lostSince(view.reached),
    reason: areWritesPossible ? null : whyNot(view, leader),
    primary: primary?.node ?? null,
    leaders: leaders.map(({ node }) => node),
    failuresSurvived: areWritesPossible ? view.failuresSurvived : 0,
    ...(takeOvers.length > 0 && { takeOverSeconds: Math.min(...takeOvers) }),
    ...(critical !== null && { criticalZones: critical }),
    ...(zones.length > 0 && { zones }),
    problems: withDeclaredProblems(view, [
      ...leaderProblems(leaders),
      ...view.reached.flatMap((status) => ownProblems(status, nowMs)),
      ...refusalProblems(view.reached),
      ...linkProblems(cluster),
      ...dnsProblems(view.reached),
      ...slowDiskProblems(view.reached),
      ...clockProblems(cluster),
      ...secretProblems(view),
      ...optionProblems(view.reached),
      ...checkProblems(view.reached),
      ...backupProblems(view.reached),
      ...otherHistoryProblem(view),
      ...view.unreachable
        .filter((member) => !membersApart(view).includes(member))
        .map((member) => unreachableProblem(member, view.reached)),
      ...(isMajorityApart(view) ? [] : majorityProblem(view)),
      ...lastCopyProblem(view),
      ...view.reached.flatMap(drainProblem),
      ...evenVotersProblem(view),
    ]).toSorted(worstFirst),
    ...(notices.length > 0 && { notices }),
  };
}

/** The earliest report is used, because other nodes may have restarted since. */
function lostSince(statuses: readonly NodeStatus[]): string | null {
  const times = statuses.flatMap(({ writes }) =>
    writes === undefined || writes.arePossible ? [] : [writes.since],
  );
  return times.sort()[0] ?? null;
}

function whyNot(view: ClusterView, leader: NodeStatus | null): string {
  const follower = view.followerOfSilentLeader;
  if (follower !== null) {
    return `${follower.node} follows the leader ${follower.raft.leaderId}, which does not answer here and may still accept writes`;
  }
  if (isMajorityApart(view)) {
    const others = membersApart(view).map(({ id }) => id);
    return `${others.join(' and ')} are the majority, and may still accept writes, but cannot be asked from here`;
  }
  const { there, needed, voters } = view.quorum((id) => view.isConnected(id));
  if (there < needed) {
    return `${there} of ${voters} voting nodes ${there === 1 ? 'is' : 'are'} reachable, ${needed} are needed`;
  }
  if (leader === null) return 'no leader is elected';
  const { writeObstacle } = leader.mysql;
  if (writeObstacle) return `${leader.node} is the primary, but cannot commit: ${writeObstacle}`;
  return `${leader.node} leads, and its MySQL is not ready: ${leader.mysql.role}, ${leader.mysql.reason}`;
}

function leaderProblems(leaders: readonly NodeStatus[]): Problem[] {
  const [first, second] = leaders;
  if (first === undefined || second === undefined) return [];
  const terms = leaders.map(({ node, raft }) => `${node} in term ${raft.term}`).join(', ');
  const text = `${leaders.length} nodes lead: ${terms}. This is normal for a moment after a failover. If it lasts, it is split brain: two clusters, each accepting writes that the other does not have`;
  const found = { code: 'two-leaders', nodes: leaders.map(({ node }) => node), text } as const;
  return [problemOf(found, commandContextOf(second))];
}

function ownProblems(status: NodeStatus, nowMs: number): Problem[] {
  const { node, mysql, problems, raft } = status;
  const nodes = [node];
  const context = commandContextOf(status);
  if (raft.isRemoved) {
    const text = 'it is not a member of the cluster: it was removed, or never added';
    return [problemOf({ code: 'removed', nodes, text }, context)];
  }
  if (problems.length > 0) {
    return problems.map((own) => {
      const problem = problemOf({ ...own, nodes }, context);
      return needsDecision(problem, status) ? withRemedyForRefusal(problem, context) : problem;
    });
  }
  const lastedMs = ageOf(mysql.since, status.clockMs ?? nowMs);
  if (mysql.health === 'ok' || raft.leaderId === null || (lastedMs ?? Infinity) < passingMsMax)
    return [];
  if (isServerBusy(status) && activityNotice(status).length > 0) return [];
  const lasted = lastedMs === null ? 'an unknown time' : `${Math.round(lastedMs / 1000)} s`;
  const text = `its MySQL has been ${mysql.role} for ${lasted}: ${mysql.reason}`;
  return [problemOf({ code: 'stands-still', nodes, text }, context)];
}

/** A leader that is stuck has no primary that a reseed could come from. */
function needsDecision({ code, text }: Problem, { mysql, raft }: NodeStatus): boolean {
  const { standstill, repair } = mysql;
  if (standstill?.kind !== 'data' && standstill?.kind !== 'server') return false;
  const isAboutIt =
    code === 'stands-still' || (code === 'seeding' && mysql.complaints.includes(text));
  return isAboutIt && (repair?.state === 'given-up' || raft.role === 'leader');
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
        // A node that fails the TLS handshake cannot be queried, and is reported as unreachable.
        (!/^(?:certificate|no-tls)/.test(reason) || statuses.some((other) => other.node === by)),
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
        commandContextOf(status),
      );
    });
  });
}

function drainProblem(status: NodeStatus): Problem[] {
  if (status.drain !== 'drained' || status.raft.isRemoved) return [];
  const text = 'it is drained: it takes no client sessions, and leads only if no other node can';
  return [problemOf({ code: 'drained', nodes: [status.node], text }, commandContextOf(status))];
}
