import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { MySqlExit } from '../../server/mysql-server.ts';
import { GainWatch } from './core/gain.ts';
import { paces, type RoundCost, readsForRound, restAfter, type WarmingPace } from './core/pace.ts';
import type { ReadRequest } from './core/read-stock.ts';
import { heldBackByLag, WarmthMeter, type WarmthStatus } from './core/warmth.ts';
import type { PoolWatch } from './pool-watch.ts';
import type { ReadAnswer } from './read-supplier.ts';
import { readStatementAllowance } from './statement-allowance.ts';
import { type RoundOptions, type RoundResult, runRound } from './warming-round.ts';
import type { WarmingSessions } from './warming-sessions.ts';

/** What the node knows about its replica at this moment. */
export interface ReplicaFacts {
  /** It could be chosen as the next primary. */
  readonly isSuccessor: boolean;
  /** Null while it is unknown. */
  readonly lagMs: number | null;
  readonly isShortOfSpace: boolean;
  readonly hasReaders: boolean;
}

export interface ReplicaWarmerParts extends Pick<RoundOptions, 'killQuery'> {
  readonly facts: () => ReplicaFacts;
  readonly sessions: Pick<WarmingSessions, 'all'>;
  /** Returns null if no primary answers, or if it takes no samples. Never rejects. */
  readonly ask: (request: Omit<ReadRequest, 'node'>) => Promise<ReadAnswer | null>;
  readonly pool: PoolWatch;
  readonly connection: SqlConnection;
  /** Settles when the server, whose sessions were cut, has exited. */
  readonly exit: () => Promise<MySqlExit>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What is known about the cache since the server became a replica. */
interface ReplicaRun {
  readonly id: string;
  readonly meter: WarmthMeter;
  /** Null before the first request, and while the primary gives no samples. */
  supply: ReadAnswer | null;
  hasAsked: boolean;
  cost: RoundCost | null;
  /** Null before the first request to hurry. */
  gain: GainWatch | null;
  /** When the replica's own readers last lacked pages; null if they never have. */
  yieldedMs: number | null;
}

/** A request to hurry holds this long, so that a switchover that is given up leaves no load. */
const urgentMs = 3000;
/** Requests to hurry that are closer together belong to one wait. */
const waitGapMs = 10_000;
const hurryWaitMs = 2000;
const idleMs = 5000;
const busyMs = 200;
const lagMsMax = 2000;
/** The replica's own readers have lost pages if others than the warming read this many. */
const readerMissesPerSecond = 20;
/** Warming then pauses until they have not for this long. */
const yieldMs = 5 * 60_000;
/** Must be shorter than a turn. A server that crashes first writes its report. */
const exitWaitMs = 10_000;
const deadlyShapesMax = 100;
const unrepeatable = "too many of the primary's reads cannot be repeated";
const noGain = 'its cache has stopped getting warmer';
const finalReasons: ReadonlySet<unknown> = new Set([unrepeatable, noGain]);

/** The replica's side of warming: fetches the primary's reads, and repeats them at its pace. */
export class ReplicaWarmer {
  readonly #parts: ReplicaWarmerParts;
  /** Null unless the local server is a replica. */
  #run: ReplicaRun | null = null;
  #deadlyShapes: readonly number[] = [];
  #urgentUntilMs = Number.NEGATIVE_INFINITY;
  #hurriedMs = Number.NEGATIVE_INFINITY;
  #rest = new AbortController();
  #nextRound = Promise.withResolvers<void>();
  #isClosed = false;

  constructor(parts: ReplicaWarmerParts) {
    this.#parts = parts;
  }

  /** Null unless the local server is a replica. */
  get status(): WarmthStatus | null {
    const run = this.#run;
    if (run === null) return null;
    const nowMs = this.#parts.clock.monotonicMs();
    const { meter, supply } = run;
    const isDone = (supply !== null && meter.isEnough(supply, nowMs)) || this.#isFilled(run);
    const isWarm = isDone && meter.isRepresentative(nowMs);
    const noSamples = run.hasAsked && supply === null ? 'the primary sends no reads' : null;
    const stall = this.#isAwaited && run.gain?.isStalled ? noGain : null;
    const limit = isDone ? unrepeatable : stall;
    const heldBackBy = this.#obstacle(run) ?? noSamples ?? (isWarm ? null : limit);
    return { ...meter.percents(nowMs), isWarm, heldBackBy };
  }

