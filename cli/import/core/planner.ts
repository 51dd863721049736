import type { Definers } from './accounts.ts';
import { adaptDefinition } from './adapt-definition.ts';
import { declaredFacts } from './declared-facts.ts';
import { DumpOrigin } from './dump-origin.ts';
import type { DumpPart, InputStatement } from './dump-reader.ts';
import type { DumpSettings } from './dump-settings.ts';
import { FindingList } from './findings.ts';
import { InputSurvey, type InputTable } from './input-survey.ts';
import type { InputDialect, ParsedSql } from './parsed-sql.ts';
import { adaptSet, isDumpFraming, isForOldServer, knownRefusal } from './session-statements.ts';
import { impliedCollations, oldUtf8mb4Collation } from './source-defaults.ts';
import {
  accountAt,
  isSystemSchema,
  nameAtIndex,
  objectLabel,
  type StatementTarget,
  targetOf,
} from './statement-target.ts';
import { TableDefinition } from './table-definition.ts';

/** A statement for the cluster, and the session state that it needs. */
export interface ImportStep {
  /**
   * In a parallel load, `rows` are sent beside other rows, a `definition` waits for everything
   * before it, and `framing` (settings, locks, commits) is not needed. A script runs all of them.
   */
  readonly kind: 'rows' | 'definition' | 'framing';
  /** A string has one character for each byte. */
  readonly sql: Uint8Array | string;
  /** As in `table shop.orders`; empty if the statement has no single target. */
  readonly what: string;
  readonly location: string;
  /** The current schema; empty if the statement needs none. */
  readonly schema: string;
  readonly settings: DumpSettings;
  readonly dialect: InputDialect;
  /** Present for a CREATE TABLE that can be tried as a temporary table. */
  readonly table?: TableDefinition;
  /** Present for an INSERT: the same statement for another table. */
  readonly into?: (table: string) => string;
}

export interface PlannerOptions {
  /** The schemas to import; empty for all. A single one is also the initial current schema. */
  readonly only: readonly string[];
  readonly definers: Definers;
  /** True if the input is known to be a dump, although it may have no header. */
  readonly isDump?: boolean;
  /** A `?` is imported although the dump may have it in place of another character. */
  readonly acceptsQuestionMarks?: boolean | undefined;
  /** The import follows its source until a cutover. */
  readonly isFollowing?: boolean;
  /** The `VERSION()` of the source server; absent for files. */
  readonly sourceVersion?: string | undefined;
  /** Says how the cluster's MySQL would break a definition from a server of this version. */
  readonly risksOf?: (sql: ParsedSql, sourceVersion: string | undefined) => readonly string[];
  /** The tables, as in `table shop.orders`, that get their secondary keys after their rows. */
  readonly large?: ReadonlySet<string>;
}

/** The current schema in place of one that is not imported. It exists, and takes no writes. */
export const neutralSchema = 'information_schema';

const questionMark = 0x3f;

/** True if the import leaves this schema out. */
export function isExcluded(schema: string, only: readonly string[]): boolean {
  return isSystemSchema(schema) || (only.length > 0 && !only.includes(schema));
}

/**
 * Decides for each statement of the input what is sent to the cluster. `findings` says what is
 * changed or cannot be imported, and `survey` what the input needs and creates.
 */
export class ImportPlanner {
  readonly findings = new FindingList();
  readonly survey = new InputSurvey();
  readonly origin = new DumpOrigin(this.findings);
  readonly #options: PlannerOptions;
  readonly #definers: Definers;
  readonly #functions = new Set<string>();
  /** The tables that cannot be created. Their rows are skipped. */
  readonly #refused = new Set<string>();
  /** The tables with characters that the dump's character set, which is the value, may lack. */
  readonly #narrowed = new Map<string, string>();
  #schema: string;
  /** The table that the latest definition created. A dump has each table's rows right after it. */
  #newTable = '';
  /** The statement that adds the secondary keys of that table. */
  #deferredKeys: ImportStep | null = null;
  /** The source's default for utf8mb4, once a dump without a version has revealed it. */
  #utf8mb4Collation: string | undefined;

