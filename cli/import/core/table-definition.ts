import { groupedNumbersText } from '../../../mysql-bridge/formats/sql/grouped-numbers.ts';
import type { ParsedSql, TokenRange } from './parsed-sql.ts';
import { nameAtIndex, type StatementTarget, type WrittenName } from './statement-target.ts';

/** The result of adapting a definition to the cluster. The edits are made in its `ParsedSql`. */
export interface AdaptedDefinition {
  /** Why the object cannot be imported; null if it can. */
  readonly refusal: string | null;
  /** What was changed. */
  readonly notes: readonly string[];
}

/** Tables of these engines hold no rows of their own, or rows that only their server can read. */
const engineWithoutRows =
  /^(?:blackhole|connect|federatedx?|mrg_myisam|merge|ndbcluster|oqgraph|s3|sphinx|spider)$/i;
/** In ALTER TABLE, `engine` may also be the name of a column. */
const otherEngine = /^(?:myisam|aria|memory|heap|csv|archive|tokudb|rocksdb)$/i;

/** Types of MariaDB that MySQL lacks. A dump has their values as text. */
const textForTypes: ReadonlyMap<string, string> = new Map([
  ['inet4', 'varchar(15) CHARACTER SET ascii'],
  ['inet6', 'varchar(45) CHARACTER SET ascii'],
  ['uuid', 'char(36) CHARACTER SET ascii'],
]);
/** MySQL accepts a default for these types only as an expression. */
const largeType = /(?:text|blob)$|^(?:json|geometry|point|linestring|polygon)$/;
const currentTime = /^(?:current_timestamp|now|localtime|localtimestamp)$/;
const keyWords = /^(?:primary|unique|key|index|fulltext|spatial|foreign|check|constraint)$/;
/** In these parts of an ALTER TABLE, `tablespace` is a name. */
const changeOfColumns = /^(?:add|alter|change|drop|modify|order|rename) (?!partition$)/;
const ariaOption = /^(?:page_checksum|transactional|insert_method)$/;
const myisamOption = /^(?:row_format|key_block_size|pack_keys|delay_key_write)$/;

export const ownFileNote = 'stored in a file of its own instead of a shared tablespace';

export function storesRows(engine: string): boolean {
  return !engineWithoutRows.test(engine);
}

export function isStoredAsText(type: string): boolean {
  return textForTypes.has(type);
}

/** A CREATE TABLE or ALTER TABLE statement in any layout. */
export class TableDefinition {
  readonly #sql: ParsedSql;
  readonly #target: StatementTarget;
  /** The columns, keys and constraints of a CREATE TABLE. */
  readonly elements: readonly TokenRange[];
  /** Table options and partitions; in ALTER TABLE, everything after the name. */
  readonly options: TokenRange;
  readonly #notes = new Set<string>();

  constructor(sql: ParsedSql, target: StatementTarget) {
    this.#sql = sql;
    this.#target = target;
    const open = target.afterName;
    const hasElements =
      sql.word(0) === 'create' &&
      sql.mark(open) === '(' &&
      !/^(?:like|select|with)$/.test(sql.word(open + 1));
    const close = hasElements ? sql.closing(open) : open - 1;
    this.elements = hasElements ? sql.items({ from: open + 1, to: close }) : [];
    const select = sql.find(sql.rest(close + 1), 'select', 'as');
    const isQuery = sql.word(0) === 'create' && select !== -1;
    this.options = { from: close + 1, to: isQuery ? select : sql.length };
  }

  /** True if the statement itself lists all columns, and takes nothing from another table. */
  get isSelfContained(): boolean {
    return this.elements.length > 0 && this.options.to === this.#sql.length;
  }

