/** A table of a schema. */
export interface InputTable {
  readonly schema: string;
  readonly name: string;
}

/** What the input does to one schema. */
export interface SchemaUse {
  /** The input puts something into the schema without creating it first. */
  isAssumed: boolean;
  /** Its first statement about the schema is a CREATE DATABASE that fails if the schema exists. */
  mustBeNew: boolean;
  /** The input creates or drops the schema itself. */
  isManaged: boolean;
  isDropped: boolean;
  /** The names of the tables and views that the input creates, drops or renames. */
  readonly defined: Set<string>;
  /** The stored programs that it drops, as in `procedure tidy`, in lower case. */
  readonly droppedPrograms: Set<string>;
  /** The tables that it uses before it has created them, each with the first location. */
  readonly required: Map<string, string>;
}

/**
 * What the planner has learned about the input. It is complete when all statements were planned.
 */
export class InputSurvey {
  /** In the order of the input. */
  readonly schemas = new Map<string, SchemaUse>();
  /** The objects that exist when the input has run, as in `view shop.totals`. */
  readonly objects = new Set<string>();
  /** The character sets and collations that it gives to schemas and tables, by their labels. */
  readonly declared = new Map<string, ReadonlyMap<string, string>>();
  /** The accounts that the input creates, as `user@host`. */
  readonly accounts = new Set<string>();
  /** The size of each table's INSERT statements. */
  readonly rowBytes = new Map<string, number>();
  /** The number of statements that are to be run. */
  statements = 0;
  /** True if there is more to run than settings and locks. */
  hasContent = false;
  /** The location of the first statement that rules out parallel loading; null if there is none. */
  firstScriptStatement: string | null = null;
  /** After CALL, EXECUTE or a rename, tables may exist that no CREATE statement has named. */
  hasHiddenTables = false;

  /** The labels of the tables that it has created and not dropped, by their lower case. */
  readonly #tables = new Map<string, string>();

  /** Whether the input has created this table, and has surely neither dropped nor renamed it. */
  hasTable(what: string): boolean {
    return !this.hasHiddenTables && this.#tables.get(what.toLowerCase()) === what;
  }

  addTable(what: string): void {
    this.#tables.set(what.toLowerCase(), what);
  }

  /** Records a DROP TABLE; without a table, a DROP DATABASE. */
  forgetTables(what?: string): void {
    if (what === undefined) this.#tables.clear();
    else this.#tables.delete(what.toLowerCase());
  }

  use(schema: string): SchemaUse {
    const use = this.schemas.get(schema) ?? {
      isAssumed: false,
      mustBeNew: false,
      isManaged: false,
      isDropped: false,
      defined: new Set(),
      droppedPrograms: new Set(),
      required: new Map(),
    };
    this.schemas.set(schema, use);
    return use;
  }

  /** Records a statement that works only if the schema exists. */
  needSchema(schema: string): SchemaUse {
    const use = this.use(schema);
    use.isAssumed ||= !use.isManaged;
    return use;
  }

  /** Records a statement that works only if the table exists. */
  needTable({ schema, name }: InputTable, location: string): void {
    const { defined, required } = this.needSchema(schema);
    if (!this.hasHiddenTables && !defined.has(name) && !required.has(name))
      required.set(name, location);
  }
}
