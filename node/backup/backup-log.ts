import { assert } from '../../base/assert.ts';
import { LedgerState } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import { type ReadableLog, readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { BackupError } from './errors.ts';
import { decodeBefore, noMarks, type SegmentManifest, segmentName } from './manifests.ts';
import { readSegmentContent } from './segment-content.ts';
import type { StoredBackup } from './stored-backup.ts';

/** The dump and its look-ahead may read different segments. This bounds the memory of a restore. */
const segmentsKept = 2;

/**
 * Presents a backup as a committed log that ends at `last`. Later entries are invisible to its
 * readers.
 */
export class BackupLog implements ReadableLog {
  readonly status: ReadableLog['status'];
  readonly #backup: Pick<StoredBackup, 'store' | 'segments'>;
  /** The cached segments, with the most recently used one last. */
  readonly #kept = new Map<number, Promise<readonly Entry[]>>();

  constructor(
    backup: Pick<StoredBackup, 'store' | 'segments'>,
    last: LogIndex,
    first: number = backup.segments[0]?.first ?? 1,
  ) {
    this.#backup = backup;
    this.status = {
      firstIndex: logIndex(first),
      lastIndex: last,
      commitIndex: last,
      leaderReadyIndex: last,
      isTailDecided: true,
    };
  }

  async read(range: {
    readonly first: LogIndex;
    readonly last: LogIndex;
    readonly bytesMax: number;
  }): Promise<readonly Entry[]> {
    const { first, last, bytesMax } = range;
    const segment = segmentAt(this.#backup.segments, first);
    const entries = await this.#entriesOf(segment);
    const found: Entry[] = [];
    let bytes = 0;
    for (let at = first - segment.first; bytes < bytesMax; at += 1) {
      const entry = entries[at];
      if (entry === undefined || entry.index > last) break;
      found.push(entry);
      bytes += entry.payload.length;
    }
    return found;
  }

  /** The log never changes, so there is nothing to subscribe to. */
  onProgress(): () => void {
    return () => undefined;
  }

  #entriesOf(segment: SegmentManifest): Promise<readonly Entry[]> {
    const known = this.#kept.get(segment.first);
    if (known !== undefined) {
      this.#kept.delete(segment.first);
      this.#kept.set(segment.first, known);
      return known;
    }
    const entries = readSegmentContent(this.#backup.store, segment).then((content) => {
      if (content.damage !== null) throw new BackupError('BACKUP_DAMAGED', content.damage);
      return content.entries;
    });
    this.#kept.set(segment.first, entries);
    const [oldest] = this.#kept.keys();
    if (this.#kept.size > segmentsKept && oldest !== undefined) this.#kept.delete(oldest);
    return entries;
  }
}

/** Returns the segment with this log index. Throws BACKUP_DAMAGED if there is none. */
export function segmentAt(segments: readonly SegmentManifest[], index: number): SegmentManifest {
  let low = 0;
  let high = segments.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((segments[middle]?.last ?? 0) < index) low = middle + 1;
    else high = middle;
  }
  const segment = segments[low];
  if (segment !== undefined && segment.first <= index) return segment;
  throw new BackupError('BACKUP_DAMAGED', `no segment has log index ${index}`);
}

/** Computes the ledger's state at `last` from the segment that contains that index. */
export async function ledgerAt(
  backup: Pick<StoredBackup, 'store' | 'segments'>,
  last: LogIndex,
): Promise<LedgerState> {
  // After a snapshot, the next segment's manifest may be the only record of the state at `last`.
  const next = backup.segments.find((one) => one.first === last + 1);
  const segment = next ?? segmentAt(backup.segments, last);
  const before = decodeBefore(segment);
  if (before === null) {
    const message = `${segmentName(segment.first)}.json does not say what was before it`;
    throw new BackupError('BACKUP_DAMAGED', message);
  }
  const state = new LedgerState(before, noMarks);
  const first = logIndex(before.settled.index + 1);
  for await (const entries of readLog(new BackupLog(backup, last), { first, last }))
    for (const entry of entries) state.take(entry);
  assert(state.index === last, 'the log was read to its end');
  return state;
}
