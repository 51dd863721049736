// Reads what SHOW CREATE TABLE prints. That text has one line for each column, index and
// constraint, and always quotes names in the same way.

export interface AppliedColumn {
  /** With its backticks, as expressions name it. */
  readonly name: string;
  /** With its character set and collation, unless those are the table's. */
  readonly type: string;
  readonly isNullable: boolean;
  readonly generated: { readonly expression: string; readonly isStored: boolean } | null;
}

export interface AppliedIndex {
  readonly kind: string;
  /** With its backticks; empty for the primary key. */
  readonly name: string;
  /** Quoted columns, and expressions in parentheses. */
  readonly parts: readonly string[];
  /** Positions of its columns, also of those that an expression reads. */
  readonly columns: readonly number[];
  /** The text of its parts if one of them is an expression. */
  readonly expression: string | null;
  readonly isVisible: boolean;
}

export interface AppliedForeignKey {
  readonly columns: readonly number[];
  /** Quoted, and with its schema. */
  readonly parent: string;
  readonly parentColumns: readonly string[];
  /** CASCADE or SET NULL; null for an action that changes no row. */
  readonly onDelete: string | null;
  readonly onUpdate: string | null;
}

/** A table as the server that applies its rows defines it. */
export interface AppliedTable {
  /** Quoted, and with its schema. */
  readonly name: string;
  readonly columns: readonly AppliedColumn[];
  readonly indexes: readonly AppliedIndex[];
  /** The columns by which the applier finds a row; empty if it has to search. */
  readonly key: readonly number[];
  readonly foreignKeys: readonly AppliedForeignKey[];
  /** The expressions of the enforced CHECK constraints. */
  readonly checks: readonly string[];
  /** The clause with the default character set and collation. */
  readonly charset: string;
}

const identifier = '(?:`[^`]*`)+';
const text = String.raw`'(?:[^'\\]|\\.)*'`;
const quoted = new RegExp(`${identifier}|${text}`, 'gs');
const introduced = new RegExp(`${identifier}|${text}|(_[a-z0-9]+)(${text})`, 'gs');
const escapes: Readonly<Record<string, string>> = { 0: '\0', n: '\n', r: '\r', Z: '\x1a' };

/** A line, and the same with the contents of all quotes blanked out, for searching. */
interface Line {
  readonly text: string;
  readonly bare: string;
}

/** `schema` is quoted. */
export function parseAppliedTable(schema: string, definition: Uint8Array): AppliedTable {
  const [first, ...lines] = linesOf(decoded(definition));
  const columns = lines.flatMap((line) => columnOf(line) ?? []);
  const indexes = lines.flatMap((line) => indexOf(line, columns) ?? []);
  const key = indexes.find(
    (index) =>
      isUnique(index) &&
      index.isVisible &&
      index.expression === null &&
      index.columns.every((column) => columns[column]?.isNullable === false),
  );
  return {
    name: `${schema}.${namesIn(first?.text ?? '')[0]}`,
    columns,
    indexes,
    key: key?.columns ?? [],
    foreignKeys: lines.flatMap((line) => foreignKeyOf(line, schema, columns) ?? []),
    checks: lines.flatMap((line) => groupsOf(line, /^ {2}CONSTRAINT `_*` CHECK (\(.*\)),?$/d)),
    charset: lines
      .flatMap((line) => groupsOf(line, /^\).* (DEFAULT CHARSET=\w+(?: COLLATE=\w+)?)/d))
      .join(''),
  };
}

export function changesRows({ onDelete, onUpdate }: AppliedForeignKey): boolean {
  return onDelete !== null || onUpdate !== null;
}

export function isUnique({ kind }: AppliedIndex): boolean {
  return kind === 'PRIMARY' || kind === 'UNIQUE';
}

/** The indexes by which an applier can search for a row. It takes the first that fits the event. */
export function searchIndexes({ indexes }: AppliedTable): readonly AppliedIndex[] {
  return indexes.filter(
    ({ kind, isVisible, expression }) => isVisible && kind !== 'FULLTEXT' && expression === null,
  );
}

/** The positions of the columns that this SQL names, in its order. */
export function columnsIn(sql: string, columns: readonly AppliedColumn[]): readonly number[] {
  return namesIn(sql)
    .map((name) => columns.findIndex((column) => column.name.toLowerCase() === name.toLowerCase()))
    .filter((position) => position >= 0);
}

