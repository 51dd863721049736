import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { ChangesError } from '../errors.ts';
import type { CopySession } from './copy-session.ts';

/**
 * MySQL makes a group of commits visible, and then adds it to `gtid_executed`. No group is between
 * these two steps while no transaction owns a GTID, or while a group waits for its acknowledgement,
 * because that group holds the lock under which both steps happen. On a replica, an applier
 * owns the GTID of its transaction in the same way.
 */
const attemptSql = `SELECT @@GLOBAL.gtid_executed;
  START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY;
  SELECT @@GLOBAL.gtid_owned = '' OR EXISTS (
    SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%');
  SELECT @@GLOBAL.gtid_executed`;
const attemptsMsMax = scaledDeadline(15_000);

/**
 * Begins a transaction, and returns exactly the transactions that it sees. It takes no lock, so it
 * repeats until a snapshot falls between two groups of commits.
 */
export async function beginSnapshot(
  session: Pick<CopySession, 'query'>,
  clock: Clock,
): Promise<GtidSet> {
  const deadlineMs = clock.monotonicMs() + attemptsMsMax;
  while (clock.monotonicMs() < deadlineMs) {
    const [before, isBetweenGroups, afterwards] = (await session.query(attemptSql)).flat();
    if (before === afterwards && isBetweenGroups === '1') return GtidSet.parse(before ?? '');
  }
  throw new ChangesError('CHANGES_UNAVAILABLE', 'the server is too busy to begin a snapshot');
}
