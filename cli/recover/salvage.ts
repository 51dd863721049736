import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { replaceFile, syncDirectory } from '../../base/durable-files.ts';
import { messageOf } from '../../base/errors.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { decodeEntryPayload } from '../../mysql-bridge/formats/binlog/entry-payload.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { type ReadableLog, readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import {
  type LoggedTransaction,
  TransactionScan,
} from '../../mysql-bridge/replication/ledger/transaction-scan.ts';
import { recordOf } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import {
  type BackupTransaction,
  transactionsBetween,
} from '../../node/backup/backup-transactions.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { seriesOfData } from '../../node/directory/data-series.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { logOf, readSurvivingNode } from '../restore/surviving-node.ts';
import { startOfLog } from '../restore/survivor-data.ts';
import { transactionTable } from '../restore/transaction-text.ts';
import { shortPath } from '../text/shell-words.ts';
import type { Terminal } from '../text/terminal.ts';
import { binlogFileHead } from './binlog-file-head.ts';

export interface SalvageOptions {
  /** The data directory of a stopped node of the old cluster. */
  readonly directory: string;
  /** The transactions that the new cluster has. */
  readonly except: GtidSet;
  readonly into: string;
}

/** What the first pass over the log has found. */
interface Survey {
  /** The transactions that are not in `except`. */
  readonly lost: GtidSet;
  /** The first few of them. */
  readonly first: readonly LoggedTransaction[];
  readonly hasCommon: boolean;
}

const listedMax = 5;

/**
 * `binraft salvage`: writes the transactions that only an old node has to a binlog file. It reads
 * the Raft log, because a replica has no binlog of them. The directory is not changed.
 */
export async function runSalvage(
  { directory, except, into }: SalvageOptions,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<void> {
  if (existsSync(into)) throw refused(`${shortPath(into)} exists: give --into a new file`);
  await using node = await readSurvivingNode(directory, clock);
  const name = node.identity.node;
  const log = logOf(node, node.store.opened.firstIndex);
  const start = await startOfLog(node);
  if (start === null)
    throw refused(`${name} has no record of what came before its log: use another old node`);
  const compacted = recordOf(start).committed;
  const { lost, first, hasCommon } = await survey(log, except, terminal);
  if (!hasCommon && compacted.intersect(except).isEmpty)
    throw refused(
      `--except has no transaction in common with ${name}: give @@gtid_executed of the cluster that was recovered from this one`,
    );
  terminal.line(`The log of ${name} ends at term ${node.last.term}, index ${node.last.index}.`);
  if (first[0] !== undefined) {
    const head = binlogFileHead(seriesOfData(directory), clock.wallMs());
    await save(into, fileContent(log, { head, from: first[0].firstIndex, lost }));
    terminal.line(await savedText(log, { lost, first }, into));
  }
  const gone = compacted.subtract(except);
  if (!gone.isEmpty)
    throw new BackupError(
      'RESTORE_INCOMPLETE',
      `the new cluster also lacks ${gone}, which the log of ${name} no longer has: try another old node, or read its tables with \`binraft rescue\``,
    );
  if (lost.isEmpty)
    terminal.line('The new cluster has all of its transactions. No file was written.');
}

async function survey(log: ReadableLog, except: GtidSet, terminal: Terminal): Promise<Survey> {
  const { firstIndex, lastIndex } = log.status;
  const lost = new GtidSet();
  const first: LoggedTransaction[] = [];
  let hasCommon = false;
  let count = 0;
  for await (const one of transactionsFrom(log, firstIndex)) {
    count += 1;
    if (count % 10_000 === 0)
      terminal.progress(
        'reading the log',
        (one.finalIndex - firstIndex) / (lastIndex - firstIndex),
      );
    if (except.has(one.gtid)) hasCommon = true;
    else {
      lost.add(one.gtid);
      if (first.length < listedMax) first.push(one);
    }
  }
  return { lost, first, hasCommon };
}

/** Leaves out a transaction whose last fragment never reached the log. */
async function* transactionsFrom(
  log: ReadableLog,
  first: LogIndex,
): AsyncGenerator<LoggedTransaction> {
  const scan = new TransactionScan(logIndex(first - 1));
  for await (const entries of readLog(log, { first, last: log.status.lastIndex }))
    yield* entries.flatMap((entry) => scan.take(entry) ?? []);
}

async function* fileContent(
  log: ReadableLog,
  {
    head,
    from,
    lost,
  }: { readonly head: Uint8Array; readonly from: LogIndex; readonly lost: GtidSet },
): AsyncGenerator<Uint8Array> {
  yield head;
  for await (const { gtid, firstIndex: first, finalIndex: last } of transactionsFrom(log, from)) {
    if (!lost.has(gtid)) continue;
    for await (const entries of readLog(log, { first, last }))
      yield* entries.map(({ payload }) => decodeEntryPayload(payload).events);
  }
}

/** The file must be complete and durable, because the operator wipes the old node next. */
async function save(path: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    await replaceFile(path, content);
    await syncDirectory(dirname(path));
  } catch (thrown) {
    throw refused(`${shortPath(path)} could not be written: ${messageOf(thrown)}`);
  }
}

async function savedText(
  log: ReadableLog,
  { lost, first }: Pick<Survey, 'first' | 'lost'>,
  path: string,
): Promise<string> {
  const listed: BackupTransaction[] = [];
  for (const { firstIndex, finalIndex } of first)
    listed.push(
      ...(await Array.fromAsync(transactionsBetween(log, { first: firstIndex, last: finalIndex }))),
    );
  const more = lost.count - BigInt(listed.length);
  return [
    '',
    transactionTable(listed),
    ...(more > 0n ? [`and ${counted(more, 'more transaction')}`] : []),
    '',
    `Saved ${counted(lost.count, 'transaction')} that the new cluster lacks. To read the file:`,
    '',
    `  mysqlbinlog --verbose --base64-output=decode-rows ${quoteForShell(shortPath(path))}`,
  ].join('\n');
}

function refused(message: string): BackupError {
  return new BackupError('RESTORE_REFUSED', message);
}
