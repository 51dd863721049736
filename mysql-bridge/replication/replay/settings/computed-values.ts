import { type AppliedTable, columnsIn } from '../applied-table.ts';

/** What an applier computes again for the rows of a table, as far as settings can change it. */
export interface ComputedValues {
  /** Positions of generated columns. The log has their values. */
  readonly generated: readonly number[];
  /** Those of them whose old value must come out right too, to find the row or an index entry. */
  readonly searched: readonly number[];
  readonly checks: readonly string[];
  /** The columns that all of the above consist of, or read. */
  readonly columns: readonly number[];
  readonly usesZone: boolean;
  readonly usesLocale: boolean;
  /** A generated column may round or truncate a fraction of a second. */
  readonly usesFractions: boolean;
  /** A functional index depends on the time zone. The log does not have its values. */
  readonly hasHiddenValues: boolean;
}

const zoneFunctions = /from_unixtime\(|unix_timestamp\(/;
const localeFunctions = /monthname\(|dayname\(|(?:date_format|from_unixtime)\(.*(?:%[MWab]| x')/s;

/** Null if the table computes nothing from dates or times. */
export function computedValuesOf(table: AppliedTable): ComputedValues | null {
  const { columns, indexes, key } = table;
  const hasType = (sql: string, type: RegExp): boolean =>
    columnsIn(sql, columns).some((at) => type.test(columns[at]?.type ?? ''));
  const usesZone = (sql: string): boolean => zoneFunctions.test(sql) || hasType(sql, /^timestamp/);
  const isTemporal = (sql: string): boolean =>
    usesZone(sql) || localeFunctions.test(sql) || hasType(sql, /^(?:date|time)/);

  const expressions = columns.map((column) => column.generated?.expression ?? '');
  const indexed = indexes.flatMap((index) => index.columns);
  const used = [...indexed, ...columnsIn([...expressions, ...table.checks].join(), columns)];
  const isStored = (at: number): boolean => columns[at]?.generated?.isStored === true;
  const assignment = (at: number): string => `${columns[at]?.name} = ${expressions[at]}`;
  const generated = [...columns.keys()].filter(
    (at) =>
      expressions[at] !== '' && (isStored(at) || used.includes(at)) && isTemporal(assignment(at)),
  );
  const checks = table.checks.filter(isTemporal);
  const hasHiddenValues = indexes.some(({ expression }) => usesZone(expression ?? ''));
  const all = [...generated.map(assignment), ...checks].join();
  if (all === '' && !hasHiddenValues) return null;
  return {
    generated,
    searched: generated.filter((at) => !isStored(at) || key.length === 0 || key.includes(at)),
    checks,
    columns: [...new Set(columnsIn(all, columns))],
    usesZone: usesZone(all),
    usesLocale: localeFunctions.test(all),
    usesFractions: generated.some((at) => /^(?:date)?time/.test(columns[at]?.type ?? '')),
    hasHiddenValues,
  };
}
