import { codeOf } from '../../base/errors.ts';
import { decodeEntryPayload } from '../../mysql-bridge/formats/binlog/entry-payload.ts';
import { decisionUuid } from '../../mysql-bridge/replication/ledger/decision-uuid.ts';
import {
  decisionCountOf,
  type ReplayDecision,
} from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { decisionOfEvents } from '../../mysql-bridge/replication/replay/decisions/decision-events.ts';
import { type Entry, EntryKind } from '../../raft/core/entry.ts';
import { decodeBefore, type SegmentManifest } from './manifests.ts';
import { readSegmentContent } from './segment-content.ts';
import type { StoredBackup } from './stored-backup.ts';

/**
 * The operator's decisions after a restore point, oldest first. A decision comes later than its
 * transaction, so a restore to a time between the two needs it as well. Damage after the restore
 * point is not an error: without its decision, the restore stops at the transaction.
 */
export async function decisionsAfter(
  { store, segments }: Pick<StoredBackup, 'store' | 'segments'>,
  last: number,
): Promise<readonly ReplayDecision[]> {
  const later = segments.filter((segment) => segment.last > last);
  const counts = later.map(countBefore);
  const decisions: ReplayDecision[] = [];
  for (const [at, segment] of later.entries()) {
    if (counts[at] !== null && counts[at] === counts[at + 1]) continue;
    try {
      const { entries } = await readSegmentContent(store, segment);
      decisions.push(...entries.filter(({ index }) => index > last).flatMap(decisionsOf));
    } catch (thrown) {
      if (codeOf(thrown) !== 'BACKUP_DAMAGED') throw thrown;
    }
  }
  return decisions;
}

function countBefore(segment: SegmentManifest): bigint | null {
  const before = decodeBefore(segment);
  return before && decisionCountOf(before.committed);
}

function decisionsOf({ kind, payload }: Entry): readonly ReplayDecision[] {
  if (kind !== EntryKind.data) return [];
  const { gtid, fragment, events } = decodeEntryPayload(payload);
  const isDecision = gtid.serverUuid === decisionUuid && fragment === 0;
  const decision = isDecision ? decisionOfEvents(events) : null;
  return decision === null ? [] : [decision];
}