  open(): void {
    void this.#work();
  }

  close(): void {
    this.#isClosed = true;
    this.setReplica(false);
  }

  /** No read begins after this has been told that the server is no longer a replica. */
  setReplica(isReplica: boolean): void {
    const meter = new WarmthMeter();
    const fresh = {
      id: randomUUID(),
      meter,
      supply: null,
      hasAsked: false,
      cost: null,
      gain: null,
      yieldedMs: null,
    };
    this.#run = isReplica && !this.#isClosed ? (this.#run ?? fresh) : null;
    this.#urgentUntilMs = Number.NEGATIVE_INFINITY;
    if (this.#isClosed) this.#rest.abort();
  }

  /** Warms at full speed for a few seconds. Returns the status after a new measurement. */
  async hurry(): Promise<WarmthStatus | null> {
    const { clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.#run === null) return null;
    if (this.#run.gain === null || !this.#isAwaited) this.#run.gain = new GainWatch(nowMs);
    this.#hurriedMs = nowMs;
    this.#urgentUntilMs = nowMs + urgentMs;
    this.#rest.abort();
    await withinDeadline(this.#nextRound.promise, hurryWaitMs, clock);
    const { status } = this;
    // The switchover follows at once, and should have the processors to itself.
    if (status?.isWarm === true || finalReasons.has(status?.heldBackBy))
      this.#urgentUntilMs = Number.NEGATIVE_INFINITY;
    return status;
  }

  async #work(): Promise<void> {
    while (!this.#isClosed) {
      const round = this.#nextRound;
      this.#nextRound = Promise.withResolvers();
      this.#rest = new AbortController();
      const { signal } = this.#rest;
      const restMs = this.#run === null ? paces.filling.periodMs : await this.#round(this.#run);
      // A caller of `hurry` waits for a round in which it was this replica's turn.
      if (this.#run?.supply?.isBusy === true) void this.#nextRound.promise.then(round.resolve);
      else round.resolve();
      await this.#parts.clock.delay(restMs, { signal }).catch(() => undefined);
    }
  }

  /** Returns how long to rest. */
  async #round(run: ReplicaRun): Promise<number> {
    const { facts, pool } = this.#parts;
    if (!this.#isUrgent && !facts().isSuccessor) return idleMs;
    if (this.#isYielding(run)) await this.#watchReaders(run);
    const pace = this.#paceOf(run);
    const count = this.#obstacle(run) === null ? readsForRound(pace, run.cost) : 0;
    const supply = await this.#ask(run, { count, pace });
    if (supply === null) return idleMs;
    if (supply.isBusy) return this.#isUrgent ? paces.urgent.periodMs : busyMs;
    if (supply.reads.length === 0) return supply.unseen === 0 ? idleMs : pace.periodMs;
    const result = await this.#repeat(run, supply.reads, pace);
    pool.discount(result.repeats.reduce((sum, { misses }) => sum + (misses ?? 0), 0));
    if (result.cutShapes.length > 0) await this.#blame(result.cutShapes);
    // Ends this replica's turn.
    await this.#ask(run, { count: 0, pace: this.#paceOf(run) });
    if (this.#run === run) await this.#watchReaders(run);
    return restAfter(pace, result);
  }

  async #repeat(
    run: ReplicaRun,
    reads: ReadAnswer['reads'],
    pace: WarmingPace,
  ): Promise<RoundResult> {
    const { clock, connection, facts, sessions } = this.#parts;
    const isAnyPrepared = reads.some(({ parameters }) => parameters !== null);
    const statementsMax = isAnyPrepared ? await readStatementAllowance(connection, facts()) : 0;
    const untilMs = clock.monotonicMs() + pace.roundMs;
    const result = await runRound(reads, {
      ...this.#parts,
      sessions: sessions.all.slice(0, pace.sessions),
      statementsMax,
      mayGoOn: () =>
        this.#run === run &&
        clock.monotonicMs() < untilMs &&
        (pace !== paces.urgent || this.#isUrgent),
    });
    run.cost = result;
    run.meter.record(result.repeats, clock.monotonicMs());
    run.gain?.record(result.repeats, clock.monotonicMs());
    return result;
  }

  async #ask(
    run: ReplicaRun,
    { count, pace }: { readonly count: number; readonly pace: WarmingPace },
  ): Promise<ReadAnswer | null> {
    const isWorking = this.#obstacle(run) === null;
    const perSecond =
      (1000 * readsForRound(pace, run.cost)) / Math.max(pace.periodMs, pace.roundMs);
    run.supply = await this.#parts.ask({
      run: run.id,
      count,
      perSecond: isWorking ? Math.ceil(perSecond) : 0,
      isUrgent: isWorking && pace === paces.urgent,
      deadlyShapes: this.#deadlyShapes,
    });
    run.hasAsked = true;
    if (run.supply !== null) run.meter.repeatableShare = run.supply.repeatableShare;
    return run.supply;
  }

  /** The replica keeps its turn until it is known whether these reads have crashed its server. */
  async #blame(shapes: readonly number[]): Promise<void> {
    const { clock, exit, logger } = this.#parts;
    let isInnocent = false;
    const exited = exit().then(({ signal, status }) => {
      isInnocent = signal === 'SIGKILL' || status === 0;
    });
    await withinDeadline(exited, exitWaitMs, clock);
    if (isInnocent) return;
    this.#deadlyShapes = [...this.#deadlyShapes, ...shapes].slice(-deadlyShapesMax);
    logger.warn('warming-read-banned', { reads: shapes.length });
  }

  get #isUrgent(): boolean {
    return this.#parts.clock.monotonicMs() < this.#urgentUntilMs;
  }

  get #isAwaited(): boolean {
    return this.#parts.clock.monotonicMs() - this.#hurriedMs < waitGapMs;
  }

