import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { escapeId } from 'mysql2';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf } from '../../../base/errors.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { isTableSql, type TableName, tableSql } from '../../formats/sql/table-sql.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { WatchedReads } from '../compare/watched-reads.ts';
import type { ReadDepth } from '../repair/core/damage-types.ts';
import type { TableReader } from '../repair/server-examiner.ts';

// Reads tables with statements that every intact server can run. They evaluate no expression of a
// user, so no table's definition can make them fail.

type Ask = (sql: string) => Promise<readonly SqlRow[]>;

const timeoutMs = scaledDeadline(10_000);
const damageErrors: ReadonlySet<number> = new Set([
  ErrorNumber.notKeyFile,
  ErrorNumber.crashedOnUsage,
  ErrorNumber.indexCorrupt,
  ErrorNumber.tablespaceMissing,
  ErrorNumber.tableCorrupt,
]);
const sessionSql = `SET SESSION autocommit = ON, transaction_isolation = 'READ-COMMITTED',
  max_error_count = 64, max_execution_time = 0,
  sql_big_selects = ON, sql_select_limit = 18446744073709551615`;
const tablesSql = `SELECT TABLE_SCHEMA AS schema_name, TABLE_NAME AS name,
  CAST(UNIX_TIMESTAMP(CREATE_TIME) AS CHAR) AS created
  FROM information_schema.TABLES WHERE ENGINE = 'InnoDB'`;
/** This opens no file. */
const filesSql = `SELECT NAME AS name, PATH AS path, @@datadir AS directory
  FROM information_schema.INNODB_TABLESPACES_BRIEF WHERE SPACE_TYPE = 'Single'`;
/** No tablespace is smaller, except for a moment while `TRUNCATE` creates it again. */
const fileBytesMin = 4096;
const creationMs = 2000;

interface TablespaceFile {
  readonly name: string;
  readonly path: string;
}

/** See `ServerExaminer.openReader`. A read gives way to DDL that waits for its table. */
export async function openTableReader(
  { connect, clock }: { readonly connect: () => SqlConnection; readonly clock: Clock },
  signal: AbortSignal,
): Promise<TableReader> {
  const reads = new WatchedReads(connect, clock);
  const on = { reader: connect(), watcher: connect() };
  signal.addEventListener('abort', () => {
    reads.killRunning();
    on.reader.close();
    on.watcher.close();
  });
  await on.reader.query(sessionSql, { timeoutMs });
  let emptyFiles: readonly TablespaceFile[] | null = null;
  return {
    connection: on.reader.threadId ?? 0,
    tables: async () =>
      (await reads.read(tablesSql, on, null)).map((row) => ({
        schema: textOf(row, 'schema_name'),
        name: textOf(row, 'name'),
        createdAt: textOf(row, 'created'),
      })),
    read: async (table, depth) => {
      emptyFiles ??= await findEmptyFiles((sql) => reads.read(sql, on, null));
      for (const { path } of emptyFiles.filter((file) => isFileOf(table, file))) {
        await clock.delay(creationMs, { signal });
        if (await isEmpty(path)) return `its file ${path} is empty`;
      }
      return await readTable((sql) => reads.read(sql, on, table), table, depth).then(
        () => null,
        (thrown) => damageIn(thrown, on.reader),
      );
    },
  };
}

/** InnoDB may try to read the header of such a file for ever, and flood its error log. */
async function findEmptyFiles(ask: Ask): Promise<readonly TablespaceFile[]> {
  const found: TablespaceFile[] = [];
  for (const row of await ask(filesSql)) {
    const path = resolve(textOf(row, 'directory'), textOf(row, 'path'));
    if (await isEmpty(path)) found.push({ name: textOf(row, 'name'), path });
  }
  return found;
}

async function isEmpty(path: string): Promise<boolean> {
  const status = await stat(path).catch(() => null);
  return status !== null && status.size < fileBytesMin;
}

function isFileOf({ schema, name }: TableName, file: TablespaceFile): boolean {
  return file.name === `${schema}/${name}` || file.name.startsWith(`${schema}/${name}#p#`);
}

async function readTable(ask: Ask, table: TableName, depth: ReadDepth): Promise<void> {
  const namesOf = async (sql: string): Promise<readonly string[]> =>
    (await ask(sql)).map((row) => escapeId(textOf(row, 'name'), true));
  const from = `FROM ${tableSql(table)}`;
  const indexes = await namesOf(`SELECT DISTINCT INDEX_NAME AS name
    FROM information_schema.STATISTICS WHERE ${isTableSql(table)}
    AND INDEX_TYPE = 'BTREE' AND IS_VISIBLE = 'YES' AND INDEX_NAME <> 'PRIMARY'`);
  const hints = indexes.map((index) => `FORCE INDEX (${index})`);
  if (depth !== 'open') {
    // Long values have pages of their own.
    const columns = await namesOf(`SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS
      WHERE ${isTableSql(table)} AND EXTRA NOT LIKE '%VIRTUAL%'`);
    const counts = ['SUM(1)', ...columns.map((column) => `MAX(LENGTH(${column}))`)];
    await ask(`SELECT ${counts.join(', ')} ${from} USE INDEX ()`);
    // COUNT(*) would read the rows instead of the index.
    for (const hint of hints) await ask(`SELECT SUM(1) ${from} ${hint}`);
  }
  // This crashes on a broken index, or marks it so that the reads below fail.
  if (depth === 'trees') await ask(`CHECK TABLE ${tableSql(table)}`);
  for (const hint of ['USE INDEX ()', ...hints]) await ask(`SELECT 1 ${from} ${hint} LIMIT 1`);
}

/** Other errors of the server, as for a table that was just dropped, say nothing about files. */
async function damageIn(thrown: unknown, reader: SqlConnection): Promise<string | null> {
  if (codeOf(thrown) !== 'MYSQL_STATEMENT_FAILED') throw thrown;
  // A table that lacks one partition "doesn't exist", and only a warning says why.
  const conditions = await reader.query('SHOW WARNINGS', { timeoutMs });
  const found = conditions.find((row) => damageErrors.has(Number(row['Code'])));
  return found ? `error ${found['Code']}: ${textOf(found, 'Message')}` : null;
}
