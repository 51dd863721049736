import { EventType } from '../../../formats/binlog/event-types.ts';
import type { EventRows } from '../../../formats/rows/rows-event.ts';
import { rowLiteral } from '../../../formats/rows/sql-literal.ts';
import type { AppliedTable } from '../applied-table.ts';
import type { ComputedValues } from './computed-values.ts';
import { type RowSettings, valueModes } from './row-settings.ts';

// The SQL that asks a server under which settings it computes the logged values. A temporary table
// holds those values as plain columns, beside virtual columns with the same types and expressions.
// A virtual column is computed when it is read, under the settings of the reader.

const numberColumn = '`binraft sample`';
const isBeforeColumn = '`binraft is before`';
/** A date with a zero part, or one that its month may not have. */
const invalidDate = /'(?:0000-|\d{4}-(?:00|\d\d-00|02-(?:29|3)|(?:04|06|09|11)-31))/;
const fewSamples = 200;
/** More would take the node too long to turn into text. */
const sampleBytesMax = 64 * 1024 * 1024;
/** An offset such as `+09:00`, in the hexadecimal literal of a text. */
const offset = /2[bd]3\d3\d3a3\d3\d/;
const fraction = /:\d\d\.0*[1-9]/;

/** Stands for a sample that is too large to be tried. */
export const oversized = 'oversized';

/** The values of a row's images as SQL lists. An image is null if no setting can affect it. */
export interface RowSamples {
  readonly before: string | null;
  readonly after: string | null;
}

export function samplesOf(
  computed: ComputedValues,
  type: number,
  rows: EventRows,
  row: number,
): RowSamples {
  const { columns, searched, usesZone, usesLocale, usesFractions } = computed;
  if (columns.length === 0) return { before: null, after: null };
  const sampleOf = (image: number, isBefore: boolean): string | null => {
    const values = rows.values(row, image);
    if (columns.reduce((sum, at) => sum + (values[at]?.length ?? 0), 0) > sampleBytesMax)
      return oversized;
    const literals = columns.map((at) => {
      const column = rows.columns[at];
      return column === undefined ? 'NULL' : rowLiteral(column, values[at] ?? null);
    });
    const sample = [Number(isBefore), ...literals].join();
    const usesMode = invalidDate.test(sample) || (usesFractions && fraction.test(sample));
    return usesZone || usesLocale || usesMode || offset.test(sample) ? sample : null;
  };
  const before = type === EventType.writeRows || searched.length === 0 ? null : sampleOf(0, true);
  const after = type === EventType.deleteRows ? null : sampleOf(rows.imagesPerRow - 1, false);
  // Settings that give the new values also give old values that are the same.
  return { before: before?.slice(1) === after?.slice(1) ? null : before, after };
}

export class SettingsProbe {
  readonly #name: string;
  readonly #table: AppliedTable;
  readonly #computed: ComputedValues;

  constructor(name: string, table: AppliedTable, computed: ComputedValues) {
    this.#name = name;
    this.#table = table;
    this.#computed = computed;
  }

  get createSql(): string {
    const { columns, charset } = this.#table;
    const parts = [
      `${numberColumn} INT PRIMARY KEY, ${isBeforeColumn} BOOL`,
      ...this.#computed.columns.map((at) => `${columns[at]?.name} ${columns[at]?.type} NULL`),
      ...this.#computed.generated.map(
        (at) =>
          `${virtualColumnOf(at)} ${columns[at]?.type} AS ${columns[at]?.generated?.expression} NULL`,
      ),
    ];
    return `CREATE TEMPORARY TABLE ${this.#name} (${parts.join(', ')}) ${charset}`;
  }

  get usesLocale(): boolean {
    return this.#computed.usesLocale;
  }

  get dropSql(): string {
    return `DROP TEMPORARY TABLE IF EXISTS ${this.#name}`;
  }

  /** Numbers the samples from 0. A large load recreates the table, because that is faster. */
  loadSql(samples: readonly string[]): readonly string[] {
    const names = this.#computed.columns.map((at) => this.#table.columns[at]?.name);
    const rows = samples.map((sample, number) => `(${number},${sample})`);
    const load = `REPLACE INTO ${this.#name} (${[numberColumn, isBeforeColumn, ...names]}) VALUES ${rows}`;
    return samples.length > fewSamples ? [this.dropSql, this.createSql, load] : [load];
  }

  /** Selects, as `number`, the samples in this range that come out wrong. */
  misfitsSql({ zone, sqlMode }: RowSettings, first: number, end: number): string {
    const { generated, searched, checks } = this.#computed;
    const isEqual = (at: number): string =>
      `CAST(${this.#table.columns[at]?.name} AS BINARY) <=> CAST(${virtualColumnOf(at)} AS BINARY)`;
    const all = (conditions: readonly string[]): string => conditions.join(' AND ') || 'TRUE';
    const fits = all([...generated.map(isEqual), ...checks.map((one) => `${one} IS NOT FALSE`)]);
    const hints = `SET_VAR(time_zone = '${zone}') SET_VAR(sql_mode = ${sqlMode & valueModes})`;
    return `SELECT /*+ ${hints} */ ${numberColumn} AS number
      FROM ${this.#name} WHERE ${numberColumn} >= ${first} AND ${numberColumn} < ${end}
      AND NOT IF(${isBeforeColumn}, ${all(searched.map(isEqual))}, ${fits})`;
  }
}

function virtualColumnOf(position: number): string {
  return `\`binraft computed ${position}\``;
}
