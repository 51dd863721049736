import {
  type CatalogObject,
  type CatalogSettings,
  type ObjectFacts,
  objectKey,
  type ProgramFacts,
  type ProgramKind,
  type SchemaCatalog,
  type TableFacts,
} from '../../formats/schema/catalog.ts';
import type { RefusedForm } from '../../formats/schema/refused-form.ts';
import { refusedForms } from '../../formats/schema/refused-forms.ts';
import { type TableName, textSql } from '../../formats/sql/table-sql.ts';
import {
  type CatalogQuery,
  listSql,
  type NameBatch,
  readTables,
  textOf,
} from './catalog-queries.ts';
import { readPrograms } from './program-queries.ts';

type Lookup = CatalogObject['kind'] | 'children' | 'triggers';

const batchNamesMax = 200;
/** No object can have another name, and MySQL cannot compare a four-byte character with them. */
const validName = /^[^\0\u{10000}-\u{10ffff}]{1,64}$/u;

/**
 * The catalog of a server, of which only the objects are read that somebody asks for. A lookup of
 * something unread returns nothing, so use it only within `evaluate`.
 */
export class ServerCatalog implements SchemaCatalog {
  readonly settings: CatalogSettings;
  readonly #query: CatalogQuery;
  readonly #objects = new Map<string, ObjectFacts>();
  /** The names of each table's children, and of its triggers. */
  readonly #related = new Map<string, TableName[]>();
  readonly #asked = new Set<string>();
  #unread: (TableName & { readonly lookup: Lookup })[] = [];

  constructor(query: CatalogQuery, settings: CatalogSettings) {
    this.#query = query;
    this.settings = settings;
  }

  /** Repeats a pure function until the catalog has everything that it asks for. */
  async evaluate<Result>(work: () => Result): Promise<Result> {
    let result = work();
    while (this.#unread.length > 0) {
      await this.#read();
      result = work();
    }
    return result;
  }

  /** The forms of these objects in this catalog, or in one that is based on it. */
  async formsOf(
    objects: readonly CatalogObject[],
    catalog: SchemaCatalog = this,
  ): Promise<readonly RefusedForm[]> {
    // MySQL has an index for the triggers of a table, but it scans them all for a name.
    await this.evaluate(() => objects.map(({ firing }) => firing && this.triggers(firing.table)));
    return await this.evaluate(() => objects.flatMap((one) => refusedForms(one, catalog)));
  }

  table(name: TableName): TableFacts | null {
    const found = this.#objects.get(this.#keyOf('table', name));
    return found?.kind === 'table' ? found : null;
  }

  program(kind: ProgramKind, name: TableName): ProgramFacts | null {
    const found = this.#objects.get(this.#keyOf(kind, name));
    return found === undefined || found.kind === 'table' ? null : found;
  }

  children(table: TableName): readonly TableFacts[] {
    const names = this.#related.get(this.#keyOf('children', table)) ?? [];
    return names.flatMap((name) => this.table(name) ?? []);
  }

  triggers(table: TableName): readonly ProgramFacts[] {
    const names = this.#related.get(this.#keyOf('triggers', table)) ?? [];
    return names.flatMap((name) => this.program('trigger', name) ?? []);
  }

  /** Also notes that the object is wanted. */
  #keyOf(lookup: Lookup, { schema, name }: TableName): string {
    const key = lookupKey(lookup, { schema, name }, this.settings);
    if (!this.#asked.has(key) && validName.test(schema) && validName.test(name))
      this.#unread.push({ lookup, schema, name });
    this.#asked.add(key);
    return key;
  }

  async #read(): Promise<void> {
    const bySchema = Map.groupBy(this.#unread, ({ schema }) => schema);
    this.#unread = [];
    for (const schema of await this.#existing([...bySchema.keys()])) {
      for (const [lookup, wanted] of Map.groupBy(bySchema.get(schema) ?? [], (one) => one.lookup))
        for (const names of batchesOf(wanted.map(({ name }) => name)))
          await this.#readBatch(lookup, { schema, names });
    }
  }

  /** Most qualifiers in a program are aliases, which would each cost several queries. */
  async #existing(schemas: readonly string[]): Promise<readonly string[]> {
    if (schemas.length === 1) return schemas;
    const rows = await this.#query(
      `SELECT LOWER(schema_name) AS name FROM information_schema.schemata
       WHERE catalog_name = 'def' AND schema_name IN ${listSql(schemas)}`,
    );
    const found = new Set(rows.map((row) => textOf(row, 'name')));
    return schemas.filter((schema) => found.has(schema.toLowerCase()));
  }

  async #readBatch(lookup: Lookup, batch: NameBatch): Promise<void> {
    if (lookup === 'children') {
      for (const row of await this.#query(childrenSql(batch))) {
        const child = { schema: textOf(row, 'in_schema'), name: textOf(row, 'name') };
        this.#relate(lookup, { schema: batch.schema, name: textOf(row, 'owner') }, child);
      }
      return;
    }
    const objects =
      lookup === 'table'
        ? await readTables(this.#query, batch)
        : await readPrograms(this.#query, lookup, batch);
    for (const one of objects) {
      const key = objectKey(one.kind, one, this.settings);
      this.#objects.set(key, one);
      this.#asked.add(key);
      if (lookup === 'triggers' && one.kind !== 'table' && one.firing !== null)
        this.#relate(lookup, one.firing.table, one);
    }
  }

  #relate(lookup: Lookup, table: TableName, other: TableName): void {
    this.#related.getOrInsert(lookupKey(lookup, table, this.settings), []).push(other);
  }
}

function lookupKey(lookup: Lookup, name: TableName, settings: CatalogSettings): string {
  return lookup === 'children' || lookup === 'triggers'
    ? `${lookup} of ${objectKey('table', name, settings)}`
    : objectKey(lookup, name, settings);
}

function childrenSql({ schema, names }: NameBatch): string {
  return `SELECT DISTINCT referenced_table_name AS owner, constraint_schema AS in_schema, table_name AS name
    FROM information_schema.referential_constraints WHERE unique_constraint_catalog = 'def'
      AND unique_constraint_schema = ${textSql(schema)} AND referenced_table_name IN ${listSql(names)}`;
}

export function batchesOf<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  return Array.from({ length: Math.ceil(items.length / batchNamesMax) }, (_, index) =>
    items.slice(index * batchNamesMax, (index + 1) * batchNamesMax),
  );
}
