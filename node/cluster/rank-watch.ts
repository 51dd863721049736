import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { takeOverMsMax } from '../../mysql-bridge/replication/flow/backlog-limits.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import type { TransferReport } from './local-member.ts';
import { slowDisks } from './status/disk-speed.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
  withoutRelays,
} from './status/node-status.ts';
import {
  bestFirst,
  type Candidate,
  candidatesOf,
  isOutOfService,
  type RankReason,
  whyBetter,
} from './status/rank.ts';
import { canTakeOver, serverHealthOf } from './status/server-health.ts';
import { chooseSuccessor } from './status/successor.ts';
import { urgentFaultOf } from './warm-up.ts';

/**
 * The pause after a failed transfer, because each attempt holds statements for seconds. It holds
 * only for the same cause, so a fault never waits because a planned move has failed.
 */
const retryMs = 60_000;
/** A move for priority waits until the target has been healthy, and this node has led, so long. */
const settleMs = 60_000;
/**
 * Another node's disk counts as slow for this long after it was last seen to be. Otherwise a disk
 * that is slow only under a primary's load would make leadership go round in circles.
 */
const slowMemoryMs = 300_000;
/** A primary whose data is in doubt stays this long, because a comparison may end the doubt. */
const doubtMs = 60_000;
const insistedCauses: readonly string[] = ['full-disk', 'hang', 'faulty-data'];

export interface RankWatchParts {
  readonly bridge: Pick<Bridge, 'letOthersGoFirst' | 'state'>;
  /** `isInsisted`: the primary cannot go on, so an unverified target is better than none. */
  readonly transfer: (
    target: string,
    why: RankReason,
    isInsisted: boolean,
  ) => Promise<TransferReport>;
  /** Waits for the target's cache. Never rejects. */
  readonly warmUp: (target: string) => Promise<void>;
  readonly pollNow: () => void;
  /** Whether a drain or a stop is in progress, which transfers leadership itself. */
  readonly isDraining: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A replica that would be a better leader than this node. */
interface Challenger extends Candidate {
  readonly why: RankReason;
}

/**
 * Moves leadership to the node with the best rank (`status/rank.ts`). A primary transfers it, and a
 * follower lets better followers campaign first.
 */
export class RankWatch {
  readonly #parts: RankWatchParts;
  readonly #healthySinceMs = new Map<string, number>();
  readonly #lastSlowMs = new Map<string, number>();
  #primarySinceMs: number | null = null;
  #doubtSinceMs: number | null = null;
  /** By cause: the fault of this node, or else the rule by which the target is better. */
  readonly #failedMs = new Map<string, number>();
  #isTransferring = false;
  /** The latest wait for warmth. `endedMs` is infinite while it lasts. */
  #warmUp: { readonly target: string; endedMs: number } | null = null;

  constructor(parts: RankWatchParts) {
    this.#parts = parts;
  }

