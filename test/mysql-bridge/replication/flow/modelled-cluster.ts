import {
  type ApplyCost,
  durationMs,
  transactionCost,
} from '../../../../mysql-bridge/replication/flow/core/apply-cost.ts';
import {
  CommitPacer,
  type WaitingCommit,
} from '../../../../mysql-bridge/replication/flow/core/commit-pacer.ts';
import {
  type CommitThrottle,
  FlowPolicy,
} from '../../../../mysql-bridge/replication/flow/core/flow-policy.ts';
import { LogCosts } from '../../../../mysql-bridge/replication/flow/core/log-costs.ts';

// The pure parts of flow control in a closed loop, at rates and for times that the simulation of
// whole nodes cannot afford. Raft and the network take no time here.

const stepMs = 5;

/** An ordinary replica applies 2,000 of these in a second. */
export const smallCost: ApplyCost = transactionCost(2500, 0);

/** A client that commits, and begins its next transaction `thinkMs` after the answer. */
export interface ModelledSession {
  readonly cost: ApplyCost;
  readonly thinkMs: number;
}

export class ModelledReplica {
  /** How many times as long as an ordinary replica it takes. */
  slowness = 1;
  isElectable = true;
  /** While it does not run, it neither applies nor reports. */
  runs: (nowMs: number) => boolean = () => true;
  applied = 0;
  reported = 0;
  #reportedMs = 0;
  #spentMs = 0;

  step(log: readonly ApplyCost[], nowMs: number): void {
    if (!this.runs(nowMs)) return;
    if (nowMs - this.#reportedMs >= 200) [this.reported, this.#reportedMs] = [this.applied, nowMs];
    this.#spentMs += stepMs;
    for (let next = log[this.applied]; next !== undefined; next = log[this.applied]) {
      if (this.#spentMs < durationMs(next, this.slowness)) return;
      this.#spentMs -= durationMs(next, this.slowness);
      this.applied += 1;
    }
    this.#spentMs = 0;
  }

  /** The running time that it needs for the rest of the log. */
  backlogMs(log: readonly ApplyCost[]): number {
    const rest = log.slice(this.applied);
    return rest.reduce((sum, cost) => sum + durationMs(cost, this.slowness), -this.#spentMs);
  }
}

/** The measurements of one period. */
export interface Period {
  readonly commitsBySecond: readonly number[];
  readonly commitsPerSecond: number;
  readonly waitMsMax: number;
  /** The longest time in which no transaction entered the log. */
  readonly gapMsMax: number;
  /** The most that the best replica had left to apply. */
  readonly backlogMsMax: number;
}

export class ModelledCluster {
  readonly replicas = [new ModelledReplica(), new ModelledReplica()] as const;
  readonly #log: ApplyCost[] = [];
  readonly #costs = new LogCosts(0);
  readonly #policy = new FlowPolicy(5000);
  readonly #pacer = new CommitPacer();
  readonly #thinking = new Map<ModelledSession, number>();
  readonly #waiting: (WaitingCommit & { readonly session: ModelledSession })[] = [];
  /** The sessions that are in the log and not yet answered. */
  #admitted: ModelledSession[] = [];
  /** As in MySQL, a group of commits is answered when its last member is in the log. */
  #groupSize = 0;
  #throttle: CommitThrottle | null = null;
  #nowMs = 0;

  addSessions(count: number, session: ModelledSession): this {
    for (let position = 0; position < count; position += 1)
      this.#thinking.set({ ...session }, this.#nowMs + (position * session.thinkMs) / count);
    return this;
  }

  slowAll(slowness: number): this {
    for (const replica of this.replicas) replica.slowness = slowness;
    return this;
  }

  /** Puts transactions into the log without any wait. */
  commit(count: number, cost: ApplyCost): this {
    for (let left = count; left > 0; left -= 1) this.#costs.add(this.#log.push(cost), cost);
    return this;
  }

  run(seconds: number): Period {
    const commitsBySecond: number[] = [];
    let [waitMsMax, gapMs, gapMsMax, backlogMsMax] = [0, 0, 0, 0];
    while (commitsBySecond.length < seconds) {
      const before = this.#log.length;
      for (let ms = 0; ms < 1000; ms += stepMs) {
        const waitMs = this.#step();
        waitMsMax = Math.max(waitMsMax, waitMs ?? 0);
        gapMs = waitMs === null ? gapMs + stepMs : 0;
        gapMsMax = Math.max(gapMsMax, gapMs);
      }
      commitsBySecond.push(this.#log.length - before);
      backlogMsMax = Math.max(backlogMsMax, this.backlogMs);
    }
    const commitsPerSecond = commitsBySecond.reduce((sum, count) => sum + count, 0) / seconds;
    return { commitsBySecond, commitsPerSecond, waitMsMax, gapMsMax, backlogMsMax };
  }

  /** The backlog of the best electable replica. */
  get backlogMs(): number {
    const electable = this.replicas.filter(({ isElectable }) => isElectable);
    return Math.min(...electable.map((replica) => replica.backlogMs(this.#log)));
  }

  /** Returns the longest wait of what it has admitted; null if that was nothing. */
  #step(): number | null {
    this.#nowMs += stepMs;
    const nowMs = this.#nowMs;
    for (const replica of this.replicas) replica.step(this.#log, nowMs);
    if (nowMs % 100 === 0) {
      const replicas = this.replicas.map(({ reported, isElectable }, position) => {
        return { id: `n${position + 2}`, appliedIndex: reported, isElectable };
      });
      this.#throttle = this.#policy.step(replicas, this.#costs, nowMs);
    }
    for (const [session, dueMs] of this.#thinking) {
      if (dueMs > nowMs) continue;
      this.#thinking.delete(session);
      this.#waiting.push({ session, cost: session.cost, arrivedMs: nowMs });
    }
    return this.#admit(nowMs);
  }

  #admit(nowMs: number): number | null {
    const throttle = this.#throttle;
    let waitMs: number | null = null;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      this.#groupSize ||= this.#waiting.length;
      if (throttle && this.#pacer.admit(next, throttle, { nowMs, waitMsMax: 5000 }) > 0) break;
      waitMs ??= nowMs - next.arrivedMs;
      this.#waiting.shift();
      this.commit(1, next.cost);
      if (this.#admitted.push(next.session) < this.#groupSize) continue;
      for (const session of this.#admitted) this.#thinking.set(session, nowMs + session.thinkMs);
      [this.#admitted, this.#groupSize] = [[], 0];
    }
    return waitMs;
  }
}
