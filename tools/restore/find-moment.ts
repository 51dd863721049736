import { endOf, spanOf, stretchesOf } from '../../backup/archive-plan.ts';
import type { Archive } from '../../backup/archive-state.ts';
import { type ArchivedTransaction, transactionsOf } from '../../backup/archived-transactions.ts';
import { BackupError } from '../../backup/errors.ts';
import type { PieceRecord } from '../../backup/piece-record.ts';
import { assertNever } from '../../base/assert.ts';
import { codeOf } from '../../base/errors.ts';
import { BinlogError } from '../../mysql-bridge/formats/binlog/binlog-error.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { asTyped } from '../text/own-command.ts';
import { timeText } from '../text/time-text.ts';
import { statementMatcher } from './statement-search.ts';
import { transactionTable } from './transaction-text.ts';

/** The restore point as the user has specified it. */
export type WantedMoment =
  | { readonly kind: 'end' }
  | { readonly kind: 'to-time'; readonly ms: number }
  | { readonly kind: 'to-gtid' | 'before-gtid'; readonly gtid: string }
  | { readonly kind: 'before'; readonly statement: string };

/** The transactions on both sides of a log index; null where the backup has none. */
export interface MomentNeighbours {
  readonly previous: ArchivedTransaction | null;
  readonly next: ArchivedTransaction | null;
}

/** If several statements match, at most this many of the newest are listed. */
const matchesMax = 50;

/** The last log index to restore. Rejects with RESTORE_MOMENT_UNKNOWN or BACKUP_DAMAGED. */
export async function findMoment(archive: Archive, wanted: WantedMoment): Promise<LogIndex> {
  switch (wanted.kind) {
    case 'end':
      return endOfLog(archive);
    case 'to-time':
      return await findTime(archive, wanted.ms);
    case 'to-gtid':
      return (await findGtid(archive, wanted.gtid)).finalIndex;
    case 'before-gtid':
      return before(await findGtid(archive, wanted.gtid));
    case 'before':
      return before(await findStatement(archive, wanted.statement));
    default:
      return assertNever(wanted);
  }
}

/** Damage after `last` is tolerated, and makes `next` null. */
export async function neighboursOf(archive: Archive, last: number): Promise<MomentNeighbours> {
  const pieces = stretchesOf(archive.pieces).find((one) => last <= (one.at(-1)?.last ?? 0)) ?? [];
  const from = pieces.findLast((segment) => segment.last <= last && segment.latestCommit !== null);
  let previous: ArchivedTransaction | null = null;
  try {
    for await (const one of transactionsOf({ ...archive, pieces }, from ?? pieces[0])) {
      if (one.finalIndex > last) return { previous, next: one };
      previous = one;
    }
  } catch (thrown) {
    if (codeOf(thrown) !== 'BACKUP_DAMAGED' || previous?.finalIndex !== last) throw thrown;
  }
  return { previous, next: null };
}

function endOfLog({ pieces }: Archive): LogIndex {
  return logIndex(pieces.at(-1)?.last ?? 0);
}

async function findTime(whole: Archive, ms: number): Promise<LogIndex> {
  const pieces = stretchesOf(whole.pieces).find(
    (one) => ms <= Date.parse(endOf(one.at(-1) ?? null) ?? ''),
  );
  if (pieces === undefined) {
    const end = endOf(whole.pieces.at(-1) ?? null);
    throw unknown(
      `${timeText(ms)} is after the end of the backup${end === null ? '' : `, ${timeText(end)}`}: leave out --to-time to restore all of it`,
    );
  }
  const archive = { ...whole, pieces };
  const since = spanOf(pieces, whole.identity)?.since ?? null;
  if (since !== null && ms < Date.parse(since))
    throw unknown(
      `the backup does not cover ${timeText(ms)}: the next restorable time is about ${timeText(since)}`,
    );
  const isLater = ({ latestCommit }: PieceRecord): boolean =>
    latestCommit !== null && Date.parse(latestCommit) > ms;
  for await (const one of transactionsOf(archive, pieces.find(isLater)))
    if (one.commitMs > ms) return before(one);
  return endOfLog(archive);
}

async function findGtid(archive: Archive, wanted: string): Promise<ArchivedTransaction> {
  const only = gtidIn(wanted);
  const hasIt = ({ committed }: PieceRecord): boolean => only.isSubsetOf(GtidSet.parse(committed));
  const text = only.toString();
  for await (const one of transactionsOf(archive, archive.pieces.find(hasIt)))
    if (one.gtid === text) return one;
  throw unknown(`the backup has no transaction ${text}`);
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

async function findStatement(archive: Archive, wanted: string): Promise<ArchivedTransaction> {
  const matches = statementMatcher(wanted);
  const found: ArchivedTransaction[] = [];
  for await (const one of transactionsOf(archive, archive.pieces[0]))
    if (one.statement !== null && matches(one.statement) && found.push(one) > matchesMax)
      found.shift();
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

function before({ firstIndex }: ArchivedTransaction): LogIndex {
  return logIndex(firstIndex - 1);
}

function unknown(message: string): BackupError {
  return new BackupError('RESTORE_MOMENT_UNKNOWN', message);
}