  /** Call this with the result of each poll. */
  update(polled: ClusterStatus): void {
    const { askedNode: self, nodes } = withoutRelays(polled);
    const all = reachedOf({ nodes });
    const candidates = candidatesOf(all);
    const own = candidates.find(({ node }) => node === self);
    if (own === undefined) return;
    this.#remember(all, own);
    const challengers = this.#challengers(own, candidates, all);
    this.#parts.bridge.letOthersGoFirst(challengers.length > 0);
    if (this.#primarySinceMs === null || this.#isTransferring) return;
    const fault = urgentFaultOf(own);
    if (fault === null && this.#parts.isDraining()) return;
    const best = challengers.find(
      (challenger) =>
        challenger.isOk &&
        this.#msSince(this.#failedMs.get(fault ?? challenger.why) ?? -Infinity) >= retryMs &&
        this.#isDue(challenger, own, all) &&
        chooseSuccessor(nodes, { self, target: challenger.node, takeOverMsMax }).kind === 'ready',
    );
    if (best === undefined) return;
    const isWarmed = all.some(({ node, warmth }) => node === best.node && warmth !== undefined);
    const mayWait = fault === null && best.why === 'priority' && isWarmed;
    if (mayWait && !this.#hasWaitedFor(best.node)) void this.#awaitWarmth(best.node);
    else void this.#transfer(best, fault ?? best.why);
  }

  #hasWaitedFor(target: string): boolean {
    const sinceMs = this.#warmUp?.target === target ? this.#msSince(this.#warmUp.endedMs) : -1;
    return sinceMs >= 0 && sinceMs < settleMs;
  }

  /** The wait blocks nothing, and decides nothing: the poll after it finds out what is due then. */
  async #awaitWarmth(target: string): Promise<void> {
    if (this.#warmUp?.endedMs === Infinity) return;
    const { clock, pollNow, warmUp } = this.#parts;
    const wait = { target, endedMs: Infinity };
    this.#warmUp = wait;
    await warmUp(target);
    wait.endedMs = clock.monotonicMs();
    pollNow();
  }

  #remember(all: readonly NodeStatus[], own: Candidate): void {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#primarySinceMs =
      this.#parts.bridge.state.kind === 'primary' ? (this.#primarySinceMs ?? nowMs) : null;
    const leadsInDoubt = this.#primarySinceMs !== null && own.data !== 'trusted';
    this.#doubtSinceMs = leadsInDoubt ? (this.#doubtSinceMs ?? nowMs) : null;
    for (const { node } of slowDisks(all)) this.#lastSlowMs.set(node, nowMs);
    const before = new Map(this.#healthySinceMs);
    this.#healthySinceMs.clear();
    for (const status of all) {
      if (!serverHealthOf(status).isOk || isOutOfService(status)) continue;
      // A node may have restarted between two polls.
      const sinceMs = Math.max(before.get(status.node) ?? nowMs, nowMs - status.uptimeMs);
      this.#healthySinceMs.set(status.node, sinceMs);
    }
  }

  /** The best comes first. */
  #challengers(
    own: Candidate,
    candidates: readonly Candidate[],
    all: readonly NodeStatus[],
  ): readonly Challenger[] {
    // Otherwise disks that fill together would make leadership go round in circles.
    const filling = all
      .filter(({ space }) => space?.level === 'nearly-full')
      .map(({ node }) => node);
    // A disk that has not been measured yet is not known to be faster than this node's.
    const unproven = all
      .filter(({ diskSync }) => own.hasSlowDisk && diskSync === null)
      .map(({ node }) => node);
    const replicas = candidates
      .filter((one) => one !== own && canTakeOver(one, own.takeOverMs + takeOverMsMax))
      .map((one) => ({
        ...one,
        hasFullDisk: one.hasFullDisk || filling.includes(one.node),
        hasSlowDisk:
          unproven.includes(one.node) ||
          this.#msSince(this.#lastSlowMs.get(one.node) ?? -Infinity) < slowMemoryMs,
      }));
    return bestFirst(replicas).flatMap((one) => {
      const why = whyBetter(one, own);
      return why === null ? [] : [{ ...one, why }];
    });
  }

  /** A doubt can wait, and so can a higher priority, unless this node's priority is 0. */
  #isDue(challenger: Challenger, own: Candidate, all: readonly NodeStatus[]): boolean {
    const { node, why } = challenger;
    // The repair of a damaged primary first makes sure that the others do not share the fault.
    if (why === 'faulty-data') return false;
    if (why === 'data-in-doubt') return this.#isDueInDoubt(challenger, own, all);
    if (why !== 'priority' || own.priority === 0) return true;
    return [this.#healthySinceMs.get(node), this.#primarySinceMs].every(
      (sinceMs) => this.#msSince(sinceMs ?? Infinity) >= settleMs,
    );
  }

  /** If most servers differ from this one, it becomes a replica, which the majority can repair. */
  #isDueInDoubt({ priority }: Challenger, own: Candidate, all: readonly NodeStatus[]): boolean {
    // An operator has chosen this server's data, and the others are getting it.
    if (all.some(({ check }) => check?.keeps === own.node)) return false;
    const disputes = all.find(({ node }) => node === own.node)?.verification?.disputes ?? [];
    if (disputes.length > 0) return disputes.some(({ ruling }) => ruling === 'contested');
    return priority > 0 && this.#msSince(this.#doubtSinceMs ?? Infinity) >= doubtMs;
  }

  async #transfer({ node: target, why }: Challenger, cause: string): Promise<void> {
    const { clock, logger, transfer } = this.#parts;
    this.#isTransferring = true;
    const { outcome, reason } = await transfer(target, why, insistedCauses.includes(cause));
    this.#isTransferring = false;
    if (outcome !== 'handed-over') this.#failedMs.set(cause, clock.monotonicMs());
    const event = why === 'older-mysql' ? 'transfer-to-older-mysql' : 'transfer-to-better-node';
    logger.warn(event, { target, why, outcome, reason });
  }

  #msSince(monotonicMs: number): number {
    return this.#parts.clock.monotonicMs() - monotonicMs;
  }
}
