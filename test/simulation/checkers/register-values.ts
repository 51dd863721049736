import { fromUtf8 } from '../../../base/bytes.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import type { RaftChecker, ViolationSink } from './raft-checker.ts';

interface Write {
  readonly index: number;
  readonly value: string;
}

/**
 * Tracks the values of the registers at each log index, and compares reads with them. An
 * acknowledged write must stay at its reported index (C5, G3), and no write may occur twice (C9).
 */
export class RegisterValues implements RaftChecker {
  readonly #sink: ViolationSink;
  /** By key, ascending. */
  readonly #writes = new Map<string, Write[]>();
  readonly #positions = new Map<string, number>();

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  committed(entry: Entry): void {
    if (entry.kind !== EntryKind.data) return;
    const { key, value } = decodeWrite(entry.payload);
    const earlier = this.#positions.get(value);
    this.#sink.check(
      earlier === undefined,
      'C9',
      () => `${value} is committed at ${earlier} and at ${entry.index}`,
    );
    this.#positions.set(value, entry.index);
    const writes = this.#writes.get(key) ?? [];
    writes.push({ index: entry.index, value });
    this.#writes.set(key, writes);
  }

  /** `value` is null where nothing was written yet. */
  checkRead(read: {
    readonly key: string;
    readonly value: string | null;
    readonly place: number;
  }): void {
    const expected = this.#valueAt(read.key, read.place);
    this.#sink.check(
      expected === read.value,
      'C8',
      () => `${read.key} at ${read.place} was read as ${read.value}, it is ${expected}`,
    );
  }

  checkWrite(write: { readonly value: string; readonly place: number }): void {
    const position = this.#positions.get(write.value);
    this.#sink.check(
      position === write.place,
      'G3',
      () => `${write.value} was acknowledged at ${write.place}, it is at ${position ?? 'no place'}`,
    );
  }

  #valueAt(key: string, position: number): string | null {
    const writes = this.#writes.get(key) ?? [];
    let low = 0;
    let high = writes.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((writes[middle]?.index ?? Infinity) <= position) low = middle + 1;
      else high = middle;
    }
    return writes[low - 1]?.value ?? null;
  }
}

/** A payload has a key, a value that is unique in the run, and padding, separated by spaces. */
export function decodeWrite(payload: Uint8Array): { readonly key: string; readonly value: string } {
  const [key = '', value = ''] = fromUtf8(payload).split(' ', 2);
  return { key, value };
}
