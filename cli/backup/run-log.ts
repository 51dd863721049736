import { counted } from '../../base/counted.ts';
import { codeOf } from '../../base/errors.ts';
import { storedTable } from '../../mysql-bridge/formats/sql/table-names.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { hasLowerCaseNames } from '../../mysql-bridge/server/options/option-names.ts';
import { stretchesOf } from '../../node/backup/backup-layout.ts';
import { type BackupTransaction, transactionsOf } from '../../node/backup/backup-transactions.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import type { RowOperation } from '../../node/backup/row-events.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { intactLog } from '../../node/backup/verify.ts';
import { isAbout } from '../restore/statement-search.ts';
import { transactionTable } from '../restore/transaction-text.ts';
import type { Terminal } from '../text/terminal.ts';
import { timeText } from '../text/time-text.ts';

export interface LogSearch {
  readonly sinceMs: number | null;
  readonly untilMs: number | null;
  /** An empty name stands for all tables of the schema. */
  readonly table: TableName | null;
  readonly only: RowOperation | 'statement' | null;
  /** Matches only changes of at least this many rows. */
  readonly rowsMin: number | null;
  /** The number of newest matches that are shown. */
  readonly limit: number;
  readonly isJson: boolean;
}

interface Matches {
  readonly newest: readonly BackupTransaction[];
  readonly count: number;
}

/** `binraft backup log`: lists the transactions that match. Returns 1 if some may be missing. */
export async function runLog(
  store: ObjectStore,
  search: LogSearch,
  { terminal }: { readonly terminal: Terminal },
): Promise<number> {
  const { sinceMs, untilMs } = search;
  // One segment alone may have been written while a clock was behind.
  let backup = await openBackup(store, ({ segments }) =>
    segments
      .slice(0, 2)
      .every((one) => Date.parse(one.latestCommit ?? '') < (sinceMs ?? -Infinity)),
  );
  const { newest, count } = await findMatches(backup, search).catch(async (thrown: unknown) => {
    if (codeOf(thrown) !== 'BACKUP_DAMAGED') throw thrown;
    backup = await intactLog(backup, () => undefined);
    return await findMatches(backup, search);
  });
  const faults = backup.faults.map(({ what }) => what);
  const isIncomplete = backup.faults.some(
    ({ after, until }) =>
      (after === null || Date.parse(after) <= (untilMs ?? Infinity)) &&
      (until === null || Date.parse(until) >= (sinceMs ?? -Infinity)),
  );
  if (search.isJson) {
    const transactions = newest.map(({ gtid, commitMs, statement, changes }) => ({
      gtid,
      committedAt: new Date(commitMs).toISOString(),
      statement,
      changes,
    }));
    terminal.line(JSON.stringify({ matches: count, transactions, faults }, null, 2));
    return Number(isIncomplete);
  }
  const span = `${sinceMs === null ? '' : ` since ${timeText(sinceMs)}`}${untilMs === null ? '' : ` until ${timeText(untilMs)}`}`;
  const shown =
    count > newest.length ? `; these are the newest ${newest.length} (see --limit)` : '';
  if (count > 0) terminal.line(`${transactionTable(newest)}\n`);
  terminal.line(`Found ${counted(count, 'transaction')}${span}${shown}.`);
  for (const what of faults) terminal.line(`Warning: ${what}; its transactions are not listed.`);
  return Number(isIncomplete);
}

async function findMatches(backup: StoredBackup, search: LogSearch): Promise<Matches> {
  const sinceMs = search.sinceMs ?? Number.NEGATIVE_INFINITY;
  const untilMs = search.untilMs ?? Number.POSITIVE_INFINITY;
  const overlapping = backup.segments.filter(
    ({ earliestCommit, latestCommit }) =>
      Date.parse(latestCommit ?? '') >= sinceMs && Date.parse(earliestCommit ?? '') <= untilMs,
  );
  const isLowerCase = hasLowerCaseNames(backup.identity.serverSettings.at(-1)?.options ?? {});
  const table = search.table && storedTable(search.table, isLowerCase);
  const wanted = { ...search, table, isLowerCase };
  const newest: BackupTransaction[] = [];
  let count = 0;
  for await (const one of transactionsBegunIn(backup, overlapping)) {
    const match = sinceMs <= one.commitMs && one.commitMs <= untilMs ? narrowed(one, wanted) : null;
    if (match === null) continue;
    count += 1;
    if (newest.push(match) > search.limit) newest.shift();
  }
  return { newest, count };
}

/** After a wrong clock, the segments of one time span need not be adjacent. */
async function* transactionsBegunIn(
  backup: StoredBackup,
  segments: StoredBackup['segments'],
): AsyncGenerator<BackupTransaction> {
  for (const stretch of stretchesOf(segments))
    for await (const one of transactionsOf(backup, stretch[0])) {
      if (one.firstIndex > (stretch.at(-1)?.last ?? 0)) break;
      if (one.firstIndex >= (stretch[0]?.first ?? 0)) yield one;
    }
}

/** The transaction with only the changes that match; null if nothing in it does. */
function narrowed(
  transaction: BackupTransaction,
  { table, only, rowsMin, isLowerCase }: LogSearch & { readonly isLowerCase: boolean },
): BackupTransaction | null {
  const { statement } = transaction;
  const changes = transaction.changes.filter(
    (change) =>
      (only === null || change.operation === only) &&
      (change.rows === null || change.rows >= (rowsMin ?? 0)) &&
      (table === null ||
        (change.schema === table.schema && ['', change.table].includes(table.name))),
  );
  const isStatementWanted = only === 'statement' || (only === null && rowsMin === null);
  const hasStatement =
    statement !== null &&
    isStatementWanted &&
    (table === null || isAbout(statement, table, isLowerCase));
  return hasStatement || changes.length > 0 ? { ...transaction, changes } : null;
}
