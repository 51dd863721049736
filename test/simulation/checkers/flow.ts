import { memberOf } from '../../../raft/core/membership.ts';
import type { Simulation } from '../kernel/simulation.ts';
import { secondsOf } from '../mysql/sql-text.ts';
import type { CommittedLog } from '../node/committed-log.ts';
import type { Machine } from '../node/machine.ts';
import type { SimCluster } from '../node/sim-cluster.ts';

/** A voting replica, as its engine shows it. */
interface Replica {
  /** The number of transactions that it has. */
  count: number;
  movedMs: number;
  /** When it last applied a transaction that had waited for `lateMs`. */
  lateMs: number;
}

/** The cluster at one poll. */
interface Poll {
  readonly committed: number;
  /** The progress of the best replica. */
  readonly applied: number;
  readonly isHolding: boolean;
}

/** The promise, with the default setting. */
const limitMs = 5000;
const pollMs = 100;
const lateMs = 200;
/** The primary takes four seconds to detect a stalled replica, and its reports are late. */
const stuckMs = 5000;
const noticeMs = 1000;
/** A replica that has been on time for so long shows that the cluster has a successor. */
const onTimeMs = 3000;
/** The time that flow control gets to adapt to a fault. */
const settleMs = 5000;
const windowMs = 10_000;
/** The duration of a failover without any backlog: an election, and perhaps a handover. */
const failoverMs = 4000;
/** The duration of a promotion once a replica has applied everything. */
const promotionMs = 2000;

/**
 * Watches engines, log and primary from outside, and uses none of the product's estimates.
 *
 * - C13: under a steady load the best replica's backlog is within the limit, or shrinks, and a
 *   failover waits for no other replica than the best one.
 * - C14: commits wait only for a voting replica that is late and advances, and they never stop.
 */
export class FlowChecker {
  readonly #simulation: Simulation;
  readonly #cluster: SimCluster;
  readonly #log: CommittedLog;
  readonly #committedMs: number[] = [];
  readonly #replicas = new Map<Machine, Replica>();
  /** The polls since the cluster was last disturbed. */
  #steady: Poll[] = [];
  #disturbedMs = 0;
  #primary: Machine | null = null;
  #failover: { readonly sinceMs: number; readyMs: number | null } | null = null;
  readonly counts = { 'held commits': 0, 'bounded backlogs': 0, 'timed failovers': 0 };

  constructor(cluster: SimCluster, log: CommittedLog) {
    this.#simulation = cluster.simulation;
    this.#cluster = cluster;
    this.#log = log;
    log.onTransaction(() => this.#committedMs.push(this.#nowMs));
  }

  start(): void {
    if (this.#cluster.isHealed) return;
    this.#poll();
    this.#simulation.after(1000 * pollMs, () => this.start());
  }

  struck(fault: string): void {
    this.#disturbedMs = this.#nowMs;
    const isCrash = fault === 'primary-crashes' && this.#cluster.primary !== null;
    this.#failover = isCrash ? { sinceMs: this.#nowMs, readyMs: null } : null;
  }

  get #nowMs(): number {
    return this.#simulation.nowUs / 1000;
  }

  #poll(): void {
    const { primary } = this.#cluster;
    if (primary !== this.#primary) this.#disturbedMs = this.#nowMs;
    this.#primary = primary;
    const replicas = this.#cluster.machines.flatMap((machine) => this.#follow(machine) ?? []);
    this.#checkFailover(replicas);
    const isHolding = holdsCommits(primary);
    if (isHolding) this.#checkHold(replicas);
    const [best] = replicas.toSorted((left, right) => right.count - left.count);
    const isResting = best !== undefined && this.#nowMs - best.movedMs > noticeMs;
    if (best === undefined || isResting || this.#isInLongStatement(best))
      this.#disturbedMs = this.#nowMs;
    if (best === undefined || this.#nowMs - this.#disturbedMs < settleMs) this.#steady = [];
    else this.#checkBacklog({ committed: this.#committed, applied: best.count, isHolding });
  }

  get #committed(): number {
    return this.#log.transactions.length;
  }

  /** Returns null unless the machine has a running replica that votes. */
  #follow(machine: Machine): Replica | null {
    const count = Number(machine.mysqld.program?.disk.engine.gtids.count ?? 0);
    const replica = this.#replicas.get(machine) ?? { count, movedMs: 0, lateMs: -Infinity };
    this.#replicas.set(machine, replica);
    if (count > replica.count) {
      const waitedMs = this.#nowMs - (this.#committedMs[replica.count] ?? this.#nowMs);
      if (waitedMs > lateMs) replica.lateMs = this.#nowMs;
      replica.movedMs = this.#nowMs;
    }
    replica.count = count;
    const membership = (this.#primary ?? machine).raft?.status.membership;
    const isVoter = membership !== undefined && memberOf(membership, machine.id)?.kind === 'voter';
    return isVoter && machine !== this.#primary && !machine.isWitness ? replica : null;
  }

  #isInLongStatement({ count }: Replica): boolean {
    return secondsOf(this.#log.transactions[count]?.content.schemaChange ?? null) > 0;
  }

  #checkHold(replicas: readonly Replica[]): void {
    const nowMs = this.#nowMs;
    this.counts['held commits'] += 1;
    const hasCause = replicas.some((replica) => {
      const isExempt = this.#isInLongStatement(replica) && nowMs - replica.movedMs > noticeMs;
      return nowMs - replica.lateMs < stuckMs && !isExempt;
    });
    this.#simulation.check(
      hasCause,
      'C14',
      () => 'commits wait, although every voting replica is on time, stuck or in a long statement',
    );
    const hasSuccessor = replicas.some(
      ({ count, movedMs, lateMs: wasLateMs }) =>
        count === this.#committed && nowMs - movedMs < pollMs && nowMs - wasLateMs > onTimeMs,
    );
    this.#simulation.check(!hasSuccessor, 'C14', () => 'commits wait, and a replica keeps up');
  }

