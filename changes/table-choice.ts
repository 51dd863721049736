import { ChangesError } from './errors.ts';

/** The server's own schemas. `mysql` holds the hashes of passwords. */
export const hiddenSchemas: readonly string[] = [
  'mysql',
  'sys',
  'information_schema',
  'performance_schema',
];

const namesMax = 1000;

/** The tables that a consumer has asked for. */
export class TableChoice {
  /** Each is `schema` or `schema.table`. None means all tables. */
  readonly names: readonly string[];
  readonly #isLowerCase: boolean;

  /** `isLowerCase`: the server has `lower_case_table_names`. Throws CHANGES_BAD_REQUEST. */
  constructor(names: readonly string[], isLowerCase = false) {
    if (names.length > namesMax)
      throw badRequest(`${names.length} tables are named, and at most ${namesMax} may be`);
    for (const name of names) {
      if (hiddenSchemas.includes(name.split('.')[0] ?? ''))
        throw badRequest(`${name} belongs to the server itself, whose tables are never streamed`);
      if (/^$|^\.|\.\*?$/.test(name))
        throw badRequest(`${JSON.stringify(name)} is not a name: write schema.table, or schema`);
    }
    this.#isLowerCase = isLowerCase;
    this.names = names.map((name) => this.stored(name));
  }

  /** The name of a table or schema as the server stores it, which is how row events spell it. */
  stored(name: string): string {
    if (!this.#isLowerCase) return name;
    // MySQL converts each character by itself, and into one character.
    return Array.from(name, (character) => character.toLowerCase().charAt(0)).join('');
  }

  has(schema: string, table: string): boolean {
    if (hiddenSchemas.includes(schema)) return false;
    const { names } = this;
    return names.length === 0 || names.includes(schema) || names.includes(`${schema}.${table}`);
  }

  /** Whether any table of this schema is chosen. */
  touches(schema: string): boolean {
    return this.has(schema, '') || this.names.some((name) => name.startsWith(`${schema}.`));
  }
}

function badRequest(message: string): ChangesError {
  return new ChangesError('CHANGES_BAD_REQUEST', message);
}
