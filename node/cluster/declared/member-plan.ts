import { allMembers, isJoint, isVoting, type Member } from '../../../raft/core/membership.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import { versionFault } from '../member-change.ts';
import { type ClusterView, hasWorkingServer } from '../status/cluster-view.ts';
import type { NodeStatus } from '../status/node-status.ts';

// The next step that brings the members closer to the declared list. Pure.

export interface MemberStep {
  /**
   * `suspend` makes learners of stopping voters, and `resume` lets them become voters again.
   * `hand-over` names the successor of a leader that is no longer declared.
   */
  readonly kind: 'add' | 'remove' | 'suspend' | 'resume' | 'hand-over';
  readonly nodes: readonly string[];
}

export type MemberPlan =
  | MemberStep
  | { readonly kind: 'none' }
  | { readonly kind: 'wait'; readonly nodes: readonly string[]; readonly reason: string };

/** Fewer voters survive no failure, so only the declared list can ask for fewer. */
const votersMin = 3;

/** `stopped` are the members that were stopping when they last answered. */
export function planMembers(view: ClusterView, stopped: readonly string[] = []): MemberPlan {
  const { leader, membership } = view;
  if (leader?.declared === undefined || isChanging(leader.raft)) return { kind: 'none' };
  const stopping = votersToSuspend(view, stopped, (id) => isHealthy(view, id));
  if (stopping.length > 0) return { kind: 'suspend', nodes: stopping };

  const list = majorityList(view);
  const returned = membership.incoming.filter(
    (member) =>
      isSuspended(member) && isRunning(view, member.id) && list?.includes(member.id) !== false,
  );
  if (returned.length > 0) return { kind: 'resume', nodes: idsOf(returned) };

  if (list === null)
    return wait([leader.node], 'no majority of the voting nodes declares the same members');
  const dissenters = list.filter((id) => isRunning(view, id) && !declares(view.statusOf(id), list));
  if (dissenters.length > 0)
    return wait(
      dissenters,
      `node.yaml does not declare ${list.join(', ')}, as it does on the majority`,
    );

  const successor = votersOf(view).find((id) => list.includes(id) && isHealthy(view, id));
  if (!list.includes(leader.node) && successor !== undefined && isRunning(view, leader.node))
    return { kind: 'hand-over', nodes: [successor] };
  const members = idsOf(membership.incoming);
  const plans = [
    ...list.filter((id) => !members.includes(id)).map((id) => planAddition(view, leader, id)),
    ...members.filter((id) => !list.includes(id)).map((id) => planRemoval(view, list, id)),
  ];
  return plans.find(({ kind }) => kind !== 'wait') ?? plans[0] ?? { kind: 'none' };
}

/**
 * Whether a stopping node should keep running. Its vote may be needed to commit its own suspension,
 * or that of another node that stops at the same time.
 */
export function isSuspensionPending(view: ClusterView, stopped: readonly string[] = []): boolean {
  const stays = (id: string): boolean => isRunning(view, id);
  if (view.leader !== null && isChanging(view.leader.raft))
    return isMajority(votersOf(view), stays);
  return votersToSuspend(view, stopped, stays).length > 0;
}

/** Whether this stopping node keeps its vote for now, and would lose it if another one stopped. */
export function mayBeSuspendedLater(view: ClusterView, id: string): boolean {
  const voters = votersOf(view);
  const stays = (voter: string): boolean => isRunning(view, voter);
  return voters.length > votersMin && voters.includes(id) && isMajority(voters, stays);
}

export function isStoppingOrStopped(
  view: ClusterView,
  stopped: readonly string[],
  id: string,
): boolean {
  const status = view.statusOf(id);
  return status === undefined ? stopped.includes(id) : status.drain === 'stopping';
}

export function declares(status: NodeStatus | undefined, list: readonly string[]): boolean {
  return status?.declared?.members.join() === list.join();
}

