import { byteClassesOf } from '../../../mysql-bridge/formats/sql/byte-classes.ts';
import { usualDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { removeMissingModes, replaceCollationAt, replaceCollations } from './other-dialects.ts';
import type { InputDialect, ParsedSql, TokenRange } from './parsed-sql.ts';

/**
 * The session settings that a dump depends on; a setting that is absent has its default. Values are
 * SQL. The value of `collation_connection` is a whole assignment, because a character set and a
 * collation can both set it.
 */
export type DumpSettings = ReadonlyMap<string, string>;

/** One item of a SET statement. */
export interface SetAssignment {
  /** `other`: SET PASSWORD, SET ROLE, SET TRANSACTION and the like. */
  readonly scope: 'user' | 'session' | 'global' | 'other';
  /** In lower case. `names` stands for SET NAMES and SET CHARACTER SET. */
  readonly name: string;
  readonly item: TokenRange;
  readonly value: TokenRange;
}

const connection = 'collation_connection';
export const trackedSettings: ReadonlySet<string> = new Set([
  'character_set_client',
  'character_set_connection',
  'character_set_results',
  connection,
  'foreign_key_checks',
  'names',
  'sql_mode',
  'sql_quote_show_create',
  'time_zone',
  'unique_checks',
]);
const scopes: ReadonlyMap<string, 'session' | 'global'> = new Map([
  ['session', 'session'],
  ['local', 'session'],
  ['global', 'global'],
  ['persist', 'global'],
  ['persist_only', 'global'],
]);
/** A longer value of a user variable is data, not a saved setting. */
const savedLengthMax = 1024;

export function assignmentsOf(sql: ParsedSql): readonly SetAssignment[] {
  // GLOBAL or SESSION also applies to the items after it that name no scope.
  let lasting: SetAssignment['scope'] = 'session';
  return sql.items(sql.rest(1)).map((item): SetAssignment => {
    const { from, to } = item;
    if (/^(?:names|charset|character)$/.test(sql.word(from))) {
      const value = { from: sql.skip(from + 1, 'set'), to };
      return { scope: 'session', name: 'names', item, value };
    }
    lasting = scopes.get(sql.word(from)) ?? lasting;
    const { scope, at } = variableAt(sql, from, lasting);
    const equals = sql.topLevel(item).find((index) => sql.mark(index) === '=') ?? to;
    const isOther = equals === to || (sql.word(from) === 'password' && from === 1);
    const name = sql.name(at).toLowerCase();
    return { scope: isOther ? 'other' : scope, name, item, value: { from: equals + 1, to } };
  });
}

/** Reads `@name`, `@@name`, `@@scope.name`, `SCOPE name` or `name`; `at` is the name's index. */
function variableAt(
  sql: ParsedSql,
  from: number,
  scope: SetAssignment['scope'],
): { readonly scope: SetAssignment['scope']; readonly at: number } {
  if (sql.mark(from) !== '@') return { scope, at: from + Number(scopes.has(sql.word(from))) };
  if (sql.mark(from + 1) !== '@') return { scope: 'user', at: from + 1 };
  const named = sql.mark(from + 3) === '.' ? scopes.get(sql.word(from + 2)) : undefined;
  return { scope: named ?? 'session', at: from + (named === undefined ? 2 : 4) };
}

/**
 * Follows the SET statements of the input, including the user variables in which a dump saves old
 * values. With the result, any session can be given the settings that a statement needs.
 */
export class SettingsTracker {
  #settings = new Map<string, string>();
  #dialect: InputDialect | null = null;
  /** Null: the variable holds a setting's default. */
  readonly #saved = new Map<string, string | null>();
  readonly #serverVersion: number;

  /**
   * `characterSet` is what the user gave as `--default-character-set`. `serverVersion` is that of
   * the cluster; a text that a server has printed needs none.
   */
  constructor(
    characterSet: string | null = null,
    serverVersion: number = usualDialect.serverVersion,
  ) {
    this.#serverVersion = serverVersion;
    if (characterSet !== null) this.#setNames(characterSet, '');
  }

  /** `read` replaces this map and never changes it. */
  get settings(): DumpSettings {
    return this.#settings;
  }

  get dialect(): InputDialect {
    this.#dialect ??= dialectOf(this.#settings, this.#serverVersion);
    return this.#dialect;
  }

  /** Takes a SET statement. Modes and collations that MySQL lacks are first replaced in `sql`. */
  read(sql: ParsedSql): void {
    this.#settings = new Map(this.#settings);
    this.#dialect = null;
    replaceCollations(sql);
    for (const { scope, name, value } of assignmentsOf(sql)) {
      if (scope === 'user') this.#save(name, this.#valueOf(sql, value));
      if (scope !== 'session') continue;
      if (name === 'sql_mode') removeMissingModes(sql, value.from);
      if (name.startsWith('collation_')) replaceCollationAt(sql, value.from);
      if (name === 'names')
        this.#setNames(sql.written(value.from), sql.text({ ...value, from: value.from + 2 }));
      else if (trackedSettings.has(name)) this.#assign(name, this.#valueOf(sql, value));
    }
  }

  #setNames(characterSet: string, collation: string): void {
    this.#assign('character_set_client', characterSet);
    this.#assign('character_set_results', characterSet);
    if (/^\W?\w+_/.test(collation)) this.#assign(connection, collation);
    else this.#assign('character_set_connection', characterSet);
  }

  #save(name: string, value: string | null | undefined): void {
    if (value === undefined || (value?.length ?? 0) > savedLengthMax) this.#saved.delete(name);
    else this.#saved.set(name, value);
  }

  #assign(name: string, value: string | null | undefined): void {
    if (value === undefined) return;
    const key = name === 'character_set_connection' ? connection : name;
    const needsName = key === connection && !value?.includes(' = ');
    if (value === null) this.#settings.delete(key);
    else this.#settings.set(key, needsName ? `${name} = ${value}` : value);
  }

  /** Null: the default. Undefined: only the server can know the value. */
  #valueOf(sql: ParsedSql, value: TokenRange): string | null | undefined {
    if (sql.word(value.from) === 'default') return null;
    const variable = variableAt(sql, value.from, 'other');
    const name = sql.name(variable.at).toLowerCase();
    if (variable.at === value.to - 1 && variable.scope === 'user') return this.#saved.get(name);
    if (variable.at === value.to - 1 && variable.scope === 'session')
      return this.#settings.get(name) ?? null;
    // An expression can be evaluated in another session if `sql_mode` is the only thing it reads.
    const text = sql.text(value);
    const ownMode = /@@(?:session\.)?sql_mode\b/gi;
    if (/@|\bfrom\b/i.test(text.replaceAll(ownMode, ''))) return undefined;
    return text.replaceAll(ownMode, () => this.#settings.get('sql_mode') ?? '@@GLOBAL.sql_mode');
  }
}

