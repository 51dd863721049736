import type { TableName } from '../sql/table-sql.ts';
import {
  type CatalogObject,
  type CatalogSettings,
  isSameTable,
  type ObjectFacts,
  objectKey,
  type ProgramFacts,
  type ProgramKind,
  type SchemaCatalog,
  type TableFacts,
} from './catalog.ts';

/** A catalog as it would be after statements that have not run yet. */
export class ChangedCatalog implements SchemaCatalog {
  readonly settings: CatalogSettings;
  readonly #base: SchemaCatalog;
  /** By `objectKey`. A dropped object has no facts. */
  readonly #changes = new Map<string, { object: CatalogObject; facts: ObjectFacts | null }>();
  /** By the key of a table: the keys of changed objects that have been its children or triggers. */
  readonly #dependents = new Map<string, Set<string>>();
  readonly #droppedSchemas = new Set<string>();

  constructor(base: SchemaCatalog) {
    this.#base = base;
    this.settings = base.settings;
  }

  /** The objects that were defined, altered or dropped. */
  get changed(): readonly CatalogObject[] {
    return [...this.#changes.values()].map(({ object }) => object);
  }

  /** The present facts of those that still exist. */
  get defined(): readonly ObjectFacts[] {
    return [...this.#changes.values()].flatMap(({ facts }) => facts ?? []);
  }

  table(name: TableName): TableFacts | null {
    const found = this.#find('table', name, () => this.#base.table(name));
    return found?.kind === 'table' ? found : null;
  }

  program(kind: ProgramKind, name: TableName): ProgramFacts | null {
    const found = this.#find(kind, name, () => this.#base.program(kind, name));
    return found?.kind === 'table' ? null : found;
  }

  children(table: TableName): readonly TableFacts[] {
    return this.#attached(table, this.#base.children(table)).filter((one) => one.kind === 'table');
  }

  triggers(table: TableName): readonly ProgramFacts[] {
    return this.#attached(table, this.#base.triggers(table)).filter((one) => one.kind !== 'table');
  }

  define(facts: ObjectFacts): void {
    const key = this.#keyOf(facts);
    this.#changes.set(key, { object: facts, facts });
    for (const table of ownersOf(facts))
      this.#dependents
        .getOrInsertComputed(objectKey('table', table, this.settings), () => new Set())
        .add(key);
  }

  drop(object: CatalogObject): void {
    this.#changes.set(this.#keyOf(object), { object, facts: null });
  }

  dropSchema(schema: string): void {
    const key = this.#schemaKey(schema);
    this.#droppedSchemas.add(key);
    for (const object of this.changed)
      if (this.#schemaKey(object.schema) === key) this.drop(object);
  }

  /** Takes over the changes of a catalog that has this one as its base. */
  absorb(later: ChangedCatalog): void {
    for (const schema of later.#droppedSchemas) this.dropSchema(schema);
    for (const { object, facts } of later.#changes.values())
      if (facts === null) this.drop(object);
      else this.define(facts);
  }

  #find(
    kind: CatalogObject['kind'],
    name: TableName,
    inBase: () => ObjectFacts | null,
  ): ObjectFacts | null {
    const change = this.#changes.get(objectKey(kind, name, this.settings));
    if (change !== undefined) return change.facts;
    return this.#droppedSchemas.has(this.#schemaKey(name.schema)) ? null : inBase();
  }

  #attached(table: TableName, inBase: readonly ObjectFacts[]): readonly ObjectFacts[] {
    const isUnchanged = (one: ObjectFacts): boolean =>
      !this.#changes.has(this.#keyOf(one)) &&
      !this.#droppedSchemas.has(this.#schemaKey(one.schema));
    const changed = [...(this.#dependents.get(objectKey('table', table, this.settings)) ?? [])]
      .flatMap((key) => this.#changes.get(key)?.facts ?? [])
      .filter((one) => ownersOf(one).some((owner) => isSameTable(owner, table, this.settings)));
    return [...inBase.filter(isUnchanged), ...changed];
  }

  #keyOf(object: CatalogObject): string {
    return objectKey(object.kind, object, this.settings);
  }

  #schemaKey(schema: string): string {
    return this.settings.ignoresCase ? schema.toLowerCase() : schema;
  }
}

/** The parents of a table, or the table of a trigger. */
export function ownersOf(facts: ObjectFacts): readonly TableName[] {
  if (facts.kind === 'table') return facts.foreignKeys.map(({ parent }) => parent);
  return facts.firing === null ? [] : [facts.firing.table];
}
