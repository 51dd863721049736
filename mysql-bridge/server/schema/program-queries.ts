import { setImmediate } from 'node:timers/promises';
import { utf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { ProgramFacts, ProgramKind } from '../../formats/schema/catalog.ts';
import { readStatement } from '../../formats/schema/read-statement.ts';
import { type SqlDialect, usualDialect } from '../../formats/sql/sql-lexer.ts';
import { tableSql, textSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import {
  type CatalogQuery,
  inTablesSql,
  listSql,
  type NameBatch,
  textOf,
} from './catalog-queries.ts';
import { paced } from './paced.ts';

/** For the lookup `triggers`, the batch names their tables. */
export async function readPrograms(
  query: CatalogQuery,
  lookup: ProgramKind | 'triggers',
  batch: NameBatch,
): Promise<readonly ProgramFacts[]> {
  const kind = lookup === 'triggers' ? 'trigger' : lookup;
  const { schema } = batch;
  const programs: ProgramFacts[] = [];
  for (const row of await query(listingSql(lookup, batch))) {
    const name = tableSql({ schema, name: textOf(row, 'name') });
    const firing =
      kind === 'trigger'
        ? `${row['firing']} ON ${quoteName(textOf(row, 'owner'))} FOR EACH ROW`
        : '';
    const body = textOf(row, 'body');
    const dialect = dialectOf(row);
    const shown = kind !== 'view' && mayBeGarbled(body) ? await shownText(query, kind, name) : null;
    const text = utf8(shown ?? `CREATE ${kind} ${name} ${firing} ${body}`);
    const { program } = await paced(readStatement({ text, schema, dialect }));
    if (program !== null) programs.push({ ...program, schema, name: textOf(row, 'name') });
    // A batch can have megabytes of programs.
    await setImmediate();
  }
  return programs;
}

function listingSql(kind: ProgramKind | 'triggers', batch: NameBatch): string {
  const { schema, names } = batch;
  if (kind === 'view')
    return `SELECT table_name AS name, view_definition AS body
      FROM information_schema.views WHERE ${inTablesSql(batch)}`;
  const by = kind === 'trigger' ? 'trigger_name' : 'event_object_table';
  if (kind === 'trigger' || kind === 'triggers')
    return `SELECT trigger_name AS name, action_statement AS body, sql_mode AS mode,
        CONCAT(action_timing, ' ', event_manipulation) AS firing, event_object_table AS owner
      FROM information_schema.triggers WHERE trigger_catalog = 'def'
        AND trigger_schema = ${textSql(schema)} AND ${by} IN ${listSql(names)}`;
  return `SELECT routine_name AS name, routine_definition AS body, sql_mode AS mode
    FROM information_schema.routines WHERE routine_catalog = 'def' AND routine_schema = ${textSql(schema)}
      AND routine_type = '${kind.toUpperCase()}' AND routine_name IN ${listSql(names)}`;
}

function dialectOf(row: SqlRow): SqlDialect {
  const mode = textOf(row, 'mode');
  return {
    ...usualDialect,
    hasEscapes: !mode.includes('NO_BACKSLASH_ESCAPES'),
    hasAnsiQuotes: mode.includes('ANSI'),
  };
}

/**
 * The dictionary shows the strings of a body without their escapes, so `'it''s'` becomes `'it's'`.
 * A body counts as intact if its strings end before a delimiter, and within their statements.
 */
function mayBeGarbled(body: string): boolean {
  return /['"]/.test(
    body.replaceAll(/'[^'";\\]*'(?![\w'\x80-\uffff])|"[^'";\\]*"(?![\w"\x80-\uffff])/g, ''),
  );
}

/** Null if the program is gone, or if a statement that changes it or its table holds its lock. */
async function shownText(
  query: CatalogQuery,
  kind: ProgramKind,
  name: string,
): Promise<string | null> {
  const [row = {}] = await query(`SHOW CREATE ${kind} ${name}`).catch(() => []);
  const column = Object.keys(row).find((one) => /^(?:Create |SQL Original)/.test(one));
  return textOf(row, column ?? '') || null;
}
