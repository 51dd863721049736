import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { comparePositions } from '../../mysql-bridge/formats/binlog/position.ts';
import type { SourcePosition } from '../import/core/source-position.ts';
import { binlogPositionOf } from '../import/follow/follow-state.ts';
import type { CopyOrigin } from './source.ts';

/**
 * Where following begins; null if that is unknown. The file is empty if only the GTIDs tell it.
 * `lastCommit` and `executed` are what a server on the copy reports. Pure.
 */
export function copyPosition(
  { position: earliest, clone, writer }: CopyOrigin,
  {
    lastCommit,
    executed,
  }: { readonly lastCommit: SourcePosition | null; readonly executed: GtidSet },
): SourcePosition | null {
  // The last commit of an idle server can be in a binlog that has been purged or reset since.
  const isCurrent =
    clone !== null && isOrdered(earliest, lastCommit) && isOrdered(lastCommit, clone.latest);
  const position = (isCurrent ? lastCommit : null) ?? earliest;
  const all = executed.union(GtidSet.parse(earliest?.gtids ?? '')).toString();
  // A clone lacks the GTIDs of statements that changed nothing, such as a DROP TABLE IF EXISTS.
  // They must not be applied after later ones, so a set with gaps cannot say where to go on.
  // With its binlog, a copy has all GTIDs of the source, whose own set may have gaps.
  const mayLackSome = writer === undefined && /:(?!1\b)\d/.test(all);
  const gtids = all === '' || mayLackSome ? null : all;
  return position === null && gtids === null ? null : { file: '', position: 0, ...position, gtids };
}

function isOrdered(first: SourcePosition | null, second: SourcePosition | null): boolean {
  if (first === null || second === null) return true;
  return comparePositions(binlogPositionOf(first), binlogPositionOf(second)) <= 0;
}