  /** True with IF NOT EXISTS or TEMPORARY: another table of this name may exist. */
  get mayHaveNamesake(): boolean {
    const sql = this.#sql;
    return sql.word(1) !== 'table' || sql.word(this.#target.nameAt - 1) === 'exists';
  }

  /** The tables that its foreign keys refer to, without the keys that `adapt` has removed. */
  get parents(): readonly WrittenName[] {
    const sql = this.#sql;
    return this.#foreignKeys
      .map((key) => sql.find(key, 'references'))
      .filter((at) => sql.written(at) !== '')
      .map((at) => nameAtIndex(sql, at + 1));
  }

  /** Dump tools print only six digits of a FLOAT, unless the column says how many it has. */
  get hasRoundedFloats(): boolean {
    const sql = this.#sql;
    return this.columns.some(
      ({ from }) => sql.word(from + 1) === 'float' && sql.mark(from + 2) !== '(',
    );
  }

  get hasUtf8mb4(): boolean {
    const sql = this.#sql;
    return [...this.columns, this.options].some((range) =>
      sql.topLevel(range).some((at) => sql.word(at).startsWith('utf8mb4')),
    );
  }

  get hasJson(): boolean {
    return this.columns.some(({ from }) => this.#sql.word(from + 1) === 'json');
  }

  /** The leading columns of the primary key that are indexed whole and in ascending order. */
  get primaryKey(): readonly string[] {
    const sql = this.#sql;
    const key = this.elements.find(({ from }) => sql.word(from) === 'primary');
    if (key === undefined) return [];
    const parts = sql.items({ from: key.from + 3, to: sql.closing(key.from + 2) });
    const end = parts.findIndex(({ from, to }) => to > from + 1);
    return parts.slice(0, end === -1 ? undefined : end).map(({ from }) => sql.name(from));
  }

  get hasEnum(): boolean {
    return this.columns.some(({ from }) => this.#sql.word(from + 1) === 'enum');
  }

  /** True if the table's character set does not depend on the default of its schema. */
  get namesCharacterSet(): boolean {
    return this.#sql.find(this.options, 'charset', 'character', 'collate') !== -1;
  }

  /** Changes what the cluster would refuse, and nothing else. */
  adapt(): AdaptedDefinition {
    const engines = this.#engineTokens();
    const engine = engines.length === 0 ? null : this.#sql.name(engines[0] ?? 0);
    const refusal = this.#refusal(engine);
    if (refusal !== null) return { refusal, notes: [] };
    for (const column of this.columns) this.#adaptColumn(column);
    for (const at of engines) this.#sql.replace(at, 'InnoDB');
    if (engine !== null) {
      this.#notes.add(`converted from ${engine} to InnoDB`);
      for (const element of this.#addedElements) this.#keepOnlyIndex(element);
    }
    if (this.#sql.word(0) === 'create')
      for (const at of this.#sql.topLevel(this.options)) this.#adaptOption(at, engine !== null);
    for (const at of this.#tablespaceTokens()) this.#leaveTablespace(at);
    return { refusal: null, notes: [...this.#notes] };
  }

  /**
   * Removes the secondary keys, and returns the statement that adds them; null if none can wait.
   * Sorting a key once is cheaper than finding a place in it for every row.
   */
  deferKeys(): string | null {
    const sql = this.#sql;
    if (this.#foreignKeys.length > 0 || this.#hasLongFloatDefault) return null;
    const column = this.#autoIncrementColumn;
    const keys = this.elements.filter(
      (key) => sql.word(key.from) === 'key' && !(column && this.#beginsWith(key, column)),
    );
    if (keys.length === 0) return null;
    const additions = keys.map((key) => `ADD ${sql.text(key)}`).join(', ');
    sql.removeItems(this.elements, keys);
    const { nameAt, afterName } = this.#target;
    return `ALTER TABLE ${sql.text({ from: nameAt, to: afterName })} ${additions}`;
  }

  /** The same table as a temporary one, without the parts that a temporary table cannot have. */
  trial(name: string): string {
    const sql = this.#sql;
    const elements = this.elements.filter((one) => !this.#isKey(one, 'foreign', 'fulltext'));
    const partition = sql.find(this.options, 'partition');
    const options = { ...this.options, to: partition === -1 ? this.options.to : partition };
    const list = elements.map((element) => sql.text(element)).join(', ');
    return `CREATE TEMPORARY TABLE ${name} (${list}) ${sql.text(options)}`;
  }

  get columns(): readonly TokenRange[] {
    return this.elements.filter(({ from }) => !keyWords.test(this.#sql.word(from)));
  }

  get #foreignKeys(): readonly TokenRange[] {
    return this.elements.filter((element) => this.#isKey(element, 'foreign'));
  }

  /** ALTER TABLE rounds the default of a FLOAT to six digits. */
  get #hasLongFloatDefault(): boolean {
    return this.columns.some((column) =>
      /^float\b.* DEFAULT '?-?(?:\d\.?){7}/is.test(
        this.#sql.text({ ...column, from: column.from + 1 }),
      ),
    );
  }

  get #autoIncrementColumn(): TokenRange | undefined {
    return this.columns.find((column) => this.#sql.find(column, 'auto_increment') > column.from);
  }

  #isKey(element: TokenRange, ...kinds: readonly string[]): boolean {
    return keyWords.test(this.#sql.word(element.from)) && this.#sql.find(element, ...kinds) !== -1;
  }

  #beginsWith(key: TokenRange, column: TokenRange): boolean {
    const sql = this.#sql;
    let at = key.from;
    while (at < key.to && sql.mark(at) !== '(') at += 1;
    return sql.name(at + 1).toLowerCase() === sql.name(column.from).toLowerCase();
  }

  /** The indexes of the engine names other than InnoDB. Each partition may have one. */
  #engineTokens(): readonly number[] {
    const sql = this.#sql;
    const { from, to } = this.options;
    const isCreate = sql.word(0) === 'create';
    const places = isCreate
      ? Array.from({ length: Math.max(0, to - from) }, (_, index) => from + index)
      : sql.topLevel(this.options);
    return places
      .filter((at) => sql.word(at) === 'engine' && !/^(?:drop|column|to)$/.test(sql.word(at - 1)))
      .map((at) => this.#valueAt(at))
      .filter((at) =>
        isCreate ? !/^(?:innodb)?$/i.test(sql.name(at)) : otherEngine.test(sql.name(at)),
      );
  }

  /** The indexes of the TABLESPACE options. Each partition may have one. */
  #tablespaceTokens(): readonly number[] {
    const sql = this.#sql;
    return sql
      .items(this.options)
      .filter(({ from }) => !changeOfColumns.test(`${sql.word(from)} ${sql.word(from + 1)}`))
      .flatMap(({ from, to }) => Array.from({ length: to - from }, (_, index) => from + index))
      .filter((at) => sql.word(at) === 'tablespace' && sql.name(this.#valueAt(at)) !== '');
  }

  /** No account of a cluster may create a general tablespace. */
  #leaveTablespace(at: number): void {
    const sql = this.#sql;
    const value = this.#valueAt(at);
    if (/^innodb_(?:file_per_table|temporary)$/.test(sql.name(value))) return;
    if (sql.word(0) === 'create') sql.remove({ from: at, to: value + 1 });
    else sql.replace(value, 'innodb_file_per_table');
    this.#notes.add(ownFileNote);
  }

  /** The index of an option's value; the equals sign is optional. */
  #valueAt(option: number): number {
    return option + (this.#sql.mark(option + 1) === '=' ? 2 : 1);
  }

  #refusal(engine: string | null): string | null {
    const sql = this.#sql;
    const sequence = sql.find(this.options, 'sequence');
    if (this.elements.length > 0 && sequence !== -1 && sql.word(this.#valueAt(sequence)) === '1')
      return 'MySQL has no sequences';
    if (engine !== null && !storesRows(engine))
      return `the engine ${engine} stores no rows that could be imported`;
    if (engine !== null && this.#numbersGroups) return groupedNumbersText;
    const isPeriod = ({ from }: TokenRange): boolean =>
      sql.word(from) === 'period' && sql.word(from + 1) === 'for';
    return this.elements.some(isPeriod) ? 'MySQL has no periods' : null;
  }

  #adaptColumn({ from, to }: TokenRange): void {
    const sql = this.#sql;
    const type = sql.word(from + 1);
    const text = textForTypes.get(type);
    if (text !== undefined) {
      sql.replace(from + 1, text);
      this.#notes.add(`the type ${type} is stored as text`);
    }
    const first = sql.find({ from: from + 2, to }, 'default') + 1;
    const last = first === 0 ? null : this.#endOfExpressionDefault(type, first);
    if (last === null) return;
    sql.replace(first, `(${sql.written(first)}`);
    sql.replace(last, `${sql.written(last)})`);
  }

  /** The last token of a default that MySQL accepts only in parentheses; otherwise null. */
  #endOfExpressionDefault(type: string, first: number): number | null {
    const sql = this.#sql;
    const word = sql.word(first);
    const isTimestamp = /^(?:timestamp|datetime)$/.test(type) && currentTime.test(word);
    if (isTimestamp || word === 'null' || sql.mark(first) === '(') return null;
    if (word !== '' && sql.mark(first + 1) === '(') return sql.closing(first + 1);
    if (!largeType.test(type)) return null;
    // A sign, or a prefix as in `_utf8mb4'a'` and `x'00'`, belongs to the literal.
    const hasPrefix = sql.mark(first) !== '' || (word !== '' && sql.isString(first + 1));
    const last = first + Number(hasPrefix);
    return sql.mark(last + 1) === '.' ? last + 2 : last;
  }

  /** MyISAM and Aria number each group of rows if no key begins with the AUTO_INCREMENT column. */
  get #numbersGroups(): boolean {
    const column = this.#autoIncrementColumn;
    if (column === undefined || this.#sql.find(column, 'key', 'unique') !== -1) return false;
    const keys = this.elements.filter((key) => this.#isKey(key, 'key', 'index', 'unique'));
    return keys.length > 0 && !keys.some((key) => this.#beginsWith(key, column));
  }

  /** The elements of a CREATE TABLE, or those that an ALTER TABLE adds. */
  get #addedElements(): readonly TokenRange[] {
    const sql = this.#sql;
    if (sql.word(0) === 'create') return this.elements;
    return sql
      .items(this.options)
      .filter(({ from }) => sql.word(from) === 'add')
      .flatMap(({ from, to }) => {
        const first = sql.skip(from + 1, 'column');
        const isList = sql.mark(first) === '(';
        return isList
          ? sql.items({ from: first + 1, to: sql.closing(first) })
          : { from: first, to };
      });
  }

  /** Other engines ignore a foreign key, apart from its index. InnoDB would enforce it. */
  #keepOnlyIndex(element: TokenRange): void {
    const sql = this.#sql;
    const foreign = sql.find(element, 'foreign');
    const references = sql.find(element, 'references');
    if (references === -1) return;
    const position = sql.find({ from: references + 2, to: element.to }, 'first', 'after');
    if (foreign !== -1) sql.remove({ from: element.from, to: foreign + 1 });
    sql.remove({ from: references, to: position === -1 ? element.to : position });
    this.#notes.add('foreign keys are only indexes, as they were in the old engine');
  }

  /** Removes an option that InnoDB refuses, or that refers to the machine of the old server. */
  #adaptOption(at: number, wasOtherEngine: boolean): void {
    const sql = this.#sql;
    const word = sql.word(at);
    const withValue = (name: number): TokenRange => ({ from: at, to: this.#valueAt(name) + 1 });
    // MariaDB writes the options of its engines in backticks.
    const isEngineDefined = sql.written(at).startsWith('`') && sql.mark(at + 1) === '=';
    if (isEngineDefined || ariaOption.test(word) || (wasOtherEngine && myisamOption.test(word)))
      sql.remove(withValue(at));
    else if (word === 'encryption' && /^y$/i.test(sql.name(this.#valueAt(at)))) {
      sql.remove(withValue(at));
      this.#notes.add('imported without encryption at rest');
    } else if (sql.word(at + 1) === 'directory' && /^(?:data|index)$/.test(word)) {
      sql.remove(withValue(at + 1));
      this.#notes.add("stored in the node's data directory");
    } else if (word === 'with' && sql.word(at + 2) === 'versioning') {
      sql.remove({ from: at, to: at + 3 });
      this.#notes.add('imported without system versioning and its history');
    }
  }
}
