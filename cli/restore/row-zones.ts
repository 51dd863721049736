import { quoteName } from '../../base/quote-name.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { type TableName, tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import {
  type AppliedColumn,
  type AppliedTable,
  parseAppliedTable,
} from '../../mysql-bridge/replication/replay/applied-table.ts';
import { locatingColumns } from '../../mysql-bridge/replication/replay/row-guess.ts';
import {
  type ComputedValues,
  computedValuesOf,
} from '../../mysql-bridge/replication/replay/settings/computed-values.ts';
import {
  lookupsMax,
  zoneOfEntries,
} from '../../mysql-bridge/replication/replay/settings/index-lookups.ts';
import { zoneOffsets } from '../../mysql-bridge/replication/replay/settings/row-settings.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { definitionOf } from './table-swap.ts';

// A server computes generated columns and index entries again for each inserted row, in the time
// zone of the session. So each row is copied in a zone that gives the values that it has.

export interface ZonedSelection {
  readonly zone: string;
  /** What follows FROM. The table has the alias `t`. */
  readonly from: string;
}

interface ZoneSource {
  readonly ask: SqlAsk;
  /** Runs a statement in the session that reads the rows. */
  run(sql: string): Promise<unknown>;
}

/** Yields each row once. While a selection is read, the reading session is in its zone. */
export async function* zonedSelections(
  table: TableName,
  defaultZone: string,
  { ask, run }: ZoneSource,
): AsyncGenerator<ZonedSelection> {
  const definition = Buffer.from(await definitionOf(ask, table));
  const applied = parseAppliedTable(quoteName(table.schema), definition);
  const computed = computedValuesOf(applied);
  const whole = `${tableSql(table)} AS t`;
  if (computed === null || !(computed.usesZone || computed.hiddenIndexes.length > 0))
    return yield { zone: '+00:00', from: whole };
  const zones = [...new Set([defaultZone, '+00:00', ...zoneOffsets(60), ...zoneOffsets(15)])];
  const likely = (await zoneOfIndexes(ask, { table, applied, computed }, zones)) ?? defaultZone;
  const fits = fitsSql(applied, computed);
  await run(`SET time_zone = '${likely}'`);
  yield { zone: likely, from: `${whole} WHERE ${fits}` };
  // In this table, the generated columns are ordinary ones.
  const rest = tableSql({ schema: table.schema, name: 'binraft rows of other zones' });
  const columns = applied.columns.map(({ name }) => name);
  await run(`CREATE TEMPORARY TABLE ${rest} SELECT ${columns} FROM ${whole} WHERE NOT (${fits})`);
  const hasRows = async (): Promise<boolean> =>
    String(await run(`SELECT EXISTS (SELECT 1 FROM ${rest}) AS any_row`)) === '1';
  for (const zone of zones) {
    if (!(await hasRows())) return;
    await run(`SET time_zone = '${zone}'`);
    yield { zone, from: `${rest} AS t WHERE ${fits}` };
    await run(`DELETE FROM ${rest} WHERE ${fits}`);
  }
  // The checksum decides about these.
  await run(`SET time_zone = '${likely}'`);
  yield { zone: likely, from: `${rest} AS t` };
}

/** Whether a row keeps its values if it is read and inserted in the session's zone. */
function fitsSql({ columns }: AppliedTable, { generated }: ComputedValues): string {
  const stored = generated.flatMap((at) => {
    const column = columns[at];
    return column?.generated?.isStored ? [sameValueSql(column)] : [];
  });
  // In a named zone, the text of a time in the hour that occurs twice stands for the first one.
  const instants = columns
    .filter(({ type }) => type.startsWith('timestamp'))
    .map(({ name }) => `UNIX_TIMESTAMP(${name}) <=> UNIX_TIMESTAMP(CAST(${name} AS DATETIME(6)))`);
  return [...stored, ...instants].join(' AND ') || 'TRUE';
}

function sameValueSql({ name, type, generated }: AppliedColumn): string {
  const [time] = /^(?:date|time)\w*(?:\(\d\))?/.exec(type.replace('timestamp', 'datetime')) ?? [];
  const value = `(${generated?.expression})`;
  return `${name} <=> ${time === undefined ? value : `CAST(${value} AS ${time})`}`;
}

/** The first zone in which the indexes on such values have a sample of the rows. */
async function zoneOfIndexes(
  ask: SqlAsk,
  {
    table,
    applied,
    computed,
  }: {
    readonly table: TableName;
    readonly applied: AppliedTable;
    readonly computed: ComputedValues;
  },
  zones: readonly string[],
): Promise<string | null> {
  const { columns } = applied;
  const isVirtual = (at: number): boolean =>
    computed.generated.includes(at) && columns[at]?.generated?.isStored === false;
  const indexes = [
    ...computed.hiddenIndexes,
    ...applied.indexes.filter(
      (index) => index.expression === null && index.columns.some(isVirtual),
    ),
  ].filter(({ name }) => applied.indexes.some((index) => index.name === name && index.isVisible));
  if (indexes.length === 0) return null;
  const located = locatingColumns(applied).flatMap((at) => columns[at] ?? []);
  const times = columns.filter(({ type }) => type.startsWith('timestamp'));
  const identifying = located.length > 0 ? located : times;
  if (identifying.length === 0) return null;
  const tests = identifying.map(({ name, type }) => {
    if (type.startsWith('timestamp')) return [`UNIX_TIMESTAMP(${name})`, ''] as const;
    return [name, /char|text|binary|blob/.test(type) ? 'bytes' : ''] as const;
  });
  const selected = tests.map(([sql, form], at) =>
    form === 'bytes' ? `CONCAT('0x', HEX(${sql})) AS c${at}` : `QUOTE(${sql}) AS c${at}`,
  );
  const rows = await ask(
    `SELECT ${selected} FROM ${tableSql(table)} ORDER BY RAND() LIMIT ${lookupsMax}`,
  );
  const conditions = rows.map((row) =>
    tests
      .map(([sql], at) => `${sql} = ${textOf(row, `c${at}`).replace(/^(?:0x)?$/, "''")}`)
      .join(' AND '),
  );
  return await zoneOfEntries(ask, { table, conditions, indexes, zones });
}
