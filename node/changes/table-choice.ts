import {
  type ReadScope,
  type TableTest,
  testOfScope,
} from '../../mysql-bridge/consumers/read-scope.ts';
import { parseWantedName, storedName } from '../../mysql-bridge/formats/sql/table-names.ts';
import { ChangesError } from './errors.ts';

/** The server's own schemas. `mysql` holds the hashes of passwords. */
export const hiddenSchemas: readonly string[] = [
  'mysql',
  'sys',
  'information_schema',
  'performance_schema',
];

const namesMax = 1000;

type SchemaAndTable = readonly [schema: string, table: string];

/** The tables that a consumer has asked for, as far as its account may read them. */
export class TableChoice {
  /** Each is `schema` or `schema.table`. None means all tables. */
  readonly names: readonly string[];
  /** Each is a schema and a table, with a zero byte between them. */
  readonly #readings: ReadonlySet<string>;
  readonly #isLowerCase: boolean;
  readonly #scope: ReadScope | null;
  readonly #isInScope: TableTest;

  /**
   * `isLowerCase`: the server has `lower_case_table_names`. Without a `scope`, every table may be
   * read. Throws CHANGES_BAD_REQUEST.
   */
  constructor(names: readonly string[], isLowerCase = false, scope: ReadScope | null = null) {
    if (names.length > namesMax)
      throw badRequest(`${names.length} tables are named, and at most ${namesMax} may be`);
    for (const name of names) {
      if (hiddenSchemas.includes(readingsOf(name)[0]?.[0] ?? ''))
        throw badRequest(`${name} belongs to the server itself, whose tables are never streamed`);
      if (/^$|^\.|\.\*?$/.test(name))
        throw badRequest(`${JSON.stringify(name)} is not a name: write schema.table, or schema`);
    }
    this.#isLowerCase = isLowerCase;
    this.names = names.map((name) => this.stored(name));
    this.#readings = new Set(this.names.flatMap(readingsOf).map((one) => one.join('\0')));
    this.#scope = scope;
    this.#isInScope = scope === null ? () => true : testOfScope(scope);
  }

  /** Whether the privileges of an account limit the choice. */
  get isRestricted(): boolean {
    return this.#scope !== null;
  }

  withLowerCase(isLowerCase: boolean): TableChoice {
    return new TableChoice(this.names, isLowerCase, this.#scope);
  }

  /** The name of a table or schema as the server stores it, which is how row events spell it. */
  stored(name: string): string {
    return storedName(name, this.#isLowerCase);
  }

  /** Whether the consumer gets this table. An empty `table` stands for the whole schema. */
  has(schema: string, table: string): boolean {
    const { names } = this;
    const isAskedFor =
      names.length === 0 ||
      names.includes(schema) ||
      this.#readings.has(`${schema}\0`) ||
      this.namesTable(schema, table);
    return isAskedFor && this.mayRead(schema, table);
  }

  /** Whether the request names this table itself, and not only its schema. */
  namesTable(schema: string, table: string): boolean {
    return table !== '' && this.#readings.has(`${schema}\0${table}`);
  }

  /** Whether the consumer may read this table, even if it has not asked for it. */
  mayRead(schema: string, table: string): boolean {
    return !hiddenSchemas.includes(schema) && this.#isInScope(schema, table);
  }

  /** Whether the consumer gets any table of this schema. */
  touches(schema: string): boolean {
    if (this.has(schema, '')) return true;
    return this.#mentioned().some((one) => one[0] === schema && this.has(...one));
  }

  /** The first of `names` of which the account may read nothing. */
  firstForbidden(): string | undefined {
    const { schemas = [], tables = [] } = this.#scope ?? {};
    const granted = new Set([...schemas, ...tables.map(([schema]) => schema)]);
    return this.names.find(
      (name) =>
        !(granted.has(plainName(name)) || readingsOf(name).some((one) => this.mayRead(...one))),
    );
  }

  /** Whether this choice has every table that the other one has, now or in the future. */
  includes(other: TableChoice): boolean {
    const anyOtherTable: SchemaAndTable = ['', ''];
    const samples = [anyOtherTable, ...this.#mentioned(), ...other.#mentioned()];
    return samples.every((one) => this.has(...one) || !other.has(...one));
  }

  /** The schemas and tables that the request or the privileges name. */
  #mentioned(): readonly SchemaAndTable[] {
    const { revokedSchemas = [], schemas = [], tables = [] } = this.#scope ?? {};
    const whole = [...revokedSchemas, ...schemas].map((schema): SchemaAndTable => [schema, '']);
    return [...this.names.flatMap(readingsOf), ...whole, ...tables];
  }
}

/** The name without its quotes. */
export function plainName(name: string): string {
  const [schema, table] = readingsOf(name)[0] ?? [];
  return table === '' ? `${schema}` : `${schema}.${table}`;
}

/** Without quotes, each dot can also be part of a name. */
function readingsOf(name: string): readonly SchemaAndTable[] {
  const wanted = parseWantedName(name);
  if (wanted !== null) return [[wanted.schema, wanted.name ?? '']];
  const dots = Array.from(name.matchAll(/\./g), ({ index }) => index);
  if (dots.length === 0) return [[name, '']];
  return dots.map((at) => [name.slice(0, at), name.slice(at + 1)]);
}

function badRequest(message: string): ChangesError {
  return new ChangesError('CHANGES_BAD_REQUEST', message);
}