  #checkBacklog(now: Poll): void {
    this.#steady.push(now);
    const before = this.#steady.length > windowMs / pollMs ? this.#steady.shift() : undefined;
    if (before === undefined) return;
    const [committed, applied] = [now.committed - before.committed, now.applied - before.applied];
    const backlogMs = (windowMs * (now.committed - now.applied)) / applied;
    const text = (): string =>
      `${committed} commits while the best replica applied ${applied}, which is ${Math.round(backlogMs)} ms behind`;
    const isBounded = backlogMs <= limitMs;
    this.#simulation.check(isBounded || committed <= 0.8 * applied, 'C13', text);
    if (this.#steady.filter(({ isHolding }) => isHolding).length < this.#steady.length / 2) return;
    // Flow control charges by number and size, so a few large transactions equal many small ones.
    const bytesShare =
      this.#bytesOf(before.committed, now.committed) / this.#bytesOf(before.applied, now.applied);
    const share = Math.max(committed / applied, bytesShare);
    this.#simulation.check(share >= 0.3, 'C14', () => `only ${text()}`);
    if (isBounded) this.counts['bounded backlogs'] += 1;
  }

  #bytesOf(from: number, to: number): number {
    return this.#log.transactions.slice(from, to).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  #checkFailover(replicas: readonly Replica[]): void {
    const failover = this.#failover;
    if (failover === null) return;
    if (this.#primary !== null) {
      this.counts['timed failovers'] += 1;
      this.#failover = null;
      return;
    }
    const isReady = [...this.#replicas].some(
      ([machine, replica]) =>
        replicas.includes(replica) && replica.count === this.#committed && isFit(machine),
    );
    failover.readyMs = isReady ? (failover.readyMs ?? this.#nowMs) : null;
    const dueMs = Math.max(
      failover.sinceMs + failoverMs,
      (failover.readyMs ?? Infinity) + promotionMs,
    );
    this.#simulation.check(
      this.#nowMs <= dueMs,
      'C13',
      () => `no primary after ${this.#nowMs - failover.sinceMs} ms, although a replica is ready`,
    );
  }
}

/** Transactions wait for their ack, although Raft has committed all that was proposed. */
function holdsCommits(primary: Machine | null): boolean {
  const { raft, bridge } = primary?.node ?? {};
  if (!raft || !bridge || raft.status.lastIndex > raft.status.commitIndex) return false;
  return bridge.state.kind === 'primary' && bridge.status.unackedTransactions > 0;
}

function isFit({ node, mysqld }: Machine): boolean {
  return mysqld.isReady && mysqld.canApply && node?.bridge?.replica != null;
}
