import { isWord } from '../../formats/sql/ddl-objects.ts';
import { hasTableOptions } from '../../formats/sql/table-elements.ts';
import { nameOf } from '../../formats/sql/table-sql.ts';
import type { Objection } from '../../formats/sql/unrepeatable-ddl.ts';
import { readMembers } from '../../server/control/column-members.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { hasMode, SqlMode } from '../replay/statements/logged-sql.ts';
import { type PrintedTable, readPrintedTable } from '../replay/statements/printed-table.ts';
import { edited, isToken, type TextEdit } from '../replay/statements/statement-text.ts';
import type { Primary } from './primary.ts';
import {
  type ColumnTokens,
  columnsOf,
  doubtfulMembers,
  exactDefault,
  exactMembers,
  roundedDefault,
  sameColumnIn,
} from './printed-columns.ts';
import {
  type Inquiry,
  objection,
  type ReadSql,
  type ReviewedStatement,
  type ReviewFinding,
  readSql,
} from './reviewed-statement.ts';

// Completes a CREATE TABLE that MySQL has printed itself (`replay/statements/printed-table.ts`).

const dimensionsMax = 16_383;
const tableSql = `SELECT TABLE_COLLATION AS collation, DEFAULT_COLLATION_NAME AS inherited,
    CREATE_OPTIONS NOT IN ('', 'partitioned') OR TABLE_COMMENT <> '' OR EXISTS (
      SELECT 1 FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?
        AND (INDEX_COMMENT <> '' OR IS_VISIBLE = 'NO')) AS has_options
  FROM information_schema.TABLES JOIN information_schema.SCHEMATA ON SCHEMA_NAME = TABLE_SCHEMA
  WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`;
const listColumnsSql = `SELECT COLUMN_NAME AS name, COLUMN_TYPE AS type
  FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND COLUMN_TYPE LIKE '%?%'`;

/** What else the transaction of the statement shows. */
export interface PrintedContext {
  /** The table map of the new table follows, and has the members of its columns. */
  readonly isMapped: boolean;
  readonly usesTemporaryTable: boolean;
}

interface PrintedReview extends PrintedContext {
  readonly table: PrintedTable;
  readonly statement: ReviewedStatement;
  readonly primary: Primary;
}

export function printedTableInquiry(
  statement: ReviewedStatement,
  context: PrintedContext,
): Inquiry | null {
  const table = readPrintedTable(statement.sql);
  if (table === null) return null;
  const columns = columnsOf(readSql(table.statement));
  const what = `this CREATE TABLE ${nameOf(table)}`;
  const vector = columns.find(hasTooManyDimensions);
  if (vector !== undefined) {
    const reason = `MySQL gives the column ${vector[0]?.name} a VECTOR type that no replica accepts`;
    return () => Promise.resolve(objection({ what, reason, instead: 'declare that column' }));
  }
  const doubtful = columns.filter(
    (one) => roundedDefault(one) !== null || (!context.isMapped && doubtfulMembers(one).length > 0),
  );
  const lacksOptions = statement.sql.copiesTemporaryTable || hasMode(statement.sql, SqlMode.ansi);
  if (doubtful.length === 0 && !lacksOptions) return null;
  return async (primary): Promise<ReviewFinding> => {
    const review = { ...context, table, statement, primary };
    const sent = readSql({ ...statement.sql, text: await primary.sentText() });
    const edits: TextEdit[] = [];
    const steps = [
      ...doubtful.map((column) => () => columnEdits(review, column, sent)),
      ...(lacksOptions ? [() => optionEdits(review, sent)] : []),
    ];
    for (const step of steps) {
      const result = await step();
      if ('reason' in result) return objection({ what, ...result });
      edits.push(...result);
    }
    return edits.length === 0 ? null : { kind: 'text', sql: edited(statement.sql, edits) };
  };
}

type Completion = readonly TextEdit[] | Omit<Objection, 'what'>;

/** A UNION of a VECTOR with NULL has this type. */
function hasTooManyDimensions(column: ColumnTokens): boolean {
  return isWord(column[1], 'vector') && Number(column[3]?.text) > dimensionsMax;
}

async function columnEdits(
  review: PrintedReview,
  column: ColumnTokens,
  sent: ReadSql,
): Promise<Completion> {
  const declared = sameColumnIn(columnsOf(sent), column);
  if (roundedDefault(column) !== null) return declared ? exactDefault(column, declared) : [];
  if (declared !== undefined) return exactMembers(column, declared, sent.sql);
  const printed = doubtfulMembers(column);
  const [members, other] = review.usesTemporaryTable ? [] : await sourceMembers(review, column);
  if (members === undefined || other !== undefined) {
    return {
      reason: `MySQL logs ? for four-byte characters in the members of ${column[0]?.name}, which cannot be read elsewhere`,
      instead: 'write out the definition of that column',
    };
  }
  return printed.flatMap((member, at) =>
    member.text.includes('?') ? [{ ...member, text: `x'${members[at]}'` }] : [],
  );
}

/** The different lists of members in the tables that the statement has read, which print alike. */
async function sourceMembers(
  { primary }: PrintedReview,
  column: ColumnTokens,
): Promise<readonly (readonly string[])[]> {
  const type = `${column[1]?.text}(${doubtfulMembers(column).map(({ written }) => written)})`;
  const found = new Map<string, readonly string[]>();
  for (const source of await primary.usedTables()) {
    if (source.lock === 'EXCLUSIVE') continue;
    for (const row of await primary.ask(listColumnsSql, [source.schema, source.name])) {
      if (textOf(row, 'type') !== type) continue;
      const members = await readMembers(primary.ask, source, { name: textOf(row, 'name'), type });
      found.set(members.join(), members);
    }
  }
  return [...found.values()];
}

/** A copy of a temporary table lacks its collation. Under the mode ANSI, all options are lost. */
async function optionEdits(review: PrintedReview, sent: ReadSql): Promise<Completion> {
  const { table, statement, primary } = review;
  const names = [table.schema, table.name];
  const [row] = await primary.askUncommitted(tableSql, [...names, ...names]);
  if (row === undefined) throw new Error(`the dictionary lacks ${nameOf(table)}`);
  const hasOptions = hasTableOptions(sent.list) || textOf(row, 'has_options') === '1';
  if (hasMode(statement.sql, SqlMode.ansi) && hasOptions) {
    return {
      reason: 'under the SQL mode ANSI, MySQL logs it without the options of the table',
      instead: 'send it by itself, outside a stored program, or use another SQL mode',
    };
  }
  const collation = textOf(row, 'collation');
  const isNamed = table.options.some((token) => isToken(token, 'charset', 'collate'));
  if (isNamed || collation === textOf(row, 'inherited')) return [];
  return [{ start: table.optionsAt, end: table.optionsAt, text: ` COLLATE=${collation}` }];
}
