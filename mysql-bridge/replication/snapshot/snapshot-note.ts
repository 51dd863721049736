import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import type { SnapshotMeta } from '../../../raft/core/snapshot.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import { decodeCheckpoint } from '../ledger/ledger-checkpoint.ts';
import type { LedgerRecord } from '../ledger/ledger-state.ts';

export const noteName = 'snapshot.json';

const count = z.number().int().nonnegative();
const member = z.looseObject({ id: z.string(), kind: z.string() });

/** Never a way out of the folder. */
export function isBelow(path: string): boolean {
  const [last, ...parts] = path.split('/').toReversed();
  return (
    [...parts, ...(last === '' ? [] : [last])].every(
      (part) => !['', '.', '..', undefined].includes(part),
    ) && path !== ''
  );
}

export const noteSchema = z.object({
  version: z.literal(2),
  /** Every transaction up to this entry of the log is in the copy, and perhaps some behind it. */
  index: count,
  term: count,
  /** None behind this one is. */
  reachesAtMost: count,
  /** What the ledger knew there, as `encodeCheckpoint` writes it. */
  ledger: z.string(),
  /** Of Raft there; null while no entry of the log says who the members are. */
  membership: z
    .object({
      index: count,
      membership: z.object({ incoming: z.array(member), outgoing: z.array(member) }),
    })
    .nullable(),
  mysqlVersion: z.string(),
  takenBy: z.string(),
  takenAt: z.iso.datetime(),
  /** As its file had it: the copy has the accounts of the server that was copied. */
  rootPassword: z.string(),
  /**
   * All that is in `data/`, by its path there, in order. A folder ends with `/`: MySQL needs the
   * empty ones too.
   */
  files: z.array(z.object({ path: z.string().refine(isBelow), bytes: count, crc32: count })),
});

/** What a snapshot says of itself, in `snapshot.json`. */
export type SnapshotNote = Omit<z.infer<typeof noteSchema>, 'membership'> &
  Pick<SnapshotMeta, 'membership'>;

export type SnapshotFile = SnapshotNote['files'][number];

export function encodeNote(note: SnapshotNote): string {
  return encodeChecked(note);
}

/** Throws on whatever `encodeNote` did not write. */
export function decodeNote(text: string): SnapshotNote {
  return noteSchema.parse(decodeChecked(text)) as SnapshotNote;
}

export function bytesOf({ files }: Pick<SnapshotNote, 'files'>): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** What is known of a snapshot before the copy is made. */
export type NoteHead = Omit<SnapshotNote, 'files' | 'reachesAtMost' | 'rootPassword'>;

export function metaOf(note: Pick<SnapshotNote, 'index' | 'term' | 'membership'>): SnapshotMeta {
  return {
    last: { index: logIndex(note.index), term: term(note.term) },
    membership: note.membership,
  };
}

/** What the log held at its index. Throws when the note is damaged. */
export function recordOf(note: SnapshotNote): LedgerRecord {
  const finding = decodeCheckpoint(note.ledger, 4);
  if (finding.kind !== 'found') throw new SnapshotDamagedError(note.index, 'snapshot.json');
  return finding.record;
}
