import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf } from '../../../base/errors.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { leadershipView } from '../../replication/role/core/leadership-view.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { RebuildMark } from '../../server/mysql-server.ts';
import { heldGtids, vanishedOf, wereGtidsReset } from './held-gtids.ts';
import type { RepairParts } from './repair-parts.ts';

/** Nodes whose data is marked elect a leader only after many election timeouts. */
const leaderWaitMs = scaledDeadline(60_000);
const leaderPollMs = 200;

/** The log cannot continue this data, so another attempt would fail too. */
export class UnfitDataError extends Error {
  override readonly name = 'UnfitDataError';
}

/**
 * Makes `gtid_executed` of marked data say which transactions of the log it holds, and removes the
 * mark. No row changes. The mark goes last, so an interrupted attempt can be repeated.
 */
export async function keepMarkedData(parts: RepairParts, signal: AbortSignal): Promise<void> {
  const { copies, logger, server } = parts;
  const mark = await server.rebuildMark();
  if (mark === null) throw new UnfitDataError('its data directory was deleted or set aside');
  const index = await untilLogDecided(parts, signal);
  await cutBinlog(parts, mark);
  signal.throwIfAborted();
  await server.start({ ignoresMark: true });
  const dropped = await parts
    .connectAdmin()
    .then((admin) => correctGtids(parts, admin, mark).finally(() => admin.close()))
    .finally(() => server.kill());
  // The data may have rows that no replay of the log would produce.
  await copies?.forbidReplay({ first: index, last: index });
  await server.removeRebuildMark();
  logger.warn('marked-data-kept', { reason: mark.reason, errantGtids: dropped.toString() });
}

/** Returns the leader's commit index. What the server has and the ledger then lacks is errant. */
async function untilLogDecided(
  { clock, ledger, raft }: RepairParts,
  signal: AbortSignal,
): Promise<LogIndex> {
  const untilMs = clock.monotonicMs() + leaderWaitMs;
  while (clock.monotonicMs() < untilMs) {
    const index = await raft.readIndexOfLeader().catch(() => null);
    const { commitIndex, leaderId, peers } = raft.status;
    // A witness answers no reads, but its term has no transactions either.
    const isLedByWitness = peers.some(({ id, kind }) => id === leaderId && kind === 'witness');
    const isCurrent = index === null ? isLedByWitness : index <= commitIndex;
    if (isCurrent && leadershipView(raft.status).isTailDecided) {
      await ledger.caughtUpTo(commitIndex, { signal });
      return commitIndex;
    }
    await clock.delay(leaderPollMs, { signal });
  }
  throw new Error('no leader has confirmed its log; a majority of the nodes must run');
}

async function cutBinlog(parts: RepairParts, mark: RebuildMark): Promise<void> {
  // After a reset, equal GTIDs do not name equal transactions.
  const isComparable = !wereGtidsReset(mark);
  try {
    await parts.cutBinlog((gtid) => isComparable && parts.ledger.hasTransaction(gtid), {
      acceptsErrant: true,
    });
  } catch (cause) {
    if (codeOf(cause) !== 'BINLOG_UNDECIDABLE') throw cause;
    throw new UnfitDataError('its binlog contradicts the log', { cause });
  }
}

/** Returns the GTIDs that were removed from `gtid_executed`. */
async function correctGtids(
  parts: RepairParts,
  admin: ServerAdmin,
  mark: RebuildMark,
): Promise<GtidSet> {
  const executed = GtidSet.parse(await admin.executedGtids());
  const held = await findHeld(parts, { mark, executed, serverUuid: await admin.serverUuid() });
  if (!held.equals(executed)) {
    // A crash in the middle of the replacement leaves no GTIDs at all.
    await parts.server.markForRebuild({ ...mark, heldGtids: held.toString() });
    await admin.replaceExecuted(held.toString());
  }
  await admin.syncToDisk();
  return executed.subtract(held);
}

async function findHeld(
  { ledger }: RepairParts,
  data: { readonly mark: RebuildMark; readonly executed: GtidSet; readonly serverUuid: string },
): Promise<GtidSet> {
  const vanished = vanishedOf(data.mark);
  const isVanishedPrefix =
    ledger.purged.isSubsetOf(vanished) && (await ledger.missingIn(vanished))?.isGap !== true;
  const lastWriter = ledger.lastTransaction?.gtid.serverUuid ?? null;
  const held = heldGtids({ ...data, committed: ledger.committed, lastWriter, isVanishedPrefix });
  if (held === null)
    throw new UnfitDataError('its GTIDs were reset, and nothing shows which transactions it has');
  const lacking = ledger.purged.subtract(held);
  if (!lacking.isEmpty)
    throw new UnfitDataError(`it lacks ${lacking}, which the log no longer has`);
  const { unrecorded, unexplained } = await ledger.gapsIn(held, null);
  if (unexplained !== null)
    throw new UnfitDataError(`it lacks ${formatGtid(unexplained)}, and has later transactions`);
  return held.union(unrecorded);
}
