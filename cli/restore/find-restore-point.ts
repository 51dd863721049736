import { assertNever } from '../../base/assert.ts';
import { codeOf } from '../../base/errors.ts';
import { BinlogError } from '../../mysql-bridge/formats/binlog/binlog-error.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { hasTrustedStart, stretchesOf } from '../../node/backup/backup-layout.ts';
import {
  type BackupTransaction,
  groupsFromEnd,
  transactionsOf,
} from '../../node/backup/backup-transactions.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { crossingOf } from '../../node/backup/log-times.ts';
import { type SegmentManifest, settledBefore } from '../../node/backup/manifests.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { asTyped } from '../text/own-command.ts';
import { findTime, type RestorePoint, type WantedTime } from './find-time.ts';
import { statementMatcher } from './statement-search.ts';
import { transactionTable } from './transaction-text.ts';

/** The restore point as the user has specified it. */
export type WantedRestorePoint =
  | { readonly kind: 'end' }
  | ({ readonly kind: 'to-time' } & WantedTime)
  | { readonly kind: 'to-gtid' | 'before-gtid'; readonly gtid: string }
  | { readonly kind: 'before'; readonly statement: string };

/** The transactions on both sides of a log index; null where the backup has none. */
export interface RestorePointNeighbours {
  readonly previous: BackupTransaction | null;
  readonly next: BackupTransaction | null;
}

/** Follows the search for a statement, which reads the whole log. It may throw to end it. */
export type SearchWatch = (share: number, newestMatch: BackupTransaction | undefined) => void;

/** If several statements match, at most this many of the newest are listed. */
const matchesMax = 50;

/** Rejects with RESTORE_MOMENT_UNKNOWN or BACKUP_DAMAGED. */
export async function findRestorePoint(
  backup: StoredBackup,
  wanted: WantedRestorePoint,
  watch?: SearchWatch,
): Promise<RestorePoint> {
  switch (wanted.kind) {
    case 'end':
      return { last: endOfLog(backup) };
    case 'to-time':
      return await findTime(backup, wanted);
    case 'to-gtid':
      return { last: (await findGtid(backup, wanted.gtid)).finalIndex };
    case 'before-gtid':
      return { last: before(await findGtid(backup, wanted.gtid)) };
    case 'before':
      return { last: before(await findStatement(backup, wanted.statement, watch)) };
    default:
      return assertNever(wanted);
  }
}

/** Whether the newest part of a backup has the restore point, and a snapshot that leads to it. */
export function coversRestorePoint(newest: StoredBackup, wanted: WantedRestorePoint): boolean {
  if (wanted.kind === 'before') return false;
  if (wanted.kind === 'end') return hasTrustedStart(endOfLog(newest), newest);
  const { segments } = newest;
  if (wanted.kind === 'to-time' && !crossingOf(segments, wanted.ms).isSettled) return false;
  const segment =
    wanted.kind === 'to-time'
      ? segments[crossingOf(segments, wanted.ms).at]
      : segments.find(has(gtidIn(wanted.gtid)));
  const earliest = segment === undefined ? endOfLog(newest) : settledBefore(segment);
  return segment !== segments[0] && hasTrustedStart(earliest, newest);
}

/** Damage after `last` is tolerated, and makes `next` null. */
export async function neighboursOf(
  backup: StoredBackup,
  last: number,
): Promise<RestorePointNeighbours> {
  const segments =
    stretchesOf(backup.segments).find((one) => last <= (one.at(-1)?.last ?? 0)) ?? [];
  const from = segments.findLast(
    (segment) => segment.last <= last && segment.latestCommit !== null,
  );
  let previous: BackupTransaction | null = null;
  try {
    for await (const one of transactionsOf({ ...backup, segments }, from ?? segments[0])) {
      if (one.finalIndex > last) return { previous, next: one };
      previous = one;
    }
  } catch (thrown) {
    if (codeOf(thrown) !== 'BACKUP_DAMAGED' || previous?.finalIndex !== last) throw thrown;
  }
  return { previous, next: null };
}

function endOfLog({ segments }: StoredBackup): LogIndex {
  return logIndex(segments.at(-1)?.last ?? 0);
}

async function findGtid(backup: StoredBackup, wanted: string): Promise<BackupTransaction> {
  const only = gtidIn(wanted);
  const text = only.toString();
  const first = backup.segments.find(has(only));
  if (first === undefined) throw unknown(`the backup has no transaction ${text}`);
  const segments = backup.segments.filter((one) => one.first <= first.first);
  for await (const one of transactionsOf({ ...backup, segments }, first))
    if (one.gtid === text) return one;
  throw unknown(
    `the backup has ${text} only in a snapshot, so a restore cannot stop there: \`${asTyped('binraft backup verify')}\` lists the times that it covers`,
  );
}

function has(gtids: GtidSet): (segment: SegmentManifest) => boolean {
  return ({ committed }) => gtids.isSubsetOf(GtidSet.parse(committed));
}

function gtidIn(text: string): GtidSet {
  try {
    const set = GtidSet.parse(text);
    if (set.count === 1n) return set;
  } catch (thrown) {
    if (!(thrown instanceof BinlogError)) throw thrown;
  }
  throw unknown(`${text} is not one GTID, such as 3E11FA47-71CA-11E1-9E33-C80AA9429562:23`);
}

async function findStatement(
  backup: StoredBackup,
  wanted: string,
  watch?: SearchWatch,
): Promise<BackupTransaction> {
  const matches = statementMatcher(wanted);
  let found: readonly BackupTransaction[] = [];
  for (const { transactions, share } of groupsFromEnd(backup)) {
    const older: BackupTransaction[] = [];
    for await (const one of transactions)
      if (one.statement !== null && matches(one.statement) && older.push(one) > matchesMax)
        older.shift();
    found = [...older, ...found].slice(-matchesMax);
    if (found.length === matchesMax) break;
    watch?.(share, found.at(-1));
  }
  const [only, ...others] = found;
  if (only === undefined) {
    const hint = `INSERT, UPDATE and DELETE are logged as rows: find their GTID with \`${asTyped('binraft backup log')}\``;
    throw unknown(`the backup has no statement like ${wanted}. ${hint}`);
  }
  if (others.length === 0) return only;
  throw unknown(
    `several statements match; choose one with --before-gtid:\n${transactionTable(found)}`,
  );
}

function before({ firstIndex }: BackupTransaction): LogIndex {
  return logIndex(firstIndex - 1);
}

function unknown(message: string): BackupError {
  return new BackupError('RESTORE_MOMENT_UNKNOWN', message);
}
