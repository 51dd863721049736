import {
  compareDataStates,
  hasKnownFault,
} from '../../../mysql-bridge/consistency/repair/core/data-states.ts';
import { takeOverMsMax } from '../../../mysql-bridge/replication/flow/backlog-limits.ts';
import { slowDisks } from './disk-speed.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from './node-status.ts';
import { couldLead, readyInMs, type ServerHealth, serverHealthOf } from './server-health.ts';
import { versionOrder } from './version-order.ts';

// Which node should be the next primary, on every occasion. A rank only prefers: it never stops an
// election. docs/operating/leader-placement.md has the rules. Pure.

/** The priority of a node whose `node.yaml` names none. */
export const defaultPriority = 1;

/** A node, with all that makes it a better or a worse primary. */
export interface Candidate extends ServerHealth {
  readonly node: string;
  readonly mysqlVersion: string;
  readonly hasSlowDisk: boolean;
  readonly priority: number;
}

/** Why one node is a better primary than another. */
export type RankReason =
  | 'faulty-data'
  | 'older-mysql'
  | 'full-disk'
  | 'drained'
  | 'slow-disk'
  | 'data-in-doubt'
  | 'priority';

/** Negative if the left node is the better one. */
type Order = (left: Candidate, right: Candidate) => number;

const byData: Order = (left, right) => compareDataStates(left.data, right.data);
const byKnownFault: Order = (left, right) =>
  hasKnownFault(left.data) || hasKnownFault(right.data) ? byData(left, right) : 0;

/** The most important rule comes first. */
const rules: readonly (readonly [RankReason, Order])[] = [
  ['faulty-data', byKnownFault],
  ['older-mysql', (left, right) => versionOrder(left.mysqlVersion, right.mysqlVersion, 2)],
  ['full-disk', lastIf(({ hasFullDisk }) => hasFullDisk)],
  ['drained', lastIf(isOutOfService)],
  ['slow-disk', lastIf(({ hasSlowDisk }) => hasSlowDisk)],
  ['data-in-doubt', byData],
  ['priority', (left, right) => right.priority - left.priority],
];

/** It needs the status of all nodes, because a disk is slow only in comparison. */
export function candidatesOf(all: readonly NodeStatus[]): readonly Candidate[] {
  const slow = slowDisks(all);
  return all.map((status) => ({
    ...serverHealthOf(status),
    node: status.node,
    mysqlVersion: status.mysql.version,
    hasSlowDisk: slow.includes(status),
    priority: status.priority,
  }));
}

/**
 * Gives each candidate the number of better ones, so the best have rank 0. No candidate is left
 * out. One that would keep writes waiting much longer than another comes after that one, unless the
 * other's data has a known fault.
 */
export function rankCandidates(candidates: readonly Candidate[]): ReadonlyMap<string, number> {
  const sound = candidates.filter((one) => couldLead(one) && !hasKnownFault(one.data));
  // The present primary is not a successor, so replicas do not lag in comparison with it.
  const soonestMs = Math.min(...sound.filter(({ phase }) => phase !== 'primary').map(readyInMs));
  const orders = [
    lastIf((one) => !couldLead(one)),
    byKnownFault,
    lastIf((one) => readyInMs(one) > soonestMs + takeOverMsMax),
    ...rules.map(([, order]) => order),
  ];
  const isBetter = (left: Candidate, right: Candidate): boolean =>
    (orders.map((order) => order(left, right)).find((sign) => sign !== 0) ?? 0) < 0;
  return new Map(
    candidates.map((one) => [one.node, candidates.filter((other) => isBetter(other, one)).length]),
  );
}

/** The ranks of the members that have answered a poll. */
export function ranksIn(cluster: ClusterStatus): ReadonlyMap<string, number> {
  return rankCandidates(candidatesOf(reachedOf(cluster)));
}

/** Sorts by rank. Of equal candidates, the one with less backlog is first. */
export function bestFirst(candidates: readonly Candidate[]): readonly Candidate[] {
  const ranks = rankCandidates(candidates);
  const rankOf = ({ node }: Candidate): number => ranks.get(node) ?? 0;
  return candidates.toSorted(
    (left, right) => rankOf(left) - rankOf(right) || left.takeOverMs - right.takeOverMs,
  );
}

/** The rule by which `challenger` is a better primary than `holder`; null if it is not. */
export function whyBetter(challenger: Candidate, holder: Candidate): RankReason | null {
  const deciding = rules.find(([, order]) => order(challenger, holder) !== 0);
  return deciding !== undefined && deciding[1](challenger, holder) < 0 ? deciding[0] : null;
}

/**
 * Whether a switchover may go to `target`, although another node is better by this rule.
 * `isChosen`: nobody knows whose data is right, and an operator has chosen the target's.
 */
export function maySwitchOverAgainst(
  rule: RankReason,
  target: Candidate,
  isChosen = false,
): boolean {
  if (isChosen) return rule !== 'faulty-data' && rule !== 'older-mysql';
  return rule === 'priority' || (rule === 'data-in-doubt' && target.data === 'suspect');
}

/** Whether the node is drained or stopping, and so takes no new client sessions. */
export function isOutOfService({ drain }: Pick<NodeStatus, 'drain'>): boolean {
  return drain !== 'none';
}

function lastIf(isWorse: (candidate: Candidate) => boolean): Order {
  return (left, right) => Number(isWorse(left)) - Number(isWorse(right));
}
