import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import { manifestSchema, type SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';

/**
 * A snapshot without its data: all that Raft and the ledger need to know of the entries up to
 * `index`. A node needs one that its log continues, to start and to pass it on to other nodes.
 */
export type LogStart = Pick<SnapshotManifest, 'index' | 'term' | 'ledger' | 'membership'>;

const startSchema = manifestSchema.pick({
  index: true,
  term: true,
  ledger: true,
  membership: true,
});
const fileSchema = z.object({ version: z.literal(1), starts: z.array(startSchema) });
/** The maximum number of kept starts that the log has yet to reach. */
const unreachedMax = 4;

export function logStartOf({ index, term, ledger, membership }: LogStart): LogStart {
  return { index, term, ledger, membership };
}

/**
 * The starts to keep when one is added, oldest first. The newest start up to `reachedIndex` always
 * stays, because after a crash the log on disk may reach no further.
 */
export function withLogStart(
  starts: readonly LogStart[],
  added: LogStart,
  reachedIndex: number,
): readonly LogStart[] {
  const all = [...starts.filter(({ index }) => index !== added.index), logStartOf(added)];
  const sorted = all.toSorted((left, right) => left.index - right.index);
  return [
    ...sorted.filter(({ index }) => index <= reachedIndex).slice(-1),
    ...sorted.filter(({ index }) => index > reachedIndex).slice(-unreachedMax),
  ];
}

export function encodeLogStarts(starts: readonly LogStart[]): string {
  return encodeChecked({ version: 1, starts });
}

/** Throws on whatever `encodeLogStarts` did not write. */
export function decodeLogStarts(text: string): readonly LogStart[] {
  return fileSchema.parse(decodeChecked(text)).starts as readonly LogStart[];
}
