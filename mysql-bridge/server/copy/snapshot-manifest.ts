import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import type { SnapshotMeta } from '../../../raft/core/snapshot.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import { decodeCheckpoint } from '../../replication/ledger/ledger-checkpoint.ts';
import type { LedgerRecord } from '../../replication/ledger/ledger-state.ts';

export const manifestName = 'snapshot.json';

const count = z.number().int().nonnegative();
const member = z.looseObject({ id: z.string(), kind: z.string() });

/** Whether a path is relative, and cannot lead out of its directory. */
export function isBelow(path: string): boolean {
  const [last, ...parts] = path.split('/').toReversed();
  return (
    [...parts, ...(last === '' ? [] : [last])].every(
      (part) => !['', '.', '..', undefined].includes(part),
    ) && path !== ''
  );
}

export const manifestSchema = z.object({
  version: z.literal(2),
  /** The copy has every transaction up to this log index, and perhaps some later ones. */
  index: count,
  term: count,
  /** The copy has no transaction after this log index. */
  reachesAtMost: count,
  /** The ledger's state at `index`, as `encodeCheckpoint` writes it. */
  ledger: z.string(),
  /** Raft's membership at `index`; null if the log has no membership entry yet. */
  membership: z
    .object({
      index: count,
      membership: z.object({ incoming: z.array(member), outgoing: z.array(member) }),
    })
    .nullable(),
  mysqlVersion: z.string(),
  takenBy: z.string(),
  takenAt: z.iso.datetime(),
  /** The duration of the copy and its verification. Version 0.4.0 and earlier stored none. */
  tookMs: count.optional(),
  /** The root password of the copied server, whose accounts the copy contains. */
  rootPassword: z.string(),
  /**
   * The contents of `data/`, sorted by relative path. Directories end with `/`, and are listed
   * because MySQL needs the empty ones too.
   */
  files: z.array(z.object({ path: z.string().refine(isBelow), bytes: count, crc32: count })),
});

/** The manifest of a snapshot, stored in `snapshot.json`. */
export type SnapshotManifest = Omit<z.infer<typeof manifestSchema>, 'membership'> &
  Pick<SnapshotMeta, 'membership'>;

export type SnapshotFile = SnapshotManifest['files'][number];

export function encodeManifest(manifest: SnapshotManifest): string {
  return encodeChecked(manifest);
}

/** Throws if the text is not an intact manifest. */
export function decodeManifest(text: string): SnapshotManifest {
  return manifestSchema.parse(decodeChecked(text)) as SnapshotManifest;
}

export function bytesOf({ files }: Pick<SnapshotManifest, 'files'>): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** The fields of the manifest that are known before the copy is made. */
export type ManifestHead = Omit<SnapshotManifest, 'files' | 'reachesAtMost' | 'rootPassword'>;

export function metaOf(
  manifest: Pick<SnapshotManifest, 'index' | 'term' | 'membership'>,
): SnapshotMeta {
  return {
    last: { index: logIndex(manifest.index), term: term(manifest.term) },
    membership: manifest.membership,
  };
}

/** Returns the ledger's state at the snapshot's index. Throws if the manifest is damaged. */
export function recordOf(manifest: Pick<SnapshotManifest, 'index' | 'ledger'>): LedgerRecord {
  const finding = decodeCheckpoint(manifest.ledger, 4);
  if (finding.kind !== 'found') throw new SnapshotDamagedError(manifest.index, 'snapshot.json');
  return finding.record;
}
