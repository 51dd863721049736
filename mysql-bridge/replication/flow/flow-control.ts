import { after, type Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { IntakeFlow } from '../intake/binlog-intake.ts';
import type { Backlog } from './backlog.ts';
import { CommitPacer, type WaitingCommit } from './core/commit-pacer.ts';
import { type CommitThrottle, FlowPolicy, type FollowedReplica } from './core/flow-policy.ts';
import type { FlowControlStatus } from './flow-status.ts';
import { PayloadCosts } from './payload-cost.ts';

export interface FlowControlOptions {
  /** The most that a failover should have to wait for a replica; 0 turns flow control off. */
  readonly limitMs: number;
  readonly raft: Pick<Raft, 'status'>;
  readonly backlog: Pick<Backlog, 'costs' | 'readBackTo'>;
  /** `leaving`: this node is the primary, and a switchover is in progress. */
  readonly role: () => 'primary' | 'leaving' | 'other';
  /** False for a voter that is not to become the primary, such as a drained one. */
  readonly mayLead: (id: string) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** No transaction waits longer, however many wait before it. */
const waitMsMax = 5000;
/** A switchover waits for all commits in progress. */
const leavingWaitMsMax = 200;
/** Commits count as slowed until none has waited for this long. */
const quietMs = 3000;

/** Makes transactions wait before they enter the Raft log, while the best replica is too slow. */
export class CommitFlowControl implements IntakeFlow {
  readonly #options: FlowControlOptions;
  readonly #payloadCosts = new PayloadCosts();
  readonly #policy: FlowPolicy;
  readonly #pacer = new CommitPacer();
  #throttle: CommitThrottle | null = null;
  /** Makes the intake ask again. Null while nothing waits. */
  #wake: (() => void) | null = null;
  #stopTimer: () => void = () => undefined;
  #task: ScheduledTask | null = null;
  #slowedFor: string | null = null;
  /** The oldest transaction was refused, and has not been admitted since. */
  #isDelaying = false;
  #refusedAtMs = Number.NEGATIVE_INFINITY;
  #delayedUntilMs = Number.NEGATIVE_INFINITY;
  #delayedCommits = 0;
  #delayedMs = 0;

  constructor(options: FlowControlOptions) {
    this.#options = options;
    this.#policy = new FlowPolicy(options.limitMs);
  }

  get status(): FlowControlStatus {
    return {
      limitSeconds: this.#options.limitMs / 1000,
      slowedFor: this.#slowedFor,
      delayedCommits: this.#delayedCommits,
      delayedSeconds: Math.round(this.#delayedMs) / 1000,
    };
  }

  get delayedUntilMs(): number {
    return this.#delayedUntilMs;
  }

  open(): void {
    const { limitMs, role } = this.#options;
    if (limitMs === 0) return;
    this.#task = schedule(this.#options, 'flowControl', {
      run: () => this.#poll(),
      isUrgent: () => role() !== 'other' || this.#throttle !== null,
    });
  }

  /** Releases all that waits, so that the node can stop without commits in progress. */
  close(): void {
    void this.#task?.stop();
    this.#throttle = null;
    this.#wakeIntake();
  }

  hold(payload: EntryPayload, wake: () => void): (() => boolean) | null {
    if (this.#throttle === null) return null;
    const commit = {
      cost: this.#payloadCosts.next(payload),
      arrivedMs: this.#options.clock.monotonicMs(),
    };
    return () => this.#admit(commit, wake);
  }

  #admit(commit: WaitingCommit, wake: () => void): boolean {
    const { clock, role } = this.#options;
    const throttle = this.#throttle;
    const nowMs = clock.monotonicMs();
    const limits = { nowMs, waitMsMax: role() === 'primary' ? waitMsMax : leavingWaitMsMax };
    const waitMs = throttle === null ? 0 : this.#pacer.admit(commit, throttle, limits);
    if (throttle === null || waitMs === 0) {
      this.#count(commit, nowMs);
      return true;
    }
    this.#recordSlowed(throttle.replica);
    this.#isDelaying = true;
    this.#refusedAtMs = nowMs;
    this.#wake = wake;
    this.#stopTimer();
    this.#stopTimer = after(clock, Math.ceil(waitMs), () => this.#wakeIntake());
    return false;
  }

  /** A transaction was delayed if it, or one before it, was still waiting after its arrival. */
  #count({ arrivedMs }: WaitingCommit, nowMs: number): void {
    if (this.#isDelaying) this.#delayedUntilMs = nowMs;
    this.#isDelaying = false;
    if (arrivedMs >= this.#delayedUntilMs) return;
    this.#delayedCommits += 1;
    this.#delayedMs += this.#delayedUntilMs - arrivedMs;
  }

  #recordSlowed(replica: string): void {
    if (this.#slowedFor === null) this.#options.logger.warn('flow-control-started', { replica });
    this.#slowedFor = replica;
  }

  #poll(): void {
    const { backlog, clock, logger, role } = this.#options;
    const nowMs = clock.monotonicMs();
    const replicas = role() === 'other' ? [] : this.#replicas();
    this.#throttle = this.#policy.step(replicas, backlog.costs, nowMs);
    // After a restart, this node may not know of a long statement that the replica has yet to run.
    const slow = replicas.find(({ id }) => id === this.#throttle?.replica);
    if (slow !== undefined) void backlog.readBackTo(slow.appliedIndex);
    this.#wakeIntake();
    if (this.#slowedFor === null || nowMs - this.#refusedAtMs < quietMs) return;
    logger.info('flow-control-ended', { replica: this.#slowedFor });
    this.#slowedFor = null;
  }

  #replicas(): readonly FollowedReplica[] {
    const { mayLead, raft } = this.#options;
    return raft.status.peers.flatMap(({ id, kind, appliedIndex, isConnected }) => {
      if (appliedIndex === null) return [];
      return [{ id, appliedIndex, isElectable: kind === 'voter' && isConnected && mayLead(id) }];
    });
  }

  #wakeIntake(): void {
    const wake = this.#wake;
    this.#wake = null;
    this.#stopTimer();
    wake?.();
  }
}