  #paceOf(run: ReplicaRun): WarmingPace {
    if (this.#isUrgent) return paces.urgent;
    // A pool that was too small for both would be too small again.
    const isShared = run.yieldedMs !== null && this.#parts.facts().hasReaders;
    return this.#isFilled(run) || isShared ? paces.keeping : paces.filling;
  }

  #isFilled({ meter, supply }: ReplicaRun): boolean {
    const { clock, pool } = this.#parts;
    return supply !== null && meter.isFilled(supply, pool, clock.monotonicMs());
  }

  /** In a full pool, each page that warming loads pushes another one out. */
  async #watchReaders(run: ReplicaRun): Promise<void> {
    const { clock, facts, pool } = this.#parts;
    await pool.refresh();
    const nowMs = clock.monotonicMs();
    const lacksPages = pool.isFull && pool.missesPerSecond >= readerMissesPerSecond;
    if (lacksPages && facts().hasReaders && !run.meter.isHitting(nowMs)) run.yieldedMs = nowMs;
  }

  #isYielding({ yieldedMs }: ReplicaRun): boolean {
    const { clock, facts } = this.#parts;
    return yieldedMs !== null && clock.monotonicMs() - yieldedMs < yieldMs && facts().hasReaders;
  }

  /** Why no read may be repeated now. */
  #obstacle(run: ReplicaRun): string | null {
    const { isShortOfSpace, isSuccessor, lagMs } = this.#parts.facts();
    if (this.#parts.sessions.all.length === 0)
      return 'it has no session for that until MySQL restarts';
    if (!isSuccessor && !this.#isUrgent) return 'it would not take over';
    if (isShortOfSpace) return 'its disk is nearly full';
    if (this.#isYielding(run) && !this.#isUrgent) return 'its own readers need its memory';
    return lagMs === null || lagMs > lagMsMax ? heldBackByLag : null;
  }
}