function dialectOf(settings: DumpSettings, serverVersion: number): InputDialect {
  const mode = settings.get('sql_mode') ?? '';
  // `REPLACE(@@sql_mode, 'NAME', '')` mentions a mode in order to remove it.
  const has = (name: string): boolean =>
    new RegExp(name, 'i').test(mode) && !new RegExp(`${name},?', ?''`, 'i').test(mode);
  const client = settings.get('character_set_client') ?? 'utf8mb4';
  const encoding = client.replaceAll(/\W/g, '').toLowerCase();
  return {
    serverVersion,
    hasEscapes: !has('NO_BACKSLASH_ESCAPES'),
    hasAnsiQuotes: has('ANSI(?:_QUOTES)?'),
    characterSet: byteClassesOf(encoding),
    encoding,
  };
}

/** The statement that takes a session from one state to the other; null if they are equal. */
export function settingChange(from: DumpSettings, to: DumpSettings): string | null {
  const names = new Set([...from.keys(), ...to.keys()]);
  const changes = [...names]
    .filter((name) => from.get(name) !== to.get(name))
    .map((name) => {
      const value = to.get(name);
      if (name === connection && value !== undefined) return value;
      // The default of the server may differ from the character set of an import's sessions.
      if (value === undefined && name === connection) return 'character_set_connection = utf8mb4';
      return `${name} = ${value ?? (name.startsWith('character_set') ? 'utf8mb4' : 'DEFAULT')}`;
    });
  return changes.length === 0 ? null : `SET ${changes.join(', ')}`;
}
