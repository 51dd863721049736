import { goneFunctionsIn, knownCollations } from './foreign-words.ts';
import { changeOutsideQuotes, withoutQuoted } from './outside-quotes.ts';

/** A `CREATE TABLE` as the cluster takes it. */
export interface JudgedTable {
  /** Null: it cannot come. */
  readonly sql: string | null;
  /** What was changed, or why it cannot come. */
  readonly reasons: readonly string[];
  /** Keys for when the rows are there: to sort once is cheaper than to find each row's place. */
  readonly laterKeys: readonly string[];
}

/** Tables of these hold no rows of their own, or rows that only their server can read. */
const enginesWithoutRows: ReadonlySet<string> = new Set([
  ...['blackhole', 'connect', 'federated', 'federatedx', 'mrg_myisam', 'merge', 'ndbcluster'],
  ...['oqgraph', 's3', 'sphinx', 'spider'],
]);

/** Types that MySQL lacks; their values are written as text in a dump. */
const foreignTypes: ReadonlyMap<string, string> = new Map([
  ['inet4', 'varchar(15) CHARACTER SET ascii'],
  ['inet6', 'varchar(45) CHARACTER SET ascii'],
  ['uuid', 'char(36) CHARACTER SET ascii'],
]);

/** Options behind the columns that mean nothing to InnoDB, or that belong to one server alone. */
const strippedOptions = [
  { pattern: / (?:PAGE_CHECKSUM|TRANSACTIONAL|SEQUENCE|INSERT_METHOD)\s*=\s*\w+/gi, why: null },
  { pattern: /\s+WITH SYSTEM VERSIONING/gi, why: 'comes without its history of rows' },
  { pattern: / ENCRYPTION\s*=\s*/gi, why: 'comes without encryption at rest', hasText: true },
  { pattern: / (?:DATA|INDEX) DIRECTORY\s*=\s*/gi, why: 'comes to the data folder', hasText: true },
];
const optionsBegin = /\n\) ?(?=[^\n]*ENGINE ?=)/;

/**
 * `sql` as `SHOW CREATE TABLE` writes it: a column or a key in each line. A large table gets its
 * keys later.
 */
export function judgeTable(sql: string, isLarge: boolean): JudgedTable {
  const found = optionsBegin.exec(sql);
  const behind = found === null ? sql.length : found.index;
  const lines = sql.slice(0, behind).split('\n');
  const options = sql.slice(behind);
  const refusal = refusalOf(sql, options);
  if (refusal !== null) return { sql: null, reasons: [refusal], laterKeys: [] };
  const reasons = new Set<string>();
  const changed = changeKeys(
    lines.map((line) => changeColumn(line, reasons)),
    reasons,
  );
  const laterKeys = isLarge ? changed.filter(deferrable(changed)) : [];
  const first = changed.filter((line) => !laterKeys.includes(line)).join('\n');
  const text = first.replace(/,$/, '') + changeOptions(options, reasons);
  const collated = changeOutsideQuotes(text, knownCollations);
  if (collated !== text) reasons.add("comes with MySQL's nearest collation");
  return {
    sql: collated,
    reasons: [...reasons],
    laterKeys: laterKeys.map((line) => line.trim().replace(/,$/, '')),
  };
}

