import type { Clock } from '../../base/clock.ts';
import { withinDeadline } from '../../base/within-deadline.ts';
import type { ChangeBatch } from '../../node/changes/batcher.ts';
import { type ChangesSink, withGrace } from './changes-sink.ts';

/**
 * A confirmation costs a process or a sync, so it covers all batches that follow each other without
 * a gap. Nodes keep more log behind a named consumer than these bytes.
 */
const unconfirmedMax = { gapMs: 10, ms: 1000, bytes: 8 * 1024 * 1024 } as const;

export interface BatchDelivery {
  readonly sink: ChangesSink;
  /** Gets each cursor up to which the sink has confirmed all events. */
  readonly onConfirmed: (cursor: string) => Promise<void>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Writes the batches to the sink, and has it confirm them between transactions. */
export async function deliverBatches(
  batches: AsyncIterator<ChangeBatch, void>,
  delivery: BatchDelivery,
): Promise<void> {
  const { sink, clock, signal } = delivery;
  const unconfirmed = new Unconfirmed(delivery);
  for (;;) {
    const next = batches.next();
    if (unconfirmed.isWhole && !(await isSoon(next, clock))) await unconfirmed.confirm();
    const { done, value: batch } = await next;
    if (done === true) return;
    if (batch.lines.length > 0) await withGrace(sink.write(batch.lines), delivery);
    unconfirmed.add(batch);
    if (unconfirmed.isDue || signal.aborted) await unconfirmed.confirm();
    if (batch.cursor !== null) signal.throwIfAborted();
  }
}

/** False also at an end or an error, which leave the whole transactions before them valid. */
async function isSoon(next: Promise<IteratorResult<unknown>>, clock: Clock): Promise<boolean> {
  const isBatch = next.then(({ done }) => done !== true).catch(() => false);
  const arrival = isBatch.then(() => undefined);
  return (await withinDeadline(arrival, unconfirmedMax.gapMs, clock)) && (await isBatch);
}

/** What a sink has got since it last confirmed. */
class Unconfirmed {
  readonly #delivery: BatchDelivery;
  #cursor: string | null = null;
  #bytes = 0;
  #sinceMs = 0;

  constructor(delivery: BatchDelivery) {
    this.#delivery = delivery;
  }

  /** It ends with a whole transaction. */
  get isWhole(): boolean {
    return this.#cursor !== null;
  }

  get isDue(): boolean {
    const ageMs = this.#delivery.clock.monotonicMs() - this.#sinceMs;
    return this.#bytes === 0 || this.#bytes >= unconfirmedMax.bytes || ageMs >= unconfirmedMax.ms;
  }

  add({ lines, cursor }: ChangeBatch): void {
    if (this.#bytes === 0) this.#sinceMs = this.#delivery.clock.monotonicMs();
    this.#bytes += lines.length;
    this.#cursor = cursor;
  }

  /** Does nothing in the middle of a transaction. */
  async confirm(): Promise<void> {
    const cursor = this.#cursor;
    if (cursor === null) return;
    const { sink, onConfirmed } = this.#delivery;
    if (this.#bytes > 0) await withGrace(sink.confirm(), this.#delivery);
    [this.#cursor, this.#bytes] = [null, 0];
    await onConfirmed(cursor);
  }
}