/** The voters that stay must be a majority afterwards. Otherwise the whole cluster is stopping. */
function votersToSuspend(
  view: ClusterView,
  stopped: readonly string[],
  stays: (id: string) => boolean,
): readonly string[] {
  // A leader whose members are not declared would not give the vote back.
  if (view.reached.some(({ declared }) => declared === undefined)) return [];
  const voters = votersOf(view);
  const isStopping = (id: string): boolean => isStoppingOrStopped(view, stopped, id);
  // The newest members come first, because a scale-down removes those.
  const spare = voters
    .filter((id) => isStopping(id) && id !== view.leader?.node)
    .toReversed()
    .slice(0, Math.max(0, voters.length - votersMin));
  // Four voters need as many votes as five, and the fifth could not help when it returns.
  const stopping = (voters.length - spare.length) % 2 === 0 ? spare.slice(0, -1) : spare;
  const remaining = voters.filter((id) => !stopping.includes(id));
  // Raft could promote such a learner just before it exits.
  const joining = view.membership.incoming.filter(
    ({ id, promotion }) => promotion !== null && isStopping(id) && voters.length >= votersMin,
  );
  return isMajority(remaining, stays) ? [...stopping, ...idsOf(joining)] : [];
}

/** The list that a majority of the voters declares. The leader's own file counts like any other. */
function majorityList(view: ClusterView): readonly string[] | null {
  const lists = view.reached.map(({ declared }) => declared?.members ?? []);
  const hasMajority = (list: readonly string[]): boolean =>
    isMajority(votersOf(view), (id) => declares(view.statusOf(id), list));
  return lists.find((list) => list.length > 0 && hasMajority(list)) ?? null;
}

function planAddition(view: ClusterView, leader: NodeStatus, id: string): MemberPlan {
  const status = view.statusOf(id);
  if (status === undefined || !isRunning(view, id))
    return wait([id], 'it is declared, and will be added when it runs');
  const fault = versionFault(status, leader, view.reached) ?? originFault(status.raft, leader.raft);
  return fault === null ? { kind: 'add', nodes: [id] } : wait([id], fault);
}

/**
 * Raft cannot tell apart the logs of two clusters that were bootstrapped under one id, and would
 * mix them. A disk that both logs name proves that they belong to the same cluster.
 */
function originFault(returning: RaftStatus, leader: RaftStatus): string | null {
  const disks = allMembers(leader.membership).flatMap(({ disk }) => disk ?? []);
  const isRelated = allMembers(returning.membership).some(
    ({ disk }) => disk && disks.includes(disk),
  );
  return returning.lastIndex === 0 || isRelated
    ? null
    : 'its data may belong to an earlier cluster with the same clusterId: it will be added once its data directory is emptied';
}

/** A member that still helps the cluster stays until the declared members can do without it. */
function planRemoval(view: ClusterView, list: readonly string[], id: string): MemberPlan {
  const remaining = votersOf(view).filter((voter) => voter !== id);
  const isReady = (one: string): boolean => remaining.includes(one) && isHealthy(view, one);
  const unready = list.filter((one) => !isReady(one));
  const isUseless =
    !isRunning(view, id) &&
    remaining.length >= Math.min(votersMin, list.length) &&
    isMajority(remaining, isReady);
  if (id === view.leader?.node) return wait([id], 'it is no longer declared, but it still leads');
  return unready.length === 0 || isUseless
    ? { kind: 'remove', nodes: [id] }
    : wait(
        [id],
        `it is no longer declared, and stays until these are healthy voters: ${unready.join(', ')}`,
      );
}

function wait(nodes: readonly string[], reason: string): MemberPlan {
  return { kind: 'wait', nodes, reason };
}

function isChanging({ membership, membershipIndex, commitIndex }: RaftStatus): boolean {
  return isJoint(membership) || membershipIndex > commitIndex;
}

function isSuspended({ kind, promotion }: Member): boolean {
  return kind === 'learner' && promotion === null;
}

function isRunning(view: ClusterView, id: string): boolean {
  const status = view.statusOf(id);
  return status !== undefined && status.drain !== 'stopping';
}

function isHealthy(view: ClusterView, id: string): boolean {
  const status = view.statusOf(id);
  if (status === undefined || status.raft.waitsFor !== null) return false;
  return isRunning(view, id) && view.isConnected(id) && hasWorkingServer(status);
}

function isMajority(voters: readonly string[], counts: (id: string) => boolean): boolean {
  return 2 * voters.filter(counts).length > voters.length;
}

function votersOf({ membership }: ClusterView): readonly string[] {
  return idsOf(membership.incoming.filter(isVoting));
}

function idsOf(members: readonly Member[]): readonly string[] {
  return members.map(({ id }) => id);
}
