import { scaledDeadline } from '../../../base/deadline.ts';
import { isDisputing } from '../../../mysql-bridge/consistency/repair/core/verdict.ts';
import { takeOverMsMax } from '../../../mysql-bridge/replication/flow/backlog-limits.ts';
import { isServerUp } from '../../../mysql-bridge/replication/role/core/role-servers.ts';
import type { NodeStatus } from './node-status.ts';
import {
  bestFirst,
  type Candidate,
  candidatesOf,
  maySwitchOverAgainst,
  type RankReason,
  whyBetter,
} from './rank.ts';
import { couldLead, readyInMs } from './server-health.ts';

// Whether a new leader promotes its own server, or passes leadership to a better node. Pure.

/** The longest time for which writes wait because another node would be a better primary. */
export const promotionWaitMsMax: number = scaledDeadline(10_000);

export interface NewLeader {
  readonly self: string;
  /** The former leader has passed leadership to it, so an operator may have named it. */
  readonly isByTransfer: boolean;
  /** Null unless it has waited or handed over since the cluster last had a primary. */
  readonly waitedMs: number | null;
  /** The nodes to which it has offered leadership in that time. */
  readonly offered: readonly string[];
}

export type PromotionStep =
  | { readonly kind: 'promote' }
  | { readonly kind: 'hand-over' | 'wait'; readonly target: string; readonly why: RankReason };

/** `all` is the status of the nodes that answer, the new leader included. */
export function planPromotion(all: readonly NodeStatus[], leader: NewLeader): PromotionStep {
  const candidates = candidatesOf(all);
  const own = candidates.find(({ node }) => node === leader.self);
  const leftMs = promotionWaitMsMax - (leader.waitedMs ?? 0);
  if (own === undefined || leftMs <= 0) return { kind: 'promote' };
  const isChosen = isChosenByOperator(all, leader);
  const steps = bestFirst(candidates.filter(couldLead)).flatMap((other) => {
    const why = whyYield(own, other, leader);
    if (why === null || (isChosen && maySwitchOverAgainst(why, own, isChosen))) return [];
    const kind = stepTowards(other, own, {
      why,
      leftMs,
      wasOffered: leader.offered.includes(other.node),
    });
    return kind === null ? [] : [{ kind, target: other.node, why }];
  });
  const offers = steps.filter(({ kind }) => kind === 'hand-over');
  const untried = offers.find(({ target }) => !leader.offered.includes(target));
  return untried ?? offers[0] ?? steps[0] ?? { kind: 'promote' };
}

/** What the leader does about one better node; null if it does without that node. */
function stepTowards(
  better: Candidate,
  own: Candidate,
  facts: { readonly why: RankReason; readonly leftMs: number; readonly wasOffered: boolean },
): 'hand-over' | 'wait' | null {
  const { why, leftMs, wasOffered } = facts;
  const isReady = better.isElectable && !better.isUnwell && readyInMs(better) <= takeOverMsMax;
  if (!isIrreversible(why, own, better)) return isReady && !wasOffered ? 'hand-over' : null;
  // Data with a known fault is worse than any backlog.
  if (isReady || why === 'faulty-data') return 'hand-over';
  return better.phase === 'starting' || better.takeOverMs <= leftMs ? 'wait' : null;
}

/**
 * Whether the leader must ask the others before it can plan, going by what it last saw of them.
 * Among equal nodes it need not, so their failover waits for no poll.
 */
export function mayBeOutranked(
  lastSeen: readonly NodeStatus[],
  voters: readonly { readonly id: string; readonly isResponding: boolean }[],
  leader: NewLeader,
): boolean {
  const candidates = candidatesOf(lastSeen);
  const own = candidates.find(({ node }) => node === leader.self);
  return voters.some(({ id, isResponding }) => {
    const seen = candidates.find(({ node }) => node === id);
    if (own?.data !== 'trusted' || own.drain !== 'none') return true;
    if (seen === undefined || seen.mysqlVersion === '') return isResponding;
    // The other node may have been repaired since.
    const why = whyYield(own, { ...seen, data: 'trusted' }, leader);
    return why !== null && (isResponding || isIrreversible(why, own, seen));
  });
}

function whyYield(own: Candidate, other: Candidate, leader: NewLeader): RankReason | null {
  const why = whyBetter(other, own);
  return why !== null && leader.isByTransfer && maySwitchOverAgainst(why, own) ? null : why;
}

/** No switchover undoes what clients have built on wrong rows, or written on a newer MySQL. */
function isIrreversible(why: RankReason, own: Candidate, better: Candidate): boolean {
  const isAloneInDoubt = own.data === 'in-doubt' && better.data !== 'in-doubt';
  return why === 'faulty-data' || why === 'older-mysql' || isAloneInDoubt;
}

/** `binraft repair --keep` begins with a switchover, which leaves the former primary running. */
function isChosenByOperator(all: readonly NodeStatus[], leader: NewLeader): boolean {
  if (!leader.isByTransfer || leader.waitedMs !== null) return false;
  return all.some(
    ({ mysql, verification }) =>
      isServerUp(mysql.role) && isDisputing(verification?.disputes ?? [], leader.self),
  );
}
