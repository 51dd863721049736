import { assert } from '../../base/assert.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';

/**
 * A span is read as a whole, so this is the least that a read costs. The index has three numbers
 * for each span: 20 MiB for a log of 200 GB.
 */
const spanBytesMax = 256 * 1024;

/**
 * The index of one segment file. A span is a range of bytes with consecutive entries: at most
 * `spanBytesMax`, or one entry. Bytes outside of all spans are batch headers or truncated entries.
 */
export interface Segment {
  readonly number: number;
  /** The offset at which its last batch ends. */
  bytes: number;
  /** For each span: the log index of its first entry, and the offsets of its start and its end. */
  firstIndexes: number[];
  starts: number[];
  ends: number[];
}

export interface Span {
  readonly segment: number;
  readonly firstIndex: LogIndex;
  /** The bytes of the span may go on beyond this entry. */
  readonly lastIndex: LogIndex;
  readonly start: number;
  readonly end: number;
}

export function emptySegment(number: number): Segment {
  return { number, bytes: 0, firstIndexes: [], starts: [], ends: [] };
}

/**
 * Says where each entry is in the segments. The segments have consecutive numbers, there is always
 * one, and the first indexes of all spans ascend.
 */
export class SegmentIndex {
  readonly #segments: Segment[] = [];
  #lastIndex: number;
  /** False after a truncation or a restart: the last span may end with entries that are gone. */
  #mayExtend = false;

  /** A stored segment may still list spans that were truncated after it was stored. */
  constructor(stored: readonly Segment[], lastIndex: LogIndex) {
    assert(stored.length > 0, 'a log has a segment');
    this.#lastIndex = lastIndex;
    for (const segment of stored) {
      this.#dropSpansFrom(segment.firstIndexes[0] ?? Number.POSITIVE_INFINITY);
      this.#segments.push(segment);
    }
    this.#dropSpansFrom(lastIndex + 1);
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  /** The segment that is written to. */
  get active(): Segment {
    return this.#segments.at(-1) as Segment;
  }

  /** The log index of the oldest span, or the next index if there is none. */
  get firstIndex(): LogIndex {
    const oldest = this.#segments.find(({ firstIndexes }) => firstIndexes.length > 0);
    return logIndex(oldest?.firstIndexes[0] ?? this.#lastIndex + 1);
  }

  beginSegment(): void {
    this.#segments.push(emptySegment(this.active.number + 1));
    this.#mayExtend = false;
  }

  /** The active segment has grown by a batch header. */
  addHeader(bytes: number): void {
    this.active.bytes += bytes;
  }

  /** The active segment has grown by the record of the next entry. */
  addRecord(bytes: number): void {
    const segment = this.active;
    const { firstIndexes, starts, ends } = segment;
    const start = segment.bytes;
    segment.bytes += bytes;
    this.#lastIndex += 1;
    if (this.#mayExtend && segment.bytes - (starts.at(-1) ?? 0) <= spanBytesMax) {
      ends[ends.length - 1] = segment.bytes;
      return;
    }
    firstIndexes.push(this.#lastIndex);
    starts.push(start);
    ends.push(segment.bytes);
    this.#mayExtend = true;
  }

  truncate(from: LogIndex): void {
    this.#dropSpansFrom(from);
    this.#lastIndex = from - 1;
    this.#mayExtend = false;
  }

  /** Forgets the segments that have no entry from `firstIndex` on, except for the active one. */
  compact(firstIndex: LogIndex): void {
    if (firstIndex > this.#lastIndex) {
      this.#dropSpansFrom(0);
      this.#lastIndex = firstIndex - 1;
      this.#mayExtend = false;
    }
    const needed = this.#positionOf(Math.max(firstIndex, this.firstIndex));
    this.#segments.splice(0, needed < 0 ? this.#segments.length - 1 : needed);
  }

  /** The spans that have these entries. Later changes of the index do not affect the result. */
  spans(first: LogIndex, last: LogIndex): Iterable<Span> {
    const segments = this.#segments.slice(this.#positionOf(first), this.#positionOf(last) + 1);
    return spansOf(
      segments.map((segment) => ({ ...segment })),
      first,
      last,
    );
  }

  /** About how many bytes of the files come after the start of this entry. */
  bytesFrom(index: LogIndex): number {
    const first = logIndex(Math.max(index, this.firstIndex));
    if (first > this.#lastIndex) return 0;
    const [span] = this.spans(first, logIndex(this.#lastIndex));
    assert(span !== undefined, `a span has entry ${first}`);
    const share = (first - span.firstIndex) / (span.lastIndex - span.firstIndex + 1);
    const later = this.#segments.filter(({ number }) => number >= span.segment);
    const bytes = later.reduce((sum, segment) => sum + segment.bytes, 0);
    return bytes - span.start - Math.floor(share * (span.end - span.start));
  }

  /** The first index of the newest span that begins at least `bytes` before the end, or null. */
  indexBefore(bytes: number): LogIndex | null {
    let found = 0;
    for (const { firstIndexes, starts, ends } of this.#segments.toReversed()) {
      for (let at = firstIndexes.length - 1; at >= 0; at -= 1) {
        found += (ends[at] ?? 0) - (starts[at] ?? 0);
        if (found >= bytes) return logIndex(firstIndexes[at] ?? 0);
      }
    }
    return null;
  }

  /** The position of the segment that has this entry, or -1 if it is before all spans. */
  #positionOf(index: number): number {
    return this.#segments.findLastIndex(
      ({ firstIndexes }) => (firstIndexes[0] ?? index + 1) <= index,
    );
  }

  /** Replaces the lists, because a read may still use the old ones. */
  #dropSpansFrom(from: number): void {
    for (const segment of this.#segments.toReversed()) {
      const kept = segment.firstIndexes.findLastIndex((index) => index < from) + 1;
      segment.firstIndexes = segment.firstIndexes.slice(0, kept);
      segment.starts = segment.starts.slice(0, kept);
      segment.ends = segment.ends.slice(0, kept);
      if (kept > 0) return;
    }
  }
}

function* spansOf(segments: readonly Segment[], first: LogIndex, last: LogIndex): Generator<Span> {
  let previous: Omit<Span, 'lastIndex'> | null = null;
  for (const { number, firstIndexes, starts, ends } of segments) {
    const from = Math.max(
      0,
      firstIndexes.findLastIndex((index) => index <= first),
    );
    for (let at = from; (firstIndexes[at] ?? last + 1) <= last; at += 1) {
      const firstIndex = logIndex(firstIndexes[at] ?? 0);
      if (previous !== null) yield { ...previous, lastIndex: logIndex(firstIndex - 1) };
      previous = { segment: number, firstIndex, start: starts[at] ?? 0, end: ends[at] ?? 0 };
    }
  }
  if (previous !== null) yield { ...previous, lastIndex: last };
}
