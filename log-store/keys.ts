import { type LogIndex, logIndex } from '../raft/core/types.ts';

/**
 * The keys in LevelDB: one byte of kind, and for some kinds a big-endian number, so that they sort
 * like their numbers.
 *
 * ```text
 * 0x40             the cluster id, the node id and the format version
 * 0x48             the disk id
 * 0x58             the checkpoint
 * 0x60 number:u64  the index of a full segment
 *
 * written by formats 2 to 4 only:
 * 0x10 index:u64   an entry
 * 0x20 index:u64   the first index of a term
 * 0x30             the state of the log, rewritten by every batch
 * 0x38             the snapshot record, which replaces the compacted entries
 * 0x50             the label of the journal
 * ```
 */
const entryKind = 0x10;
const termRunKind = 0x20;
const segmentKind = 0x60;
const halfBits = 32;

export const stateKey: Uint8Array = Uint8Array.of(0x30);
export const snapshotKey: Uint8Array = Uint8Array.of(0x38);
export const identityKey: Uint8Array = Uint8Array.of(0x40);
export const diskKey: Uint8Array = Uint8Array.of(0x48);
export const journalKey: Uint8Array = Uint8Array.of(0x50);
export const checkpointKey: Uint8Array = Uint8Array.of(0x58);

/** All keys of a kind: `gte` inclusive, `lt` exclusive. */
export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export const entryKeys: KeyRange = wholeKind(entryKind);
export const termRunKeys: KeyRange = wholeKind(termRunKind);
/** Covers every key of the log store. */
export const allKeys: KeyRange = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };

export function entryKey(index: LogIndex): Uint8Array {
  return indexedKey(entryKind, index);
}

export function termRunKey(firstIndex: LogIndex): Uint8Array {
  return indexedKey(termRunKind, firstIndex);
}

export function segmentKey(number: number): Uint8Array {
  return indexedKey(segmentKind, number);
}

/** The index in an entry's key, or null if no entry can have this key. */
export function entryKeyIndex(key: Uint8Array): LogIndex | null {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  if (key.length !== 9 || view.getUint8(0) !== entryKind) return null;
  const index = view.getUint32(1) * 2 ** halfBits + view.getUint32(5);
  return Number.isSafeInteger(index) && index > 0 ? logIndex(index) : null;
}

function indexedKey(kind: number, index: number): Uint8Array {
  const key = new Uint8Array(9);
  const view = new DataView(key.buffer);
  view.setUint8(0, kind);
  view.setUint32(1, Math.floor(index / 2 ** halfBits));
  view.setUint32(5, index >>> 0);
  return key;
}

function wholeKind(kind: number): KeyRange {
  return { gte: Uint8Array.of(kind), lt: Uint8Array.of(kind + 1) };
}