/** Not those that a foreign key or the column that counts needs. */
function deferrable(lines: readonly string[]): (line: string) => boolean {
  const hasForeignKey = lines.some((line) => /^\s+CONSTRAINT .* FOREIGN KEY/.test(line));
  const column = countingColumn(lines);
  return (line) =>
    !hasForeignKey && /^\s+KEY `/.test(line) && (column === '' || !line.includes(`(${column}`));
}

/** Quoted; empty: none. */
function countingColumn(lines: readonly string[]): string {
  const counting = lines.find((line) => /^\s+`.* AUTO_INCREMENT/.test(line));
  return /`(?:[^`]|``)+`/.exec(counting ?? '')?.[0] ?? '';
}

function refusalOf(sql: string, options: string): string | null {
  const bare = withoutQuoted(options);
  const engine = engineOf(bare);
  if (/ SEQUENCE ?= ?1/i.test(bare)) return 'MySQL has no sequences';
  if (enginesWithoutRows.has(engine.toLowerCase())) return `tables of ${engine} hold no rows here`;
  const code = withoutQuoted(sql);
  const [gone] = goneFunctionsIn(code);
  if (gone !== undefined) return `its definition calls ${gone}(), which MySQL lacks`;
  if (/PERIOD FOR /i.test(code)) return 'MySQL has no periods';
  const hasKey = /\n\s+(?:PRIMARY|UNIQUE) KEY/.test(code);
  return /PARTITION BY/i.test(bare) && !hasKey
    ? 'a partitioned table needs a primary key in a cluster'
    : null;
}

function engineOf(options: string): string {
  return /ENGINE ?= ?(\w+)/i.exec(options)?.[1] ?? 'InnoDB';
}

function changeColumn(line: string, reasons: Set<string>): string {
  const [, name = '', type = ''] = /^(\s+`(?:[^`]|``)+` )(\w+)/.exec(line) ?? [];
  if (name === '') return line;
  const replaced = foreignTypes.get(type.toLowerCase());
  if (replaced !== undefined) reasons.add(`has text for the type ${type}`);
  const rest = line.slice(name.length + type.length);
  // A server prints no more than that, unless the column says how many.
  if (type.toLowerCase() === 'float' && !rest.startsWith('('))
    reasons.add(
      'has FLOAT values rounded to six digits, as any dump: make them DOUBLE first to keep all',
    );
  return `${name}${replaced ?? type}${withDefaultInBrackets(rest)}`;
}

/** MySQL wants brackets around a default that is computed, but for that of the present time. */
function withDefaultInBrackets(column: string): string {
  const call = / DEFAULT (?!current_timestamp|now\(|localtime)(\w+\()/i.exec(withoutQuoted(column));
  if (call === null) return column;
  const begin = call.index + ' DEFAULT '.length;
  const code = withoutQuoted(column);
  let depth = 0;
  for (let at = begin; at < column.length; at += 1) {
    if (code[at] === '(') depth += 1;
    if (code[at] === ')') depth -= 1;
    if (depth === 0 && code[at] === ')') {
      return `${column.slice(0, begin)}(${column.slice(begin, at + 1)})${column.slice(at + 1)}`;
    }
  }
  return column;
}

/**
 * InnoDB wants a key that begins with the column that counts, and a cluster wants it unique in a
 * table without another one.
 */
function changeKeys(lines: readonly string[], reasons: Set<string>): readonly string[] {
  const column = countingColumn(lines);
  if (column === '') return lines;
  const isKey = (line: string): boolean => /^\s+(?:PRIMARY |UNIQUE )?KEY/.test(line);
  const own = lines.findIndex((line) => isKey(line) && line.includes(`(${column}`));
  const hasPrimary = lines.some((line) => /^\s+PRIMARY KEY/.test(line));
  if (own === -1) {
    reasons.add('has one count for all rows, not one for each group');
    const last = lines.length - 1;
    return [...lines.slice(0, last), `${lines[last]},`, `  KEY (${column})`];
  }
  if (hasPrimary || !/^\s+KEY/.test(lines[own] ?? '')) return lines;
  reasons.add('has a unique key for the column that counts');
  return lines.map((line, at) => (at === own ? line.replace('KEY', 'UNIQUE KEY') : line));
}

function changeOptions(options: string, reasons: Set<string>): string {
  const engine = engineOf(withoutQuoted(options));
  const isForeign = engine.toLowerCase() !== 'innodb';
  let text = options;
  for (const { pattern, why, hasText = false } of strippedOptions) {
    const whole = hasText ? new RegExp(`${pattern.source}'[^']*'`, 'gi') : pattern;
    const stripped = hasText
      ? text.replace(whole, '')
      : changeOutsideQuotes(text, (code) => code.replace(whole, ''));
    if (stripped !== text && why !== null) reasons.add(why);
    text = stripped;
  }
  // MariaDB's own options have their names in backticks.
  text = text.replaceAll(/ `\w+`=(?:'[^']*'|\w+)/g, '');
  if (!isForeign) return text;
  reasons.add(`comes as InnoDB, not ${engine}`);
  return changeOutsideQuotes(text, (code) =>
    code
      .replaceAll(/ENGINE( ?= ?)\w+/gi, 'ENGINE$1InnoDB')
      .replaceAll(/ (?:ROW_FORMAT|KEY_BLOCK_SIZE|PACK_KEYS|DELAY_KEY_WRITE)\s*=\s*\w+/gi, ''),
  );
}
