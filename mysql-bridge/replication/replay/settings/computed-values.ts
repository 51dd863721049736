import { type AppliedTable, blanked, columnsIn, withInputs } from '../applied-table.ts';
import type { FunctionalIndex } from './index-lookups.ts';

/** What an applier computes again for the rows of a table, as far as settings can change it. */
export interface ComputedValues {
  /** Positions of generated columns. The log has their values. */
  readonly generated: readonly number[];
  /** Those of them whose old value must come out right too, to find the row or an index entry. */
  readonly searched: readonly number[];
  /** Stored columns without an index that depend on settings. An event can give them any value. */
  readonly storable: readonly number[];
  /** The BLOBs that those read. The applier counts them as written even in the old image. */
  readonly blobInputs: readonly number[];
  readonly checks: readonly string[];
  /** The columns that all of the above consist of, or read. */
  readonly columns: readonly number[];
  readonly usesZone: boolean;
  /** A text may be compared with a time. If it has an offset, the time zone matters. */
  readonly readsText: boolean;
  readonly usesLocale: boolean;
  /** DAYNAME and MONTHNAME keep the locale of whichever session has opened the table. */
  readonly bindsLocale: boolean;
  /** A generated column may round or truncate a fraction of a second. */
  readonly usesFractions: boolean;
  /** The functional indexes that depend on the time zone. The log does not have their values. */
  readonly hiddenIndexes: readonly FunctionalIndex[];
}

/** Every function, cast and operator that takes or gives a time has one of these in its name. */
const temporalWords = /date|time|year|quarter|month|week|day|hour|minute|second|\bextract|_tz/i;
const temporalTypes = /^(?:date|time)/;
const textTypes = /^(?:\w*(?:char|text|binary|blob)|json|enum|set)/;
const blobTypes = /^(?:\w*(?:text|blob)|json|vector|geom|multi|point|line|poly)/;
/** Those functions, and a literal with an offset from UTC. */
const zoneFunctions = /from_unixtime\(|unix_timestamp\(|[+-]\d\d:\d\d'/;
const boundFunctions = /(?:month|day)name\(/;
const localeFunctions =
  /monthname\(|dayname\(|(?:date_format|from_unixtime)\(.*(?:%[MWab]| x'|,[^']*`)/s;

/** Whether events can store all computed values of a table, whatever the applier's settings are. */
export function isStorable({ generated, storable }: ComputedValues): boolean {
  return generated.every((at) => storable.includes(at));
}

/** Whether the applier computes DAYNAME or MONTHNAME, although no event can correct the result. */
export function hasUncertainNames(
  { columns }: AppliedTable,
  { generated }: ComputedValues,
): boolean {
  return generated.some((at) => boundFunctions.test(columns[at]?.generated?.expression ?? ''));
}

/** Null if the table computes nothing from dates or times. */
export function computedValuesOf(table: AppliedTable): ComputedValues | null {
  const { columns, indexes, key } = table;
  const hasType = (sql: string, type: RegExp): boolean =>
    columnsIn(sql, columns).some((at) => type.test(columns[at]?.type ?? ''));
  const isTemporal = (sql: string): boolean =>
    temporalWords.test(blanked(sql)) || hasType(sql, temporalTypes);
  // MySQL converts a text with an offset to the session's time zone when it makes a time of it.
  const usesZone = (sql: string, type = ''): boolean =>
    zoneFunctions.test(sql) ||
    type.startsWith('timestamp') ||
    hasType(sql, /^timestamp/) ||
    (hasType(sql, textTypes) && (temporalTypes.test(type) || temporalWords.test(blanked(sql))));

  const expressions = columns.map((column) => column.generated?.expression ?? '');
  const indexed = indexes.flatMap((index) => index.columns);
  const used = [...indexed, ...columnsIn([...expressions, ...table.checks].join(), columns)];
  const isStored = (at: number): boolean => columns[at]?.generated?.isStored === true;
  const assignment = (at: number): string => `${columns[at]?.name} = ${expressions[at]}`;
  const temporal = [...columns.keys()].filter(
    (at) =>
      expressions[at] !== '' && (isStored(at) || used.includes(at)) && isTemporal(assignment(at)),
  );
  const blobsIn = (at: number): readonly number[] =>
    withInputs(at, columns).filter((one) => one !== at && blobTypes.test(columns[one]?.type ?? ''));
  const storable = [...columns.keys()]
    .filter((at) => key.length > 0 && isStored(at) && !indexed.includes(at))
    .filter((at) => withInputs(at, columns).some((one) => temporal.includes(one)))
    .filter((at) => !blobsIn(at).some((blob) => key.includes(blob)));
  // No settings decide what these functions return, so the search leaves them out where it can.
  const generated = temporal.filter(
    (at) => !storable.includes(at) || !boundFunctions.test(assignment(at)),
  );
  const checks = table.checks.filter(isTemporal);
  const hiddenIndexes = indexes
    .filter(({ parts }) => parts.some((part) => part.startsWith('(') && usesZone(part)))
    .map(({ name, parts }) => ({ name, parts }));
  const all = [...generated.map(assignment), ...checks].join();
  if (temporal.length + checks.length + hiddenIndexes.length === 0) return null;
  return {
    generated,
    searched: generated.filter((at) => !isStored(at) || key.length === 0 || key.includes(at)),
    storable,
    blobInputs: storable.flatMap(blobsIn),
    checks,
    columns: [...new Set(columnsIn(all, columns))],
    usesZone:
      checks.some((check) => usesZone(check)) ||
      generated.some((at) => usesZone(expressions[at] ?? '', columns[at]?.type)),
    readsText: hasType(all, textTypes),
    usesLocale: [...generated.map(assignment), ...checks].some((sql) => localeFunctions.test(sql)),
    bindsLocale: boundFunctions.test([...temporal.map(assignment), ...checks].join()),
    usesFractions: generated.some((at) => /^(?:date)?time/.test(columns[at]?.type ?? '')),
    hiddenIndexes,
  };
}
