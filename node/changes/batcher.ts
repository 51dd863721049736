import { JsonBytes } from '../../base/json-bytes.ts';
import { sizeText } from '../../base/size-text.ts';
import { ChangesError } from './errors.ts';
import type { EventFormat } from './event-format.ts';

/** Events for a consumer, in order. */
export interface ChangeBatch {
  /** Each event is one line, with its line feed. */
  readonly lines: Buffer;
  /** The cursor after these events. Null if their transaction or initial copy continues. */
  readonly cursor: string | null;
  /** Warnings for the operator of the consumer. */
  readonly warnings?: readonly string[];
}

/** A batch is at most about this large, unless it is a single event. */
const batchBytesMax = 256 * 1024;

/**
 * Collects events into batches. A batch holds either whole transactions, or a part of one that is
 * too large for a batch.
 */
export class ChangeBatcher {
  /** Holds whole transactions, and then events of the one that has not ended. */
  readonly out: JsonBytes = new JsonBytes();
  readonly #format: EventFormat;
  readonly #eventBytesMax: number;
  #wholeEnd = 0;
  #eventsEnd = 0;
  /** The cursor after the whole transactions. */
  #cursor = '';
  #ready: ChangeBatch[] = [];

  constructor(format: EventFormat, eventBytesMax: number) {
    this.#format = format;
    this.#eventBytesMax = eventBytesMax;
  }

  /** Whether a transaction has events, and has not ended. Its newest event is always still here. */
  get isInTransaction(): boolean {
    return this.#eventsEnd > this.#wholeEnd;
  }

  get hasReady(): boolean {
    return this.#ready.length > 0;
  }

  /** Call it after each event that was written to `out`. Throws CHANGES_TOO_LARGE. */
  endEvent(): void {
    const { out } = this;
    const bytes = out.length - this.#eventsEnd;
    if (bytes > this.#eventBytesMax) {
      const message = `an event takes ${sizeText(bytes)}, more than a message may; raise max_message_bytes, or leave its table out`;
      throw new ChangesError('CHANGES_TOO_LARGE', message);
    }
    if (out.length > batchBytesMax) this.flush();
    if (out.length > batchBytesMax && this.isInTransaction)
      this.#ready.push({ lines: out.take(this.#eventsEnd), cursor: null });
    this.#eventsEnd = out.length;
  }

  /** Ends the transaction whose events were written. */
  commit(cursor: string): void {
    if (!this.isInTransaction) return;
    this.#format.appendCursor(this.out, cursor);
    this.#wholeEnd = this.out.length;
    this.#eventsEnd = this.out.length;
    this.#cursor = cursor;
  }

  /** Makes the whole transactions ready, although their batch is not full. */
  flush(): void {
    if (this.#wholeEnd === 0) return;
    this.#ready.push({ lines: this.out.take(this.#wholeEnd), cursor: this.#cursor });
    this.#eventsEnd -= this.#wholeEnd;
    this.#wholeEnd = 0;
  }

  /** Makes a batch without events ready, after all whole transactions. */
  reportCursor(cursor: string): void {
    this.flush();
    this.#ready.push({ lines: Buffer.alloc(0), cursor });
  }

  takeReady(): readonly ChangeBatch[] {
    const ready = this.#ready;
    this.#ready = [];
    return ready;
  }
}
