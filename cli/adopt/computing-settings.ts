import type { MySqlOptions } from '../restore/restore-options.ts';

// The settings on which the value of an expression in a table can depend. Pure.

export interface Computation {
  /** As the data dictionary prints it. */
  readonly text: string;
  /** The types of the columns that it uses. */
  readonly operands: readonly string[];
  /** The type of its column; empty if it has none. */
  readonly result: string;
}

/** Values by the names of options. The source's are absent if unknown, the cluster's if default. */
export interface BothValues {
  readonly source: ReadonlyMap<string, string>;
  readonly cluster: ReadonlyMap<string, string>;
}

export interface DifferingSetting {
  readonly option: string;
  /** Absent if it is unknown. */
  readonly source?: string;
  readonly cluster: string;
}

interface Dependency {
  readonly option: string;
  readonly standard: string;
  applies(computation: Computation): boolean;
  /** The part of a value that matters, in one spelling. */
  readonly essence?: (value: string) => string;
}

const standardModes = 'NO_ZERO_IN_DATE,NO_ZERO_DATE';
const dateModes = [
  'ALLOW_INVALID_DATES',
  'NO_ZERO_DATE',
  'NO_ZERO_IN_DATE',
  'TIME_TRUNCATE_FRACTIONAL',
];
const paddingMode = 'PAD_CHAR_TO_FULL_LENGTH';
const temporalType = /^(?:date|datetime|time|timestamp)$/;
const temporalCode =
  / as (?:date|time)|returning (?:date|time)| interval |\b(?:\w*(?:date|day|month|time|week|year)\w*|extract|hour|minute|quarter|\w*second\w*|convert_tz)\(/;

const dependencies: readonly Dependency[] = [
  {
    option: 'default_time_zone',
    standard: '+00:00',
    // A text with an offset, such as 2020-01-01T00:00:00+09:00, is converted to the session's zone.
    applies: (one) =>
      [...one.operands, one.result].includes('timestamp') ||
      /unixtime\(|unix_timestamp\(/.test(codeOf(one)) ||
      (isTemporal(one) && one.operands.some((type) => /char|text|json/.test(type))),
    essence: (zone) =>
      zone.replace(/^([+-])(\d):/, '$10$2:').replace(/^(?:UTC|-00:00)$/i, '+00:00'),
  },
  {
    option: 'lc_time_names',
    standard: 'en_US',
    applies: ({ text }) => /\bdate_format\(.*%[abMW]/s.test(text),
    essence: (locale) => locale.toLowerCase(),
  },
  { option: 'div_precision_increment', standard: '4', applies: (one) => / \/ /.test(codeOf(one)) },
  {
    option: 'default_week_format',
    standard: '0',
    applies: ({ text }) => /\(week from /.test(text),
  },
  { option: 'sql_mode', standard: standardModes, applies: isTemporal, essence: modesOf(dateModes) },
  {
    option: 'sql_mode',
    standard: '',
    applies: ({ operands }) => operands.includes('char'),
    essence: modesOf([paddingMode]),
  },
];

/** The settings of a computation that differ, or that are unknown for the source. */
export function differingSettings(
  computation: Computation,
  values: BothValues,
): readonly DifferingSetting[] {
  return dependencies
    .filter(({ applies }) => applies(computation))
    .flatMap(({ option, standard, essence = (value) => value }) => {
      const [source, cluster = standard] = [values.source.get(option), values.cluster.get(option)];
      if (source === undefined) return [{ option, cluster }];
      // The zone SYSTEM is UTC in a cluster, and can be any zone at the source.
      const isSame = essence(source) === essence(cluster) && !/^system$/i.test(source);
      return isSame ? [] : [{ option, source, cluster }];
    });
}

/** What a server needs of the cluster's options to roll back and purge entries of such indexes. */
export function computingOptions(cluster: ReadonlyMap<string, string>): MySqlOptions {
  const chosen = [...cluster].filter(([name]) =>
    dependencies.some(({ option }) => option === name),
  );
  const modes = modesOf([...dateModes, paddingMode]);
  return Object.fromEntries(
    chosen.map(([name, value]) => [name, name === 'sql_mode' ? modes(value) : value]),
  );
}

function modesOf(wanted: readonly string[]): (value: string) => string {
  return (value) => {
    const modes = value
      .toUpperCase()
      .replace('TRADITIONAL', standardModes)
      .split(/\s*,\s*/);
    return wanted.filter((mode) => modes.includes(mode)).join();
  };
}

function isTemporal(computation: Computation): boolean {
  const { operands, result } = computation;
  return (
    [...operands, result].some((type) => temporalType.test(type)) ||
    temporalCode.test(codeOf(computation))
  );
}

/** The text without its names and strings. The dictionary escapes the quotes of a string. */
function codeOf({ text }: Computation): string {
  return text.replaceAll(/\\(.)/gs, '$1').replaceAll(/`[^`]*`|'(?:[^'\\]|\\.)*'/gs, '');
}
