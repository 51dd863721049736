import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { numberedKey } from '../keys.ts';

/**
 * The keys of the formats 2 to 4, which version 0.2.0 and earlier wrote:
 *
 * ```text
 * 0x10 index:u64   an entry
 * 0x20 index:u64   the first index of a term
 * 0x30             the state of the log, rewritten by every batch
 * 0x38             the snapshot record, which replaces the compacted entries
 * 0x50             the label of the journal
 * ```
 */
const entryKind = 0x10;
const termRunKind = 0x20;

export const stateKey: Uint8Array = Uint8Array.of(0x30);
export const snapshotKey: Uint8Array = Uint8Array.of(0x38);
export const journalKey: Uint8Array = Uint8Array.of(0x50);

/** All entries come before this key. */
export const entryKeysEnd: Uint8Array = Uint8Array.of(entryKind + 1);
/** All entries and terms come before this key, and nothing else does. */
export const termRunKeysEnd: Uint8Array = Uint8Array.of(termRunKind + 1);

export function entryKey(index: LogIndex): Uint8Array {
  return numberedKey(entryKind, index);
}

export function termRunKey(firstIndex: LogIndex): Uint8Array {
  return numberedKey(termRunKind, firstIndex);
}

/** The index in an entry's key, or null if no entry can have this key. */
export function entryKeyIndex(key: Uint8Array): LogIndex | null {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  if (key.length !== 9 || view.getUint8(0) !== entryKind) return null;
  const index = Number(view.getBigUint64(1));
  return Number.isSafeInteger(index) && index > 0 ? logIndex(index) : null;
}