/** This column, and all from which it is generated. */
export function withInputs(at: number, columns: readonly AppliedColumn[]): readonly number[] {
  const inputs = columnsIn(columns[at]?.generated?.expression ?? '', columns);
  return [at, ...inputs.flatMap((input) => withInputs(input, columns))];
}

function namesIn(sql: string): readonly string[] {
  return (sql.match(quoted) ?? []).filter((found) => found.startsWith('`'));
}

/** A definition is UTF-8, except for literals such as `_latin1'…'`. Those become hexadecimal. */
function decoded(definition: Uint8Array): string {
  const asHex = (found: string, charset = '', literal = ''): string => {
    if (!/[\x80-\xff]/.test(literal)) return found;
    const bytes = literal.slice(1, -1).replaceAll(/\\(.)/gs, (_, one) => escapes[one] ?? one);
    return `${charset} x'${Buffer.from(bytes, 'latin1').toString('hex')}'`;
  };
  const raw = Buffer.from(definition).toString('latin1');
  return Buffer.from(raw.replaceAll(introduced, asHex), 'latin1').toString();
}

/** This SQL with the contents of all quotes blanked out. */
export function blanked(sql: string): string {
  return sql.replaceAll(quoted, (found) => `${found[0]}${'_'.repeat(found.length - 2)}${found[0]}`);
}

function linesOf(definition: string): readonly Line[] {
  return Array.from(blanked(definition).matchAll(/[^\n]+/g), ({ 0: bare, index }) => ({
    bare,
    text: definition.slice(index, index + bare.length),
  }));
}

/** The original text of each group; none if the pattern does not match. */
function groupsOf(line: Line, pattern: RegExp): readonly string[] {
  const ranges = pattern.exec(line.bare)?.indices?.slice(1) ?? [];
  return ranges.map((range) => (range === undefined ? '' : line.text.slice(...range)));
}

function columnOf(line: Line): AppliedColumn | null {
  const [name, type = ''] = groupsOf(
    line,
    /^ {2}(`_*`) (\w+(?:\([^)]*\))?(?: unsigned| zerofill| CHARACTER SET \w+| COLLATE \w+)*)/d,
  );
  if (name === undefined) return null;
  const [expression, storage] = groupsOf(line, / GENERATED ALWAYS AS (\(.*\)) (STORED|VIRTUAL)/d);
  return {
    name,
    type,
    // Expressions are printed in lower case.
    isNullable: !line.bare.includes(' NOT NULL'),
    generated: expression === undefined ? null : { expression, isStored: storage === 'STORED' },
  };
}

function indexOf(line: Line, columns: readonly AppliedColumn[]): AppliedIndex | null {
  const [kind, name = '', parts = ''] = groupsOf(
    line,
    /^ {2}(?:([A-Z]+) )?KEY (?:(`_*`) )?(\(.*\))/d,
  );
  if (kind === undefined) return null;
  return {
    kind,
    name,
    parts: partsOf(parts),
    columns: columnsIn(parts, columns),
    expression: /[(,]\(/.test(line.bare) ? parts : null,
    isVisible: !line.bare.includes(' INVISIBLE '),
  };
}

/** Splits the list of an index, and leaves out the lengths of prefixes and the directions. */
function partsOf(list: string): readonly string[] {
  const parts: string[] = [];
  let [depth, start] = [0, 1];
  for (const { 0: sign, index } of blanked(list).matchAll(/[(),]/g)) {
    if (depth === 1 && sign !== '(') {
      parts.push(list.slice(start, index).replace(/(?:(?<=`)\(\d+\))?(?: DESC)?$/, ''));
      start = index + 1;
    }
    depth += Number(sign === '(') - Number(sign === ')');
  }
  return parts;
}

function foreignKeyOf(
  line: Line,
  schema: string,
  columns: readonly AppliedColumn[],
): AppliedForeignKey | null {
  const [own, parentSchema, parent, theirs = ''] = groupsOf(
    line,
    / FOREIGN KEY \((.*)\) REFERENCES (?:(`_*`)\.)?(`_*`) \((.*)\)/d,
  );
  if (own === undefined) return null;
  return {
    columns: columnsIn(own, columns),
    parent: `${parentSchema || schema}.${parent}`,
    parentColumns: namesIn(theirs),
    onDelete: / ON DELETE (CASCADE|SET NULL)/.exec(line.bare)?.[1] ?? null,
    onUpdate: / ON UPDATE (CASCADE|SET NULL)/.exec(line.bare)?.[1] ?? null,
  };
}
