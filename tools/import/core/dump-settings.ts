/**
 * Settings of a session that the text of a dump depends on. The value is that of SQL; `connection`
 * is a whole assignment, as a character set and a collation can both stand for it.
 */
export type DumpSettings = ReadonlyMap<string, string>;

const connection = 'collation_connection';
/** All others make no difference to what a dump makes. */
const known: ReadonlySet<string> = new Set([
  'character_set_client',
  'character_set_results',
  connection,
  'foreign_key_checks',
  'sql_mode',
  'sql_quote_show_create',
  'time_zone',
  'unique_checks',
]);
/** Of other servers; MySQL refuses a mode that it does not know (error 1231). */
const goneModes =
  /^(?:DB2|EMPTY_STRING_IS_NULL|IGNORE_BAD_TABLE_OPTIONS|MAXDB|MSSQL|MYSQL323|MYSQL40|NO_AUTO_CREATE_USER|NO_FIELD_OPTIONS|NO_KEY_OPTIONS|NO_TABLE_OPTIONS|ORACLE|POSTGRESQL|SIMULTANEOUS_ASSIGNMENT|TIME_ROUND_FRACTIONAL)$/i;
const assignment =
  /^\s*(@@(?:session\.|local\.)?|@|session\s+|local\s+)?(\w+)\s*:?=\s*('(?:[^']|'')*'|"[^"]*"|[^,]*?)\s*(?:,|$)/i;

/**
 * Follows the `SET` statements of a dump, with the variables in which it keeps old values. So every
 * session can be given the settings of a statement, also one that is opened later.
 */
export class DumpSettingsReader {
  #settings = new Map<string, string>();
  readonly #kept = new Map<string, string>();

  /** Replaced, never changed, by `read`. */
  get settings(): DumpSettings {
    return this.#settings;
  }

  /** `text` begins with SET. */
  read(text: string): void {
    this.#settings = new Map(this.#settings);
    const names = /^set\s+names\s+['"]?(\w+)['"]?(?:\s+collate\s+['"]?(\w+))?/i.exec(text);
    if (names !== null) this.#setNames(names[1] ?? '', names[2]);
    else this.#readAssignments(text.replace(/^set\s+/i, ''));
  }

  #setNames(characterSet: string, collation: string | undefined): void {
    this.#settings.set('character_set_client', characterSet);
    this.#settings.set('character_set_results', characterSet);
    this.#settings.set(
      connection,
      collation === undefined
        ? `character_set_connection = ${characterSet}`
        : `${connection} = ${collation}`,
    );
  }

  #readAssignments(text: string): void {
    let rest = text;
    for (;;) {
      const [whole, scope = '', written = '', value = ''] = assignment.exec(rest) ?? [];
      if (whole === undefined || whole === '') return;
      rest = rest.slice(whole.length);
      const name = written.toLowerCase();
      if (scope === '@') this.#kept.set(name, this.#valueOf(value) ?? '');
      else if (known.has(name)) this.#assign(name, value);
    }
  }

  #assign(name: string, text: string): void {
    const value = this.#valueOf(text);
    if (value === null) {
      this.#settings.delete(name);
      return;
    }
    const isWhole = name === connection && !text.startsWith('@');
    const plain = name === 'sql_mode' ? withoutGoneModes(value) : value;
    this.#settings.set(name, isWhole ? `${name} = ${plain}` : plain);
  }

  /** Null: as every session has it at first. */
  #valueOf(text: string): string | null {
    const [, system] = /^@@(?:session\.|local\.)?(\w+)$/i.exec(text) ?? [];
    if (system !== undefined) return this.#settings.get(system.toLowerCase()) ?? null;
    const [, own] = /^@(\w+)$/.exec(text) ?? [];
    if (own !== undefined) return this.#kept.get(own.toLowerCase()) || null;
    return /^default$/i.test(text) ? null : text;
  }
}

function withoutGoneModes(value: string): string {
  const [, modes] = /^['"](.*)['"]$/.exec(value) ?? [];
  if (modes === undefined) return value;
  return `'${modes
    .split(',')
    .filter((mode) => !goneModes.test(mode.trim()))
    .join(',')}'`;
}

/** The statement that takes a session from one to the other; null when there is nothing to do. */
export function settingChange(from: DumpSettings, to: DumpSettings): string | null {
  const names = new Set([...from.keys(), ...to.keys()]);
  const changes = [...names]
    .filter((name) => from.get(name) !== to.get(name))
    .map((name) => {
      const value = to.get(name);
      if (name === connection && value !== undefined) return value;
      return `${name} = ${value ?? 'DEFAULT'}`;
    });
  return changes.length === 0 ? null : `SET ${changes.join(', ')}`;
}
