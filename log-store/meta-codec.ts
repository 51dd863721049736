import { type ByteReader, BytesError, type ByteWriter } from '../base/bytes.ts';
import { type Disk, isDiskId } from '../raft/core/disk.ts';
import { decodeMembership, encodeMembership } from '../raft/core/membership-codec.ts';
import type { SnapshotMeta } from '../raft/core/snapshot.ts';
import type { TermRun } from '../raft/core/term-runs.ts';
import {
  type HardState,
  isNodeId,
  type LogIndex,
  logIndex,
  nodeId,
  type Term,
  term,
} from '../raft/core/types.ts';
import {
  frame,
  frameKind,
  readInteger,
  readText,
  unframe,
  writeInteger,
  writeText,
} from './frame-codec.ts';

/**
 * Raised when a record or key changes its meaning, or there is a new one that an older program
 * would overlook. A store of an unknown version is refused.
 */
export const logFormat = 5;
/** `migration/` reads the formats from this one on. */
export const logFormatMin = 2;

/** The node and the cluster that the log belongs to, and its format. */
export interface Identity {
  readonly formatVersion: number;
  readonly clusterId: string;
  readonly nodeId: string;
}

/**
 * The state of the log after a batch. Each batch stores all of it, so it always matches the newest
 * batch that recovery finds.
 */
export interface StoredState {
  /** Number of the batch, from 1; 0 before the first. */
  readonly sequence: number;
  readonly hardState: HardState;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** Checksum of the newest entry's record: the end of the chain. */
  readonly lastChecksum: number;
  /** The indexes of the newest membership entries, ascending; at most `membershipIndexesMax`. */
  readonly membershipIndexes: readonly LogIndex[];
}

/**
 * Raft truncates at most one membership entry, so two would do, but the store does not rely on
 * that. A truncation may leave fewer, and the older ones are not needed then either.
 */
export const membershipIndexesMax = 8;

/** The record that replaces the compacted entries. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  /** The checksum of the last compacted record, from which the chain of checksums continues. */
  readonly checksum: number;
}

/** The newest batch that was reported durable. See `DurableMarker`. */
export interface DurableMark {
  readonly sequence: number;
  readonly term: Term;
  readonly lastIndex: LogIndex;
}

export function encodeIdentity(identity: Identity): Uint8Array {
  return frame(frameKind.identity, (body) =>
    writeText(writeText(body.u32(identity.formatVersion), identity.clusterId), identity.nodeId),
  );
}

export function decodeIdentity(bytes: Uint8Array): Identity | null {
  return unframe(bytes, frameKind.identity, (body) => ({
    formatVersion: body.u32(),
    clusterId: readText(body),
    nodeId: readText(body),
  }));
}

export function encodeDisk({ id, isNew }: Disk): Uint8Array {
  return frame(frameKind.disk, (body) => writeText(body, id).u8(isNew ? 1 : 0));
}

export function decodeDisk(bytes: Uint8Array): Disk | null {
  return unframe(bytes, frameKind.disk, (body) => {
    const id = readText(body);
    if (!isDiskId(id)) throw new BytesError(`${id} is not a valid disk id`);
    return { id, isNew: body.u8() === 1 };
  });
}

export function writeState(body: ByteWriter, state: StoredState): void {
  writeInteger(body, state.sequence);
  writeInteger(body, state.hardState.term);
  writeInteger(body, state.firstIndex);
  writeInteger(body, state.lastIndex);
  // Not used, but part of the format: an index from which a reader may check all entries.
  writeInteger(body, state.firstIndex);
  body.u32(state.lastChecksum);
  // No node id is empty, so the empty text can stand for "no vote".
  writeText(body, state.hardState.votedFor ?? '');
  body.u8(state.membershipIndexes.length);
  for (const index of state.membershipIndexes) writeInteger(body, index);
}

export function readState(body: ByteReader): StoredState {
  const sequence = readInteger(body);
  const hardTerm = term(readInteger(body));
  const firstIndex = logIndex(readInteger(body));
  const lastIndex = logIndex(readInteger(body));
  readInteger(body);
  const lastChecksum = body.u32();
  const vote = readText(body);
  if (vote !== '' && !isNodeId(vote)) throw new BytesError(`${vote} is not a valid node id`);
  const hardState = { term: hardTerm, votedFor: vote === '' ? null : nodeId(vote) };
  const membershipIndexes = readIndexes(body);
  return { sequence, hardState, firstIndex, lastIndex, lastChecksum, membershipIndexes };
}

export function writeTermRun(body: ByteWriter, run: TermRun): void {
  writeInteger(writeInteger(body, run.term), run.firstIndex);
}

export function readTermRun(body: ByteReader): TermRun {
  return { term: term(readInteger(body)), firstIndex: logIndex(readInteger(body)) };
}

/** Must come last in its frame, because the membership has no length of its own. */
export function writeSnapshot(body: ByteWriter, { meta, checksum }: StoredSnapshot): void {
  const { last, membership } = meta;
  writeInteger(writeInteger(body, last.term), last.index);
  body.u32(checksum);
  // No entry has index 0, so 0 means the initial members from node.yaml.
  writeInteger(body, membership?.index ?? 0);
  if (membership !== null) body.bytes(encodeMembership(membership.membership));
}

export function readSnapshot(body: ByteReader): StoredSnapshot {
  const last = { term: term(readInteger(body)), index: logIndex(readInteger(body)) };
  const checksum = body.u32();
  const index = logIndex(readInteger(body));
  if (index === 0) return { meta: { last, membership: null }, checksum };
  const decoded = decodeMembership(body.rest());
  if (decoded.kind === 'malformed') throw new BytesError(decoded.reason);
  return { meta: { last, membership: { index, membership: decoded.membership } }, checksum };
}

export function encodeDurableMark(mark: DurableMark, writer?: ByteWriter): Uint8Array {
  return frame(
    frameKind.durableMark,
    (body) =>
      writeInteger(writeInteger(writeInteger(body, mark.sequence), mark.term), mark.lastIndex),
    writer,
  );
}

export function decodeDurableMark(bytes: Uint8Array): DurableMark | null {
  return unframe(bytes, frameKind.durableMark, (body) => ({
    sequence: readInteger(body),
    term: term(readInteger(body)),
    lastIndex: logIndex(readInteger(body)),
  }));
}

/** Bytes of an encoded mark; they do not depend on its values. */
export const durableMarkLength = 29;

/** Logs that were written before there were membership entries end before the list. */
function readIndexes(body: ByteReader): readonly LogIndex[] {
  const count = body.left === 0 ? 0 : body.u8();
  if (count > membershipIndexesMax) throw new BytesError(`${count} indexes`);
  return Array.from({ length: count }, () => logIndex(readInteger(body)));
}
