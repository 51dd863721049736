import { after, type Clock } from '../base/clock.ts';
import type { LogIndex } from '../raft/core/types.ts';
import type { Engine } from './engine.ts';
import type { Journal } from './journal.ts';
import { stateKey } from './keys.ts';
import type { BatchOperation, WritePlan } from './write-plan.ts';

/** The engine gets what is in the journal after this time, or when it fills this share of it. */
const flushAfterMs = 250;
const flushAtShare = 1 / 4;

export interface BatchWriterOptions {
  readonly engine: Engine;
  /** Null until the formats of this release are on. */
  readonly journal: Journal | null;
  /** The newest entry that the engine holds. */
  readonly lastIndex: LogIndex;
  readonly clock: Clock;
  /** A flush that no write waited for has failed. */
  readonly onFailure: (cause: unknown) => void;
}

/**
 * Makes batches durable, in the journal if it can. The engine gets every batch in order, many at a
 * time. After a failed write to the engine no other is tried (HAZARDS R17).
 */
export class BatchWriter {
  readonly #options: BatchWriterOptions;
  #journal: Journal | null;
  /** The operations that the engine has not been given yet. */
  #waiting: BatchOperation[] = [];
  #lastIndex: LogIndex;
  #engineLastIndex: LogIndex;
  /** The position in the journal up to which a flush has been asked for. */
  #flushedTo = 0;
  #latestFlush: Promise<void> = Promise.resolve();
  #stopTimer: (() => void) | null = null;

  constructor(options: BatchWriterOptions) {
    this.#options = options;
    this.#journal = options.journal;
    this.#lastIndex = options.lastIndex;
    this.#engineLastIndex = options.lastIndex;
  }

  /** The newest entry that can be read from the engine. */
  get engineLastIndex(): LogIndex {
    return this.#engineLastIndex;
  }

  /** Whether the next batch will share a write to the engine with earlier ones. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Uses this journal from now on. The engine must durably hold its label. */
  useJournal(journal: Journal): void {
    this.#journal = journal;
  }

  /** Resolves when the batch is durable, in the journal or in the engine. One call at a time. */
  write(plan: WritePlan): Promise<void> {
    const journal = this.#journal;
    const { operations, state } = plan;
    if (journal === null || !journal.hasRoomFor(operations)) return this.writeToEngine(plan);
    const written = journal.append({ sequence: state.sequence, operations });
    this.#add(plan);
    if (journal.end - this.#flushedTo >= journal.label.bytes * flushAtShare) this.#flushBehind();
    else this.#stopTimer ??= after(this.#options.clock, flushAfterMs, () => this.#flushBehind());
    return written;
  }

  /** Resolves when the batch, and every one before it, is durable in the engine. */
  writeToEngine(plan: WritePlan): Promise<void> {
    this.#add(plan);
    return this.flush();
  }

  /** Resolves when the engine has synced every batch that was written before this call. */
  flush(): Promise<void> {
    this.#stopTimer?.();
    this.#stopTimer = null;
    const operations = this.#waiting;
    if (operations.length === 0) return this.#latestFlush;
    const lastIndex = this.#lastIndex;
    const position = this.#journal?.end ?? 0;
    this.#waiting = [];
    this.#flushedTo = position;
    this.#latestFlush = this.#latestFlush.then(async () => {
      await this.#options.engine.batch(operations, { sync: true });
      this.#engineLastIndex = lastIndex;
      this.#journal?.release(position);
    });
    return this.#latestFlush;
  }

  /** What the engine has not been given stays in the journal, and the next open replays it. */
  async close(): Promise<void> {
    this.#waiting = [];
    await this.flush().catch(() => undefined);
    await this.#journal?.close();
  }

  #add({ operations, state }: WritePlan): void {
    // Every batch ends with the state, and only the newest one counts.
    if (this.#waiting.at(-1)?.key === stateKey) this.#waiting.pop();
    for (const operation of operations) this.#waiting.push(operation);
    this.#lastIndex = state.lastIndex;
  }

  #flushBehind(): void {
    this.flush().catch(this.#options.onFailure);
  }
}
