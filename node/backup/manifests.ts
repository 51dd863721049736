import { z } from 'zod';
import { fromUtf8, utf8 } from '../../base/bytes.ts';
import { decodeChecked, encodeChecked } from '../../base/checked-json.ts';
import { CommittedMarks } from '../../mysql-bridge/replication/ledger/committed-marks.ts';
import {
  decodeCheckpoint,
  encodeCheckpoint,
} from '../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import type {
  LedgerRecord,
  MarkLimits,
} from '../../mysql-bridge/replication/ledger/ledger-state.ts';

const count = z.number().int().nonnegative();
const time = z.iso.datetime().nullable();
const snapshotSchema = z.object({
  index: count,
  reachesAtMost: count,
  bytes: count,
  takenBy: z.string(),
  /** By the clock of `takenBy`. It is part of the snapshot's name, so it is never corrected. */
  takenAt: z.iso.datetime(),
  /**
   * When its copy into the backup began, by the clocks of most nodes. Version 0.6.0 and earlier
   * omit it.
   */
  copiedAt: z.iso.datetime().optional(),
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
  /** Version 0.1.0 began backups in format 1, and they stay in it. Format 2 compresses the log. */
  version: z.literal([1, 2]),
  /** Empty if `archive.json` was lost without a copy. */
  clusterId: z.string(),
  /** The first log index of the newest segment ("piece" in stored names). It reveals a lost end. */
  newestPiece: count,
  /** The first log index of the oldest segment. Older ones do not count, and are being removed. */
  oldestPiece: count.default(1),
  /** The snapshots that were copied completely, oldest first. */
  snapshots: z.array(snapshotSchema).readonly().default([]),
  /** For each node, the time up to which its snapshots are untrusted. */
  suspicions: z.record(z.string(), z.string()).default({}),
  /** Oldest first. Version 0.1.0 recorded none. */
  serverSettings: z.array(settingsSchema).readonly().default([]),
  provenAt: time.default(null),
  /** The transactions that proofs have covered. Version 0.7.0 and earlier omit it. */
  provenGtids: z.string().optional(),
  /** Why the last test restore failed; null if it passed, or there was none. */
  proofFailure: z.string().nullable().default(null),
  /** A random id of the process that opened the backup last. Any other must stop. */
  writer: z.string().default(''),
});

/** The content of `archive.json`, which describes the backup as a whole. */
export type BackupIdentity = Readonly<z.infer<typeof identitySchema>>;
export type BackupSnapshot = Readonly<z.infer<typeof snapshotSchema>>;
export type RecordedSettings = Readonly<z.infer<typeof settingsSchema>>;

const datedAheadSchema = z.object({
  first: count,
  last: count,
  /** The largest error among their dates is at least this. */
  leastMs: z.number(),
  /** It is at most this; null if that is not known. */
  mostMs: z.number().nullable(),
});
const segmentSchema = z.object({
  version: z.literal(1),
  /** The range of log indexes, inclusive. */
  first: count,
  last: count,
  /** Where the previous segment ends, if no node had the entries in between any more. */
  previousLast: count.optional(),
  /** The length of the segment before compression. Any further bytes are ignored. */
  bytes: count,
  crc32: count,
  logHash: z.string(),
  /** The range of its commit times, by the clocks of the primaries. */
  earliestCommit: time,
  latestCommit: time,
  /** The commits that arrived before their own commit time. Version 0.6.0 and earlier omit it. */
  datedAhead: datedAheadSchema.optional(),
  /** Every commit that was acknowledged before this time is at or below `last`. */
  completeUntil: time,
  /** The GTID set of the log up to `last`. */
  committed: z.string(),
  /** The ledger's checkpoint before the segment. */
  before: z.string(),
  /** The id of the writer. It gives a manifest that a successor writes again a new ETag. */
  writer: z.string().optional(),
});

/** The manifest of one segment, stored next to it. */
export type SegmentManifest = Readonly<z.infer<typeof segmentSchema>>;

/**
 * Disables the ledger's search marks. A backup needs none, because each segment has its GTID set.
 */
export const noMarks: MarkLimits = {
  markEntries: Number.MAX_SAFE_INTEGER,
  markBytes: Number.MAX_SAFE_INTEGER,
  marksMax: 4,
};

export function emptyIdentity(clusterId: string): BackupIdentity {
  return identitySchema.parse({ version: 2, clusterId, newestPiece: 0 });
}

/** Pads the index, so that names sort in log order. */
export function segmentName(first: number): string {
  return String(first).padStart(15, '0');
}

/** The name of the object with the bytes of a segment from `offset` on. */
export function partName(first: number, offset: number): string {
  return `${segmentName(first)}${offset === 0 ? '' : `.${offset}`}.log`;
}

/** Returns the offset in the name of a later part of this segment; null for any other name. */
export function laterPartOffset(name: string, first: number): number | null {
  const [, segment, offset] = /^(\d{15})\.(\d+)\.log$/.exec(name) ?? [];
  return segment === segmentName(first) ? Number(offset) : null;
}

export function firstOfSegment(fileName: string): number | null {
  const [, digits] = /^(\d{15})\.json$/.exec(fileName) ?? [];
  return digits === undefined ? null : Number(digits);
}

export function encodeSegmentManifest(record: SegmentManifest): Uint8Array {
  return utf8(encodeChecked(record));
}

/** Returns null if the manifest is damaged. */
export function decodeSegmentManifest(bytes: Uint8Array | null): SegmentManifest | null {
  return segmentSchema.safeParse(checked(bytes)).data ?? null;
}

export function encodeBackupIdentity(identity: BackupIdentity): Uint8Array {
  return utf8(encodeChecked(identity));
}

/** Returns null if the object is damaged. */
export function decodeBackupIdentity(bytes: Uint8Array | null): BackupIdentity | null {
  return identitySchema.safeParse(checked(bytes)).data ?? null;
}

export function encodeBefore(record: LedgerRecord): string {
  return encodeCheckpoint({ ...record, marks: new CommittedMarks(noMarks.marksMax) });
}

/** Returns the ledger's state before the segment, or null if the checkpoint is damaged. */
export function decodeBefore({ before }: SegmentManifest): LedgerRecord | null {
  const finding = decodeCheckpoint(before, noMarks.marksMax);
  return finding.kind === 'found' ? finding.record : null;
}

/** The log index after which the first transaction that reaches into this segment begins. */
export function settledBefore(segment: SegmentManifest): number {
  return decodeBefore(segment)?.settled.index ?? segment.first - 1;
}

function checked(bytes: Uint8Array | null): unknown {
  try {
    return bytes && decodeChecked(fromUtf8(bytes));
  } catch {
    return null;
  }
}
