import { assertNever } from '../base/assert.ts';
import { BinlogError } from '../mysql-bridge/binlog/binlog-error.ts';
import { formatGtid } from '../mysql-bridge/binlog/gtid.ts';
import { GtidSet } from '../mysql-bridge/binlog/gtid-set.ts';
import { readLog } from '../mysql-bridge/ledger/log-reader.ts';
import { TransactionScan } from '../mysql-bridge/ledger/transaction-scan.ts';
import type { Entry } from '../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import type { Archive } from './archive.ts';
import { ArchiveLog } from './archive-log.ts';
import { endOf, spanOf, stretchesOf } from './archive-plan.ts';
import { BackupError } from './errors.ts';
import { decodeBefore, type PieceRecord } from './piece-record.ts';
import { commitTimeOf, statementOf } from './read-entry.ts';
import { isStatement } from './statement-search.ts';

/** The moment that somebody wants back. */
export type WantedMoment =
  | { readonly kind: 'end' }
  | { readonly kind: 'to-time'; readonly ms: number }
  | { readonly kind: 'to-gtid' | 'before-gtid'; readonly gtid: string }
  | { readonly kind: 'before'; readonly statement: string };

/** A transaction that was looked for. */
export interface FoundTransaction {
  readonly gtid: string;
  readonly firstIndex: LogIndex;
  readonly finalIndex: LogIndex;
  readonly at: string;
  readonly statement: string;
}

/** The last log index before that moment. Rejects with RESTORE_MOMENT_UNKNOWN. */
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

function endOfLog({ pieces }: Archive): LogIndex {
  return logIndex(pieces.at(-1)?.last ?? 0);
}

async function findTime(whole: Archive, ms: number): Promise<LogIndex> {
  const pieces = stretchesOf(whole.pieces).find(
    (one) => ms <= Date.parse(endOf(one.at(-1) ?? null) ?? ''),
  );
  if (pieces === undefined)
    throw unknown(`the backup ends at ${endOf(whole.pieces.at(-1) ?? null) ?? 'its beginning'}`);
  const archive = { ...whole, pieces };
  const since = spanOf(pieces, whole.identity)?.since ?? null;
  if (since !== null && ms < Date.parse(since))
    throw unknown(`the backup has nothing of then: it goes on from ${since}`);
  const isLater = ({ latestCommit }: PieceRecord): boolean =>
    latestCommit !== null && Date.parse(latestCommit) > ms;
  const later = await search(archive, isLater, ({ at }) => Date.parse(at) > ms);
  return later === null ? endOfLog(archive) : before(later);
}

async function findGtid(archive: Archive, wanted: string): Promise<FoundTransaction> {
  const only = gtidIn(wanted);
  const hasIt = ({ committed }: PieceRecord): boolean => only.isSubsetOf(GtidSet.parse(committed));
  const text = only.toString();
  const found = await search(archive, hasIt, ({ gtid }) => gtid === text);
  if (found === null) throw unknown(`the backup has no transaction ${text}`);
  return found;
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

async function findStatement(archive: Archive, wanted: string): Promise<FoundTransaction> {
  const found: FoundTransaction[] = [];
  for (const [piece] of stretchesOf(archive.pieces))
    for await (const each of transactionsFrom(archive, logIndex(piece?.first ?? 1), wanted))
      if (each.statement !== '') found.push(each);
  const [only, ...others] = found;
  if (only === undefined) {
    const hint = 'changes of rows are not there as statements: give --to-time';
    throw unknown(`the backup has no statement like ${wanted}; ${hint}`);
  }
  if (others.length === 0) return only;
  const lines = found.map(({ gtid, at, statement }) => `  ${gtid}  ${at}  ${statement}`);
  const list = lines.slice(-placesMax).join('\n');
  throw unknown(`there are several, choose one with --before-gtid:\n${list}`);
}

/** The newest are shown. */
const placesMax = 50;
const statementMax = 100;

/** The first transaction that fits, from the first piece on that may have one. */
async function search(
  archive: Archive,
  mayHave: (piece: PieceRecord) => boolean,
  fits: (transaction: FoundTransaction) => boolean,
): Promise<FoundTransaction | null> {
  const piece = archive.pieces.find(mayHave);
  const record = piece && decodeBefore(piece);
  if (!record) return null;
  const first = logIndex(record.settled.index + 1);
  for await (const each of transactionsFrom(archive, first, null)) if (fits(each)) return each;
  return null;
}

/** `first`: no transaction straddles it. `wanted`: only statements like it are told. */
async function* transactionsFrom(
  archive: Archive,
  first: LogIndex,
  wanted: string | null,
): AsyncGenerator<FoundTransaction> {
  const ends = stretchesOf(archive.pieces).map((stretch) => stretch.at(-1)?.last ?? 0);
  const last = logIndex(ends.find((end) => end >= first - 1) ?? 0);
  const scan = new TransactionScan(logIndex(first - 1));
  let begun = { at: '', statement: '' };
  for await (const entries of readLog(new ArchiveLog(archive, last), { first, last })) {
    for (const entry of entries) {
      const ms = commitTimeOf(entry);
      if (ms !== null)
        begun = { at: new Date(ms).toISOString(), statement: statementLike(entry, wanted) };
      const transaction = scan.take(entry);
      if (transaction !== null)
        yield { ...transaction, ...begun, gtid: formatGtid(transaction.gtid) };
    }
  }
}

/** Empty when it is another one, or none. */
function statementLike(entry: Entry, wanted: string | null): string {
  const logged = wanted === null ? null : statementOf(entry);
  if (logged === null || wanted === null || !isStatement(wanted, logged)) return '';
  return logged.text.slice(0, statementMax);
}

function before({ firstIndex }: FoundTransaction): LogIndex {
  return logIndex(firstIndex - 1);
}

function unknown(message: string): BackupError {
  return new BackupError('RESTORE_MOMENT_UNKNOWN', message);
}