  constructor(options: PlannerOptions) {
    this.#options = options;
    this.#definers = {
      has: (name) => options.definers.has(name) || this.survey.accounts.has(name),
    };
    this.#schema = options.only.length === 1 ? (options.only[0] ?? '') : '';
  }

  /** Returns the steps in the order in which they are run. */
  plan(part: DumpPart): readonly ImportStep[] {
    this.origin.read(part);
    if (part.kind !== 'statement') return [];
    const keys = this.#deferredKeys;
    const step = this.#stepOf(part);
    if (step === null) return [];
    this.survey.statements += 1;
    this.survey.hasContent ||= step.kind !== 'framing';
    if (step.kind === 'framing' || (step.kind === 'rows' && step.what === keys?.what))
      return [step];
    if (this.#deferredKeys === keys) this.#deferredKeys = null;
    return [...this.#due(keys), step];
  }

  /** Returns the steps that were put off until the end of the input. */
  end(): readonly ImportStep[] {
    return this.#due(this.#deferredKeys);
  }

  /** Records that an object cannot be imported. If it is a table, its rows are skipped. */
  refuse(what: string, why: string): null {
    this.#refused.add(what.replace(/^sequence/, 'table'));
    this.findings.refuse(what, why);
    return null;
  }

  #due(keys: ImportStep | null): readonly ImportStep[] {
    return keys === null || this.#refused.has(keys.what) ? [] : [keys];
  }

  #stepOf(statement: InputStatement): ImportStep | null {
    const { sql, location } = statement;
    const verb = sql.word(0);
    if (!this.origin.isInDump) this.#ruleOutParallel(location);
    if (verb === 'use') {
      this.#schema = sql.name(1);
      return null;
    }
    if (verb === 'set') return this.#set(statement);
    if (isForOldServer(sql)) return null;
    if (verb === 'flush' && sql.word(sql.length - 1) !== 'privileges') {
      this.findings.note('FLUSH', 'skipped, because it changes no data');
      return null;
    }
    const refusal = knownRefusal(sql);
    if (refusal !== null) return this.refuse(location, refusal);
    const target = targetOf(sql);
    if (target?.kind === 'user' || verb === 'grant' || verb === 'revoke')
      return this.#accountStatement(statement, target);
    if (target === null) return this.#withoutTarget(statement);
    if (target.kind === 'schema') return this.#schemaStatement(statement, target);
    return this.#objectStatement(statement, target);
  }

  #set(statement: InputStatement): ImportStep | null {
    const { isEmpty, isFromDump, globals } = adaptSet(statement.sql);
    for (const name of globals)
      this.findings.note(`SET GLOBAL ${name}`, 'skipped; use mysql.options in node.yaml');
    if (!isFromDump) this.#ruleOutParallel(statement.location);
    return isEmpty ? null : this.#step('framing', statement, '');
  }

  #accountStatement(statement: InputStatement, target: StatementTarget | null): ImportStep {
    const { sql, location } = statement;
    this.#ruleOutParallel(location);
    if (target !== null && sql.word(0) === 'create') {
      const roles = sql.find(sql.rest(target.afterName), 'default');
      const list = { from: target.nameAt, to: roles === -1 ? sql.length : roles };
      for (const { from } of sql.items(list))
        this.survey.accounts.add(accountAt(sql, from).account);
    }
    return this.#step('definition', statement, '');
  }

  /** SELECT, CALL, PREPARE, LOCK TABLES, COMMIT and the like. */
  #withoutTarget(statement: InputStatement): ImportStep | null {
    const { sql, location } = statement;
    const isExcludedHere = this.#schema !== '' && isExcluded(this.#schema, this.#options.only);
    if (isDumpFraming(sql))
      return isExcludedHere && sql.word(0) === 'lock' ? null : this.#step('framing', statement, '');
    // In a system schema, scripts run such statements only because they need some schema.
    if (isExcludedHere && !isSystemSchema(this.#schema)) return this.#skipSchema(this.#schema);
    this.#ruleOutParallel(location);
    if (/^(?:call|execute)$/.test(sql.word(0))) this.survey.hasHiddenTables = true;
    if (this.#schema !== '' && !isExcludedHere) this.survey.use(this.#schema);
    return this.#step('definition', statement, '');
  }

  #schemaStatement(statement: InputStatement, target: StatementTarget): ImportStep | null {
    const { sql, location } = statement;
    const verb = sql.word(0);
    // ALTER DATABASE may leave out the name.
    const isUnnamed = /^(?:default|character|charset|collate)$/.test(sql.word(target.nameAt));
    const schema = isUnnamed ? this.#schema : target.name;
    if (isExcluded(schema, this.#options.only)) return this.#skipSchema(schema);
    const isKnown = this.survey.schemas.has(schema);
    const use = verb === 'alter' ? this.survey.needSchema(schema) : this.survey.use(schema);
    if (verb === 'create' && !use.isManaged && !use.isAssumed)
      use.mustBeNew = sql.word(target.kindAt + 1) !== 'if';
    use.isManaged ||= verb !== 'alter';
    use.isDropped ||= verb === 'drop';
    if (verb === 'drop' && isKnown) this.#ruleOutParallel(location);
    if (verb === 'drop') this.survey.forgetTables();
    const what = objectLabel('schema', schema, '');
    if (verb !== 'drop') this.#adapt(sql, target, what);
    const step = this.#step(verb === 'drop' ? 'framing' : 'definition', statement, what);
    return isUnnamed ? step : { ...step, schema: '' };
  }

  #objectStatement(statement: InputStatement, target: StatementTarget): ImportStep | null {
    const { sql, location } = statement;
    const table = { schema: target.schema ?? this.#schema, name: target.name };
    const what = objectLabel(target.kind, table.schema, table.name);
    if (table.schema === '') {
      const why = 'it selects no schema; give the name of one after the file name';
      return this.refuse('the input', why);
    }
    if (/^table mysql\.(?:user|global_priv)$/i.test(what))
      this.findings.loss(
        'accounts',
        'not imported from a dump; import from the server to get them',
      );
    if (isExcluded(table.schema, this.#options.only)) return this.#skipSchema(table.schema);
    if (this.#refused.has(what)) return null;
    this.survey.needSchema(table.schema);
    if (isDumpFraming(sql)) return this.#step('framing', statement, what);
    const verb = sql.word(0);
    if (verb === 'insert' || verb === 'replace') return this.#rows(statement, target, table);
    const isIndex = sql.word(target.kindAt) === 'index';
    if (verb === 'create' && !isIndex) return this.#create(statement, target, table);
    if (verb === 'drop' && !isIndex) return this.#drop(statement, target, what);
    this.#ruleOutParallel(location);
    if (target.kind === 'table') this.#surveyChange(statement, table);
    if (verb === 'alter' && !this.#adapt(sql, target, what)) return null;
    return this.#step('definition', statement, what);
  }

  /** Records ALTER TABLE, RENAME TABLE, CREATE INDEX, UPDATE, DELETE or TRUNCATE. */
  #surveyChange({ sql, location }: InputStatement, table: InputTable): void {
    this.survey.needTable(table, location);
    if (sql.find(sql.rest(0), 'rename') === -1) return;
    this.survey.use(table.schema).defined.add(table.name);
    this.survey.hasHiddenTables = true;
  }

  #rows(statement: InputStatement, target: StatementTarget, table: InputTable): ImportStep {
    const { sql, settings, location } = statement;
    const what = objectLabel('table', table.schema, table.name);
    const { survey } = this;
    survey.needTable(table, location);
    this.#checkNarrowed(what, sql);
    survey.rowBytes.set(what, (survey.rowBytes.get(what) ?? 0) + sql.bytes.length);
    // Order does not matter for literal rows in a table that has no trigger and checks no parent.
    const isIndependent =
      what === this.#newTable &&
      sql.word(sql.length - 1) === 'values' &&
      settings.get('foreign_key_checks') === '0';
    if (!isIndependent) this.#ruleOutParallel(location);
    const name = { from: target.nameAt, to: target.afterName };
    return { ...this.#step('rows', statement, what), into: (other) => sql.withText(name, other) };
  }

  #create(
    statement: InputStatement,
    target: StatementTarget,
    table: InputTable,
  ): ImportStep | null {
    const { sql, location } = statement;
    const { kind, name } = target;
    const what = objectLabel(kind, table.schema, name);
    if (kind === 'function') this.#functions.add(name.toLowerCase());
    if (!this.#adapt(sql, target, what)) return null;
    if (kind === 'table' || kind === 'view') this.survey.use(table.schema).defined.add(name);
    this.survey.objects.add(what);
    this.#newTable = what;
    if (kind !== 'table') return this.#step('definition', statement, what);

    const definition = new TableDefinition(sql, target);
    if (!definition.isSelfContained || sql.word(1) === 'temporary') this.#ruleOutParallel(location);
    this.#surveyTable(statement, table, definition);
    if (this.#isCopy(sql) && this.#options.sourceVersion === undefined)
      this.#noteLimitsOfFile(table, definition, statement.settings);
    const keys = this.#options.large?.has(what) ? definition.deferKeys() : null;
    const step = this.#step('definition', statement, what);
    if (keys !== null) this.#deferredKeys = { ...step, sql: keys };
    return definition.isSelfContained ? { ...step, table: definition } : step;
  }

  /** The server has written a question mark for each such character. */
  #checkNarrowed(what: string, sql: ParsedSql): void {
    const written = this.#narrowed.get(what);
    if (written === undefined || !sql.bytes.includes(questionMark)) return;
    const why = `the dump is in ${written}, so a ? in its rows may have been a character such as an emoji; dump with --default-character-set=utf8mb4`;
    if (this.#options.acceptsQuestionMarks) this.findings.note(what, why);
    else this.findings.refuse(what, `${why}, or add --accept-question-marks`);
  }

  #noteLimitsOfFile(
    { schema, name }: InputTable,
    definition: TableDefinition,
    settings: DumpSettings,
  ): void {
    const what = objectLabel('table', schema, name);
    const written = settings.get('character_set_results') ?? 'utf8mb4';
    if (definition.hasUtf8mb4 && !/utf8mb4|binary|gb18030/i.test(written))
      this.#narrowed.set(what, written);
    if (definition.hasRoundedFloats)
      this.findings.note(what, 'a dump has only six digits of each FLOAT value');
    if (definition.hasJson)
      this.findings.note(
        what,
        'a dump has JSON as text, so decimals, dates and binary values in it lose their types',
      );
    if (this.origin.serverVersion !== undefined && this.survey.use(schema).isAssumed)
      this.findings.note(
        objectLabel('schema', schema, ''),
        'the dump lacks its default collation, which new tables and routines get',
      );
  }

  /** Finds a table that is created twice, and foreign keys whose parent does not exist yet. */
  #surveyTable(
    { sql, settings, location }: InputStatement,
    { schema, name }: InputTable,
    definition: TableDefinition,
  ): void {
    const what = objectLabel('table', schema, name);
    if (sql.word(1) !== 'table') return;
    if (this.survey.hasTable(what) && !definition.mayHaveNamesake)
      this.findings.refuse(`${what} (${location})`, 'the input has already created this table');
    this.survey.addTable(what);
    const checksParents = /^(?:1|on|true)$/i.test(settings.get('foreign_key_checks') ?? '1');
    for (const parent of checksParents ? definition.parents : [])
      if ((parent.schema ?? schema) === schema)
        this.survey.needTable({ schema, name: parent.name }, location);
  }

  #drop(statement: InputStatement, target: StatementTarget, what: string): ImportStep | null {
    const { sql, location } = statement;
    if (target.kind === 'sequence') return null;
    const existed = this.survey.objects.delete(what);
    if (target.kind !== 'table' && target.kind !== 'view') {
      const { droppedPrograms } = this.survey.use(target.schema ?? this.#schema);
      droppedPrograms.add(`${target.kind} ${target.name.toLowerCase()}`);
      return this.#step('definition', statement, what);
    }
    const items = sql.items(sql.rest(target.nameAt));
    for (const { from } of items) {
      const { schema, name } = nameAtIndex(sql, from);
      const table = { schema: schema ?? this.#schema, name };
      if (sql.word(target.nameAt - 1) !== 'exists') this.survey.needTable(table, location);
      this.survey.needSchema(table.schema).defined.add(name);
      this.survey.forgetTables(objectLabel('table', table.schema, name));
    }
    if (items.length > 1 || this.survey.rowBytes.has(what)) this.#ruleOutParallel(location);
    // A dump needs to drop only what it has created itself: the placeholder of a view.
    return this.#step(existed ? 'definition' : 'framing', statement, what);
  }

  /** Returns false if the object cannot be imported. */
  #adapt(sql: ParsedSql, target: StatementTarget, what: string): boolean {
    const sourceVersion = this.#options.sourceVersion ?? this.origin.serverVersion;
    const isDeclaration = sql.word(0) === 'create' && /^(?:schema|table)$/.test(target.kind);
    // mydumper writes no version, but only older servers print utf8mb4 without its collation.
    const isUnversioned = this.#options.isDump === true && sourceVersion === undefined;
    if (isUnversioned && isDeclaration && impliedCollations(sql).some((one) => !one.isExpression))
      this.#utf8mb4Collation = oldUtf8mb4Collation;
    const { refusal, notes } = adaptDefinition(sql, target, {
      definers: this.#definers,
      functions: this.#functions,
      isFollowing: this.#options.isFollowing,
      isCopy: this.#isCopy(sql),
      sourceVersion,
      utf8mb4Collation: this.#utf8mb4Collation,
    });
    const risks = this.#options.risksOf?.(sql, sourceVersion) ?? [];
    if (isDeclaration) this.survey.declared.set(what, declaredFacts(sql));
    if (refusal !== null) this.refuse(what, refusal);
    // An older dump has a table as the placeholder of each view.
    else if (!(target.kind === 'table' && isVersioned(sql)))
      for (const why of [...notes, ...risks]) this.findings.note(what, why);
    return refusal === null;
  }

  /** Without its header, mysqldump's output is known by the comments around its statements. */
  #isCopy(sql: ParsedSql): boolean {
    return this.#options.isDump === true || this.origin.isInDump || isVersioned(sql);
  }

  #skipSchema(schema: string): null {
    const why = isSystemSchema(schema)
      ? 'skipped, because every server has its own'
      : 'skipped, because the command names other schemas';
    this.findings.note(objectLabel('schema', schema, ''), why);
    return null;
  }

  #ruleOutParallel(location: string): void {
    if (this.#options.isDump !== true) this.survey.firstScriptStatement ??= location;
  }

  #step(kind: ImportStep['kind'], statement: InputStatement, what: string): ImportStep {
    const { sql, settings, location } = statement;
    const isUsable = this.#schema === '' || !isExcluded(this.#schema, this.#options.only);
    const schema = isUsable ? this.#schema : neutralSchema;
    return { kind, sql: sql.edited, what, location, schema, settings, dialect: sql.dialect };
  }
}

/** True if the statement begins with `/*!`. */
function isVersioned(sql: ParsedSql): boolean {
  return sql.bytes[0] === 0x2f && sql.bytes[2] === 0x21;
}
