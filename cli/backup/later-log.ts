import type { Clock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { stretchesOf } from '../../node/backup/backup-layout.ts';
import { BackupLog, ledgerAt } from '../../node/backup/backup-log.ts';
import { TransactionReader } from '../../node/backup/backup-transactions.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { logIndex } from '../../raft/core/types.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import type { ReadLaterLog } from '../restore/later-writes.ts';
import type { RestorePlan } from '../restore/plan-restore.ts';
import { findLogNodes, type LogNode, readNodeLog } from './cluster-log.ts';

const attemptsMax = 5;

/** Reads the log after a restore point from the nodes, and from the backup what they lack. */
export async function laterLogOf(
  { backup, last, source }: Pick<RestorePlan, 'backup' | 'last' | 'source'>,
  admins: readonly AdminAddress[],
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<ReadLaterLog> {
  // A transaction may have begun before the restore point, and ended after it.
  let next = last === 0 ? 1 : (await ledgerAt(backup, logIndex(last))).record.settled.index + 1;
  const reader = new TransactionReader(logIndex(next));
  const known = new Map(admins.map((admin) => [`${admin.host} ${admin.port}`, admin]));
  type Take = (entry: Entry) => void;

  const readBackup = async (take: Take): Promise<void> => {
    const current = await openBackup(backup.store);
    const stretch = stretchesOf(current.segments).find((segments) =>
      segments.some((segment) => segment.first <= next && next <= segment.last),
    );
    const range = { first: logIndex(next), last: logIndex(stretch?.at(-1)?.last ?? 0), signal };
    for await (const entries of readLog(new BackupLog(current, range.last), range))
      entries.forEach(take);
  };
  /** True at the watermark, which shows that nothing acknowledged is missing. */
  const readNode = async (node: LogNode, take: Take): Promise<boolean> => {
    for await (const frames of readNodeLog(node, { first: next, isFollowed: false, clock }, signal))
      for (const frame of frames) {
        if (frame.kind === 'mark') return true;
        take(frame.entry);
      }
    return false;
  };
  const catchUp = async (take: Take): Promise<boolean> => {
    const nodes = (await findLogNodes(known))
      .filter(({ clusterId }) => clusterId === source.clusterId)
      .filter(({ executed }) => source.wanted.isSubsetOf(GtidSet.parse(executed)))
      .toSorted((one, other) => Number(other.isPrimary) - Number(one.isPrimary));
    const holder = (): LogNode | undefined => nodes.find(({ firstIndex }) => firstIndex <= next);
    if (nodes.length > 0 && holder() === undefined) await readBackup(take);
    const node = holder();
    return node !== undefined && (await readNode(node, take));
  };

  return async (onTransaction) => {
    const take: Take = (entry) => {
      const transaction = reader.take(entry);
      if (transaction !== null) onTransaction(transaction);
      next = entry.index + 1;
    };
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      signal.throwIfAborted();
      try {
        if (await catchUp(take)) return true;
      } catch (thrown) {
        // A node may have gone away, or have removed that part of its log just now.
        if (
          !['ADMIN_REFUSED', 'ADMIN_UNREACHABLE', 'BACKUP_DAMAGED'].includes(codeOf(thrown) ?? '')
        )
          throw thrown;
      }
    }
    return false;
  };
}
