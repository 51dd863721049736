import { type TableName, tableSql } from '../../../formats/sql/table-sql.ts';
import { textOf } from '../../../server/control/server-facts.ts';
import type { ApplierSql } from '../applier-sql.ts';

// No query can select the values of a functional index. But a query can compute a row's value in
// some time zone, and then see whether the index has the row under that value.

export interface FunctionalIndex {
  /** With its backticks. */
  readonly name: string;
  /** Quoted columns, and expressions in parentheses. */
  readonly parts: readonly string[];
}

/** Some rows of a table, and the indexes in which they are looked up. */
export interface IndexLookups {
  readonly table: TableName;
  /** An SQL condition for each row. */
  readonly conditions: readonly string[];
  readonly indexes: readonly FunctionalIndex[];
}

export interface ZoneQuestion extends IndexLookups {
  /** The time zones to try, in this order. */
  readonly zones: readonly string[];
}

export const lookupsMax = 100;
/** A lookup that takes longer is scanning the table. */
const lookupMsMax = 2000;
/** An index on a function such as DATE_FORMAT has the collation of the client that created it. */
const clientCollations: readonly string[] = [
  ...['0900_ai_ci', 'general_ci', 'unicode_ci', 'unicode_520_ci', 'bin'].map(
    (one) => `utf8mb4_${one}`,
  ),
  'utf8_general_ci',
  'latin1_swedish_ci',
];

/**
 * The conditions of the rows that exist, but that an index lacks under their value in `zone`. An
 * index that the server uses for no such lookup is left out. `ask` must read from one snapshot.
 */
export async function missingEntries(
  ask: ApplierSql,
  lookups: IndexLookups,
  zone: string,
): Promise<readonly string[]> {
  const missing: string[] = [];
  for (const index of lookups.conditions.length === 0 ? [] : lookups.indexes) {
    const attempt = (): Promise<readonly string[] | null> => lookUp(ask, lookups, index, zone);
    missing.push(...((await attempt()) ?? (await inOtherCollations(ask, attempt)) ?? []));
  }
  return missing;
}

/** The first result that is not null. */
async function inOtherCollations<Result>(
  ask: ApplierSql,
  attempt: () => Promise<Result | null>,
): Promise<Result | null> {
  await ask('SET @own_collation = @@collation_connection');
  try {
    for (const collation of clientCollations) {
      await ask(`SET collation_connection = ${collation}`);
      const result = await attempt();
      if (result !== null) return result;
    }
    return null;
  } finally {
    await ask('SET collation_connection = @own_collation');
  }
}

/** Null if the server would scan the table instead, and so find every row. */
async function lookUp(
  ask: ApplierSql,
  { table, conditions }: IndexLookups,
  { name, parts }: FunctionalIndex,
  zone: string,
): Promise<readonly string[] | null> {
  const select = `SELECT /*+ SET_VAR(time_zone = '${zone}') MAX_EXECUTION_TIME(${lookupMsMax}) */`;
  const from = `FROM ${tableSql(table)}`;
  const rows = conditions.map((condition, row) => {
    const variables = parts.map((_, at) => `@part_${row}_${at}`);
    // Of the rows that share a condition, every server must take the same one.
    const stored = `${from} IGNORE INDEX (${name}) WHERE ${condition} ORDER BY ${parts} LIMIT 1`;
    const values = parts.map((part) => `(SELECT ${part} ${stored})`);
    const where = parts.map((part, at) => `${part} = ${variables[at]}`).join(' AND ');
    return { condition, variables, values, entry: `${from} FORCE INDEX (${name}) WHERE ${where}` };
  });
  const filter = async (some: typeof rows, tests: readonly string[]): Promise<typeof rows> => {
    const [answer] = await ask(`${select} CONCAT(${tests}) AS digits`);
    return some.filter((_, at) => textOf(answer, 'digits')[at] === '1');
  };
  await ask(`${select} ${rows.map((row) => row.values)} INTO ${rows.map((row) => row.variables)}`);
  const present = await filter(
    rows,
    rows.map(({ variables }) => variables.map((one) => `${one} IS NOT NULL`).join(' AND ')),
  );
  if (present[0] === undefined) return [];
  const [plan] = await ask(`EXPLAIN FORMAT = TRADITIONAL ${select} 1 ${present[0].entry}`);
  // A plan has no type if the optimizer has already missed the value in a unique index.
  const usedParts = textOf(plan, 'ref').match(/\w+/g)?.length ?? 0;
  if (textOf(plan, 'type') !== '' && usedParts < parts.length) return null;
  const missing = await filter(
    present,
    present.map(({ entry, condition }) => `NOT EXISTS (SELECT 1 ${entry} AND ${condition})`),
  );
  return missing.map(({ condition }) => condition);
}

/**
 * The first of the zones in which the indexes have all these rows; null if there is none. All
 * lookups share one snapshot. Otherwise a row that is changed meanwhile would be missing in the
 * right zone, and would no longer contradict the next one.
 */
export async function zoneOfEntries(
  ask: ApplierSql,
  question: ZoneQuestion,
): Promise<string | null> {
  await ask('START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY');
  try {
    return await firstFittingZone(ask, question);
  } finally {
    await ask('ROLLBACK');
  }
}

async function firstFittingZone(ask: ApplierSql, question: ZoneQuestion): Promise<string | null> {
  // A row that was missing in one zone rules out most others at a fraction of the cost.
  let conditions: readonly string[] = [];
  for (const zone of question.zones) {
    if ((await missingEntries(ask, { ...question, conditions }, zone)).length > 0) continue;
    conditions = (await missingEntries(ask, question, zone)).slice(0, 1);
    if (conditions.length === 0) return zone;
  }
  return null;
}
