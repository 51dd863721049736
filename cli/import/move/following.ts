import { scaledDeadline } from '../../../base/deadline.ts';
import type { Terminal } from '../../text/terminal.ts';
import type { SourceState } from '../core/cutover-checks.ts';
import type { SourcePosition } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import type { FollowLag } from '../follow/follower.ts';
import type { OldServer } from '../old-server.ts';
import {
  type ComparisonState,
  LiveComparison,
  type LiveComparisonOptions,
} from './live-comparison.ts';
import { type MoveDetails, type MoveRecord, writeMove } from './move-record.ts';

export interface FollowingOptions extends LiveComparisonOptions {
  readonly terminal: Terminal;
  /** The user accepts that some objects are not imported. */
  readonly isForced: boolean;
  /** Is awaited before accounts are created, so that an import that starts over drops them. */
  readonly claimAccounts: (names: readonly string[]) => Promise<void>;
}

export type FinishedComparison = Extract<ComparisonState, { kind: 'done' }>;

const roundMs = 200;
const lagEveryMs = 1000;
/** Writes are paused for about as long as the last round of catching up takes. */
const lastRoundMsMax = scaledDeadline(1000);

/** What a following import and the cutovers that it carries out have in common. */
export class Following implements Disposable {
  readonly options: FollowingOptions;
  #move: MoveRecord;
  #lag: FollowLag | null = null;
  #lagDueMs = 0;
  #comparison: LiveComparison;

  constructor(options: FollowingOptions, move: MoveRecord) {
    this.options = options;
    this.#move = move;
    this.#comparison = new LiveComparison(options);
  }

  get move(): MoveRecord {
    return this.#move;
  }

  /** Null while the source does not answer. */
  get lag(): FollowLag | null {
    return this.#lag;
  }

  get comparison(): LiveComparison {
    return this.#comparison;
  }

  /** Applies changes for a moment. Rejects if the follower has stopped, now or during a cutover. */
  async applyRound(): Promise<void> {
    const { follower, clock } = this.options;
    await follower.applyFor(roundMs);
    if (clock.monotonicMs() < this.#lagDueMs) return;
    this.#lag = await follower.lag();
    this.#lagDueMs = clock.monotonicMs() + lagEveryMs;
  }

  async applyUntil(end: SourcePosition, signal?: AbortSignal): Promise<void> {
    if (await this.options.follower.applyUntil(end, signal)) return;
    signal?.throwIfAborted();
    throw new ImportError('IMPORT_SOURCE_FAILED', 'the source has failed over');
  }

  /** Returns when so little is left that a cutover would pause writes only briefly. */
  async catchUp(server: OldServer, signal: AbortSignal): Promise<void> {
    const { clock } = this.options;
    for (let tookMs = Number.POSITIVE_INFINITY; tookMs > lastRoundMsMax;) {
      const beganMs = clock.monotonicMs();
      await this.applyUntil(await server.binlogPlace(), signal);
      tookMs = clock.monotonicMs() - beganMs;
    }
  }

  /** Records a failover of the source. */
  async noteSource({ uuid }: SourceState): Promise<void> {
    if (uuid !== this.#move.details.uuid) await this.record({ uuid });
  }

  async record(details: Partial<MoveDetails>): Promise<void> {
    this.#move = { ...this.#move, details: { ...this.#move.details, ...details } };
    await writeMove(this.options.cluster, this.#move);
  }

  discardComparison(): void {
    this.#comparison[Symbol.dispose]();
    this.#comparison = new LiveComparison(this.options);
  }

  /**
   * Waits for the comparison, and begins up to `passesMax` passes. `meanwhile` must take some time.
   */
  async finishComparison(
    passesMax: number,
    meanwhile: (share: number) => Promise<void>,
  ): Promise<FinishedComparison> {
    for (let passes = 0; ;) {
      const { state } = this.#comparison;
      if (state.kind === 'done') return state;
      if (state.kind === 'running') await meanwhile(state.share);
      else if (passes < passesMax) {
        passes += 1;
        await this.#comparison.beginPass();
      } else
        throw new ImportError('IMPORT_INCOMPLETE', `the comparison is incomplete: ${state.reason}`);
    }
  }

  [Symbol.dispose](): void {
    this.#comparison[Symbol.dispose]();
  }
}
