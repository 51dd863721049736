import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { processListSql } from '../../../mysql-bridge/server/sessions/process-list.ts';
import { ChangesError } from '../errors.ts';
import type { CopySession } from './copy-session.ts';

/**
 * MySQL makes a group of commits visible, and then adds it to `gtid_executed`. No group is between
 * these two steps while no transaction owns a GTID, or while a group waits for its acknowledgement,
 * because that group holds the lock under which both steps happen. On a replica, an applier
 * owns the GTID of its transaction in the same way.
 */
const attemptSql = (listsSessions: boolean): string => `SELECT @@GLOBAL.gtid_executed;
  START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY;
  SELECT @@GLOBAL.gtid_owned = ''; ${listsSessions ? `${processListSql};` : ''}
  SELECT @@GLOBAL.gtid_executed`;
const stateColumn = 6;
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
  // A long process list gives more commits the time to spoil an attempt, so only half have it.
  for (
    let listsSessions = false;
    clock.monotonicMs() < deadlineMs;
    listsSessions = !listsSessions
  ) {
    const rows = await session.query(attemptSql(listsSessions));
    const [before, isNoneOwned, afterwards] = [0, 1, -1].map((at) => rows.at(at)?.[0]);
    const isBetweenGroups =
      isNoneOwned === '1' ||
      rows.some((row) => row[stateColumn]?.startsWith('Waiting for semi-sync ACK'));
    if (before === afterwards && isBetweenGroups) return GtidSet.parse(before ?? '');
  }
  throw new ChangesError('CHANGES_UNAVAILABLE', 'the server is too busy to begin a snapshot');
}
