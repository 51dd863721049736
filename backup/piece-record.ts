import { z } from 'zod';
import { fromUtf8, utf8 } from '../base/bytes.ts';
import { decodeChecked, encodeChecked } from '../base/checked-json.ts';
import { CommittedMarks } from '../mysql-bridge/replication/ledger/committed-marks.ts';
import {
  decodeCheckpoint,
  encodeCheckpoint,
} from '../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import type { LedgerRecord, MarkLimits } from '../mysql-bridge/replication/ledger/ledger-state.ts';

const count = z.number().int().nonnegative();
const time = z.iso.datetime().nullable();
const snapshotSchema = z.object({
  index: count,
  reachesAtMost: count,
  bytes: count,
  takenBy: z.string(),
  takenAt: z.iso.datetime(),
  mysqlVersion: z.string(),
});
const settingsSchema = z.object({
  /** The first log index that was copied while the cluster had these settings. */
  firstIndex: count,
  mysqlSeries: z.string(),
  /** The options of `mysql.options` that results depend on. */
  options: z.record(z.string(), z.string()).readonly(),
});
const identitySchema = z.object({
  /**
   * 1: begun by release 0.1.0, and continued so that it can still read it. 2: the log is
   * compressed.
   */
  version: z.literal([1, 2]),
  /** Empty if `archive.json` was lost without a copy. */
  clusterId: z.string(),
  /** First log index of the newest piece: without that one, the end is missing. */
  newestPiece: count,
  /** First log index of the oldest piece. Older ones do not count, and are being removed. */
  oldestPiece: count.default(1),
  /** The snapshots that were copied completely, oldest first. */
  snapshots: z.array(snapshotSchema).readonly().default([]),
  suspicions: z.record(z.string(), z.string()).default({}),
  /** Oldest first. Empty in a backup that release 0.1.0 wrote. */
  serverSettings: z.array(settingsSchema).readonly().default([]),
  provenAt: time.default(null),
  /** Why the last proof failed; null if it passed, or there was none. */
  proofFailure: z.string().nullable().default(null),
  /** A random id of the backup process that opened the archive last. Any other must stop. */
  writer: z.string().default(''),
});

/** What an archive says of itself, in `archive.json`. */
export type ArchiveIdentity = Readonly<z.infer<typeof identitySchema>>;
export type ArchivedSnapshot = Readonly<z.infer<typeof snapshotSchema>>;
export type RecordedSettings = Readonly<z.infer<typeof settingsSchema>>;

const pieceSchema = z.object({
  version: z.literal(1),
  /** Log indexes, both included. */
  first: count,
  last: count,
  /** Where the piece before ends, if no node had the entries in between any more. */
  previousLast: count.optional(),
  /** The length of the piece before compression. Bytes after these do not count. */
  bytes: count,
  crc32: count,
  logHash: z.string(),
  /** When transactions in it committed, by the clocks of their primaries. */
  earliestCommit: time,
  latestCommit: time,
  /** Whatever was acknowledged before this is at or below `last`. */
  completeUntil: time,
  /** All transactions of the log up to `last`. */
  committed: z.string(),
  /** What the log held before the piece, as a ledger keeps it. */
  before: z.string(),
  /** The id of the writer. It gives a manifest that a successor writes again a new ETag. */
  writer: z.string().optional(),
});

/** The manifest of one piece, beside it. */
export type PieceRecord = Readonly<z.infer<typeof pieceSchema>>;

/** A ledger's marks are for searches in a log, and each piece has its own set. */
export const noMarks: MarkLimits = {
  markEntries: Number.MAX_SAFE_INTEGER,
  markBytes: Number.MAX_SAFE_INTEGER,
  marksMax: 4,
};

export function emptyIdentity(clusterId: string): ArchiveIdentity {
  return identitySchema.parse({ version: 2, clusterId, newestPiece: 0 });
}

/** Indexes have the same length, so that names are in the order of the log. */
export function pieceName(first: number): string {
  return String(first).padStart(15, '0');
}

/** The object with the bytes of a piece from `offset` on. */
export function partName(first: number, offset: number): string {
  return `${pieceName(first)}${offset === 0 ? '' : `.${offset}`}.log`;
}

/** Null unless this is a part of that piece, and not its first. */
export function laterPartOffset(name: string, first: number): number | null {
  const [, piece, offset] = /^(\d{15})\.(\d+)\.log$/.exec(name) ?? [];
  return piece === pieceName(first) ? Number(offset) : null;
}

export function firstOfPiece(fileName: string): number | null {
  const [, digits] = /^(\d{15})\.json$/.exec(fileName) ?? [];
  return digits === undefined ? null : Number(digits);
}

export function encodePieceRecord(record: PieceRecord): Uint8Array {
  return utf8(encodeChecked(record));
}

/** Null when it is damaged. */
export function decodePieceRecord(bytes: Uint8Array | null): PieceRecord | null {
  return pieceSchema.safeParse(checked(bytes)).data ?? null;
}

export function encodeArchiveIdentity(identity: ArchiveIdentity): Uint8Array {
  return utf8(encodeChecked(identity));
}

/** Null when it is damaged. */
export function decodeArchiveIdentity(bytes: Uint8Array | null): ArchiveIdentity | null {
  return identitySchema.safeParse(checked(bytes)).data ?? null;
}

export function encodeBefore(record: LedgerRecord): string {
  return encodeCheckpoint({ ...record, marks: new CommittedMarks(noMarks.marksMax) });
}

/** Null when it is damaged. */
export function decodeBefore({ before }: PieceRecord): LedgerRecord | null {
  const finding = decodeCheckpoint(before, noMarks.marksMax);
  return finding.kind === 'found' ? finding.record : null;
}

function checked(bytes: Uint8Array | null): unknown {
  try {
    return bytes && decodeChecked(fromUtf8(bytes));
  } catch {
    return null;
  }
}
