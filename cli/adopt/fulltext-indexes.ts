import { escape as quote } from 'mysql2';
import { messageOf } from '../../base/errors.ts';
import { quoteName } from '../../base/quote-name.ts';
import { isTableSql, type TableName, tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { FindingList } from '../import/core/findings.ts';
import { type RunSql, readValue } from '../import/move/sql.ts';

// A full-text index has the words of those lengths that its server was configured for, and does not
// record them. So it is built again unless the source's settings are known.

/** All that is needed to build the indexes of a table again, also after they were dropped. */
export interface FulltextRebuild {
  readonly table: TableName;
  /** The session settings for the stopwords that the indexes had. */
  readonly settings: string;
  /** Such as ``FULLTEXT KEY `note` (`note`)``. */
  readonly keys: readonly string[];
}

const tokenSizes = ['innodb_ft_min_token_size', 'innodb_ft_max_token_size', 'ngram_token_size'];
const defaultStopwords =
  'innodb_ft_enable_stopword = DEFAULT, innodb_ft_user_stopword_table = NULL';
const indexesSql = `SELECT DISTINCT table_schema AS owner, table_name AS name, index_name AS \`key\`
  FROM information_schema.statistics WHERE index_type = 'FULLTEXT'`;

/** Returns the tables whose indexes must be built again. `source` has its known settings. */
export async function checkFulltextIndexes(
  run: RunSql,
  source: ReadonlyMap<string, string>,
  findings: FindingList,
): Promise<readonly TableName[]> {
  const unknown = tokenSizes.filter((name) => !source.has(name));
  const tables = new Map<string, TableName>();
  for (const { owner, name } of await run(indexesSql))
    tables.set(`table ${owner}.${name}`, { schema: String(owner), name: String(name) });
  for (const [label, table] of tables) {
    // A server without the file of the table still complains about a missing parser first.
    const text = await keysOf(run, table).then(String, messageOf);
    const [, parser] = /(?:WITH PARSER `|Plugin ')(?!ngram`)(\w+)/.exec(text) ?? [];
    if (parser !== undefined)
      findings.refuse(
        label,
        `a cluster lacks the full-text parser ${parser}; at the source, drop that index, or create it with ngram`,
      );
    if (unknown.length > 0)
      findings.note(
        label,
        `its full-text indexes are built again, which can take long; to keep them, give the source's ${unknown.join(', ')} with --mysql-option`,
      );
  }
  return unknown.length > 0 ? [...tables.values()] : [];
}

export async function planFulltextRebuild(run: RunSql, table: TableName): Promise<FulltextRebuild> {
  const keys = await keysOf(run, table);
  // The table of stopwords may have been dropped since.
  const settings = await stopwordSettings(run, table).catch(() => defaultStopwords);
  return { table, settings, keys };
}

/** Rejects unless the server accepts the result. */
async function stopwordSettings(run: RunSql, { schema, name }: TableName): Promise<string> {
  // InnoDB knows a table by the name of its file, in which most characters are encoded.
  const path = await readValue(
    run,
    `SELECT path FROM information_schema.innodb_tablespaces_brief WHERE name = ${quote(`${schema}/${name}`)}`,
  );
  const encoded = path?.replaceAll(/^\.\/|\.ibd$/g, '') ?? `${schema}/${name}`;
  await run(`SET GLOBAL innodb_ft_aux_table = ${quote(encoded)}`);
  const stored = (key: string): Promise<string | null> =>
    readValue(
      run,
      `SELECT value FROM information_schema.innodb_ft_config WHERE \`key\` = '${key}'`,
    );
  const isUsed = (await stored('use_stopword')) !== '0';
  const words = quote((await stored('stopword_table_name')) || null);
  const settings = `innodb_ft_enable_stopword = ${isUsed}, innodb_ft_user_stopword_table = ${words}`;
  await run(`SET ${settings}`);
  return settings;
}

/** It can be repeated. InnoDB adds one such index at a time, and keeps the rows where they are. */
export async function rebuildFulltext(
  run: RunSql,
  { table, settings, keys }: FulltextRebuild,
): Promise<void> {
  const alter = `ALTER TABLE ${tableSql(table)}`;
  await run(`SET innodb_strict_mode = OFF, ${settings}`);
  const present = await run(`${indexesSql} AND ${isTableSql(table)}`);
  for (const { key } of present) await run(`${alter} DROP KEY ${quoteName(String(key))}`);
  for (const key of keys) await run(`${alter} ADD ${key}`);
}

async function keysOf(run: RunSql, table: TableName): Promise<readonly string[]> {
  const [row] = await run(`SHOW CREATE TABLE ${tableSql(table)}`);
  return String(row?.['Create Table']).match(/(?<=^ {2})FULLTEXT KEY .*?(?=,?$)/gm) ?? [];
}
