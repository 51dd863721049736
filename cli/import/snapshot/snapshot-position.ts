import { after, type Clock } from '../../../base/clock.ts';
import {
  lockConflicts,
  missingPrivilegeErrors,
} from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { type TableName, tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { SourcePosition } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import type { OldServer } from '../old-server.ts';
import { droppedErrors } from './read-definitions.ts';
import { refusalNumber, SnapshotSession } from './snapshot-session.ts';

// MySQL does not report the binlog position of a snapshot. So the snapshot must begin at a moment
// when no transaction is between its write to the binlog and its commit in InnoDB.

export interface PositionRequest {
  readonly server: OldServer;
  /** The session in which the snapshot begins. */
  readonly session: SnapshotSession;
  readonly tables: readonly TableName[];
  readonly clock: Clock;
}

export const beginSnapshotSql = 'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY';

/** How long each round looks for a gap between commits. Writers recover from a lock meanwhile. */
const gapSearchMs = 3000;
const gapPollMs = 2;
/** How long a lock is waited for. Writers can queue behind it for that long. */
const lockWaitMs = 1000;
const roundsMax = 10;
const deniedErrors: readonly number[] = [...missingPrivilegeErrors, ErrorNumber.accessDenied];
/** A lock wait timeout, a deadlock, a read-only server, and KILL QUERY. */
const busyErrors: readonly number[] = [
  ...lockConflicts,
  ErrorNumber.optionPreventsStatement,
  ErrorNumber.queryInterrupted,
  ...droppedErrors,
];

/** Begins a consistent snapshot, and returns its position. */
export async function beginAtPosition(request: PositionRequest): Promise<Required<SourcePosition>> {
  const { server, session, tables } = request;
  let isDenied = false;
  for (let round = 0; round < roundsMax; round += 1) {
    const free = await beginBetweenCommits(request);
    if (free !== null) return free;
    // Overlapping writers can starve a read lock, but they queue behind a write lock.
    const mode = round % 2 === 0 ? 'READ' : 'WRITE';
    const list = tables.map((table) => `${tableSql(table)} ${mode}`).join(', ');
    let locked = await beginUnderLock(request, list === '' ? 'DO 0' : `LOCK TABLES ${list}`);
    isDenied = locked === 'denied';
    // The global lock is the last resort: even after it has given up, a table that a long query
    // uses stays blocked until that query ends.
    if (isDenied && !(await hasLongStatement(session)))
      locked = await beginUnderLock(request, 'FLUSH LOCAL TABLES WITH READ LOCK');
    if (typeof locked !== 'string') return locked;
  }
  const remedy = isDenied
    ? 'Grant the account LOCK TABLES'
    : 'End the long transactions that INNODB_TRX in information_schema lists';
  const message = `${server.name} commits without a pause, and its tables could not be locked to begin a snapshot. ${remedy}, then run the same command again`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

/**
 * Takes no lock. If no commit is in progress, everything before the end of the binlog is visible.
 * If the binlog still ends there once the snapshot has begun, nothing else is visible.
 */
async function beginBetweenCommits(
  request: PositionRequest,
): Promise<Required<SourcePosition> | null> {
  const { session, clock } = request;
  const deadline = clock.monotonicMs() + gapSearchMs;
  do {
    const before = await endOfBinlog(request);
    if (await isNothingCommitting(session)) {
      await session.ask(beginSnapshotSql);
      const end = await endOfBinlog(request);
      if (end.file === before.file && end.position === before.position) return end;
    }
    await clock.delay(gapPollMs);
  } while (clock.monotonicMs() < deadline);
  return null;
}

/**
 * From its write to the binlog until its commit, a transaction owns a GTID or counts as anonymous.
 */
async function isNothingCommitting(session: SnapshotSession): Promise<boolean> {
  const [gtids] = await session.ask('SELECT @@GLOBAL.gtid_owned AS owned, @@gtid_mode AS mode');
  if (gtids?.['owned'] !== '') return false;
  if (gtids['mode'] === 'ON') return true;
  const [count] = await session.ask(
    "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'",
  );
  return count?.['value'] === '0';
}

async function beginUnderLock(
  request: PositionRequest,
  lockSql: string,
): Promise<Required<SourcePosition> | 'busy' | 'denied'> {
  const { server, session, clock } = request;
  using locker = await SnapshotSession.atSource(server);
  const [own] = await locker.ask('SELECT CONNECTION_ID() AS id');
  // If this process hangs, the server releases the lock by itself.
  await locker.ask('SET lock_wait_timeout = 1, wait_timeout = 2');
  // The server's timeout applies to each table, and this one to all of them.
  const cancel = after(clock, lockWaitMs, () => {
    session.ask(`KILL QUERY ${own?.['id']}`).catch(() => undefined);
  });
  try {
    await locker.ask(lockSql).finally(cancel);
  } catch (thrown) {
    if (deniedErrors.includes(refusalNumber(thrown))) return 'denied';
    if (busyErrors.includes(refusalNumber(thrown))) return 'busy';
    throw thrown;
  }
  await session.ask(beginSnapshotSql);
  const end = await endOfBinlog(request);
  // Only a session that is still connected has held its lock all the time.
  return await locker.ask('UNLOCK TABLES').then(
    () => end,
    () => 'busy',
  );
}

async function hasLongStatement(session: SnapshotSession): Promise<boolean> {
  const threads = await session.ask('SHOW PROCESSLIST');
  return threads.some(({ info, time }) => info !== undefined && Number(time) > 1);
}

async function endOfBinlog({
  server,
  session,
}: PositionRequest): Promise<Required<SourcePosition>> {
  const [row] = await session.ask(server.binlogStatusSql);
  if (row?.['file'] === undefined)
    throw new ImportError('IMPORT_SOURCE_FAILED', `${server.name} writes no binlog to follow`);
  const gtids = row['executed_gtid_set']?.replaceAll('\n', '') ?? null;
  return { file: row['file'], position: Number(row['position']), gtids };
}
