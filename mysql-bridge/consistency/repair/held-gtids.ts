import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { RebuildMark } from '../../server/mysql-server.ts';

// Decides which transactions of the log are in data that is marked for rebuild. A set that is too
// large loses acknowledged writes, and one that is too small applies them twice. A mark stores
// the kind of its finding only as text, so the phrases below are part of its format on disk.

const anyReset = /gtid_executed was reset|GTIDs were reset|a second time|another place of the log/;
const vanishedText = /^gtid_executed was reset: .* vanished from it$/s;
const reusedText = /^the server handed out /;

export interface HeldFacts {
  readonly mark: RebuildMark;
  /** `gtid_executed` after the cut of the binlog. */
  readonly executed: GtidSet;
  readonly serverUuid: string;
  readonly committed: GtidSet;
  /** The UUID in the last transaction of the log. */
  readonly lastWriter: string | null;
  /** Whether `vanishedOf(mark)` is all of the log up to some transaction. */
  readonly isVanishedPrefix: boolean;
}

/** After a reset, `gtid_executed` does not say what the data holds. */
export function wereGtidsReset({ reason }: Pick<RebuildMark, 'reason'>): boolean {
  return anyReset.test(reason);
}

/** What the server was seen to have before a reset, which itself makes all commits durable. */
export function vanishedOf({ reason, gtids }: RebuildMark): GtidSet {
  return GtidSet.parse(vanishedText.test(reason) ? gtids : '');
}

/** Returns null if nobody can tell. The caller checks that the result has no gaps. */
export function heldGtids(facts: HeldFacts): GtidSet | null {
  const { mark, committed } = facts;
  if (mark.heldGtids !== undefined) return GtidSet.parse(mark.heldGtids);
  const logged = facts.executed.intersect(committed);
  if (!wereGtidsReset(mark)) return logged;
  const vanished = vanishedOf(mark);
  if (committed.isSubsetOf(vanished) || wroteLastBeforeReset(facts)) return committed;
  // A server commits in the order of the log, so a commit after the reset shows how far it came.
  const wentOn = facts.isVanishedPrefix && !vanished.isEmpty && !logged.isSubsetOf(vanished);
  return wentOn ? vanished.union(logged) : null;
}

/**
 * A reset waits for the commits in progress. Afterwards a primary repeats its own GTIDs, which the
 * log refuses. So whatever the log has of that primary is in its data.
 */
function wroteLastBeforeReset({ mark, executed, serverUuid, lastWriter }: HeldFacts): boolean {
  // A former primary that was restarted may have lost its last commits. A mark of version 0.3.0
  // rules that out only if the server was still handing out GTIDs.
  if (lastWriter !== serverUuid || mark.wasPrimary === false) return false;
  const hasOwn = ({ sources }: GtidSet): boolean =>
    sources.some((source) => source.serverUuid === serverUuid);
  if (reusedText.test(mark.reason)) return hasOwn(GtidSet.parse(mark.gtids));
  return mark.wasPrimary === true && hasOwn(vanishedOf(mark)) && !hasOwn(executed);
}
