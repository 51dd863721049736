import type { TableName } from '../sql/table-sql.ts';

// What the refused forms depend on. The names of columns are in lower case.

export interface ExpressionFacts {
  /** Every name in it, among them those of its columns. */
  readonly names: readonly string[];
  /** It calls DAYNAME or MONTHNAME. */
  readonly namesDay: boolean;
  /** It formats a date with the name of a day or a month, in the session's locale. */
  readonly usesLocale: boolean;
  /** It only changes the case or the padding of one column, which cannot fail for a text. */
  readonly isPlain: boolean;
}

export interface ColumnFacts {
  readonly name: string;
  readonly isNullable: boolean;
  readonly isText: boolean;
  readonly isTimestamp: boolean;
  readonly isAutoIncrement: boolean;
  /** Null unless the column is generated. */
  readonly expression: ExpressionFacts | null;
  readonly isVirtual: boolean;
}

export interface IndexFacts {
  /** `PRIMARY` for the primary key. */
  readonly name: string;
  readonly type: 'unique' | 'plain' | 'fulltext' | 'spatial';
  readonly isVisible: boolean;
  readonly columns: readonly string[];
  readonly expressions: readonly ExpressionFacts[];
}

export interface ForeignKeyFacts {
  readonly name: string;
  readonly columns: readonly string[];
  readonly parent: TableName;
  readonly parentColumns: readonly string[];
  /** The actions in lower case, such as `cascade` and `set null`. */
  readonly onDelete: string;
  readonly onUpdate: string;
}

export interface CheckFacts {
  readonly name: string;
  readonly expression: ExpressionFacts;
  readonly isEnforced: boolean;
}

export interface TableFacts extends TableName {
  readonly kind: 'table';
  readonly columns: readonly ColumnFacts[];
  readonly indexes: readonly IndexFacts[];
  readonly foreignKeys: readonly ForeignKeyFacts[];
  readonly checks: readonly CheckFacts[];
  /** The names in the partitioning expressions; null if the table has no partitions. */
  readonly partitionedBy: readonly string[] | null;
}

export type RowEvent = 'insert' | 'update' | 'delete';

/** What a program may do with an object. Any name counts as a `read` of a function or a view. */
export interface ObjectUse extends TableName {
  readonly verb: 'call' | 'read' | RowEvent;
  /** The columns that an update assigns. */
  readonly columns?: readonly string[];
  /** A delete whose statement can hide an error of its cascade. */
  readonly hidesError?: boolean;
}

export const programKinds = ['function', 'procedure', 'trigger', 'view'] as const;
export type ProgramKind = (typeof programKinds)[number];

export interface ProgramFacts extends TableName {
  readonly kind: ProgramKind;
  /** Null unless it is a trigger. */
  readonly firing: {
    readonly table: TableName;
    readonly event: RowEvent;
    readonly isBefore: boolean;
  } | null;
  readonly uses: readonly ObjectUse[];
  readonly rollsBackToSavepoint: boolean;
  readonly definesTemporaryTable: boolean;
  /** It has a handler that can hide the error of an expression. */
  readonly hidesErrors: boolean;
  /** A setting that it changes between a PREPARE and its EXECUTE, if parsing depends on it. */
  readonly staleSetting: string | null;
}

export type ObjectFacts = TableFacts | ProgramFacts;

export interface CatalogObject extends TableName {
  readonly kind: ObjectFacts['kind'];
  /** A trigger is found faster if its table is known. */
  readonly firing?: { readonly table: TableName } | null;
}

export interface CatalogSettings {
  /** 80411 for MySQL 8.4.11. */
  readonly version: number;
  /** InnoDB runs the cascades of foreign keys by itself, as always before MySQL 9.6. */
  readonly hasNativeCascades: boolean;
  /** See `lower_case_table_names`. */
  readonly ignoresCase: boolean;
  /** See `sql_generate_invisible_primary_key`. */
  readonly generatesKeys: boolean;
}

export interface SchemaCatalog {
  readonly settings: CatalogSettings;
  table(name: TableName): TableFacts | null;
  /** The tables that have a foreign key to this one. */
  children(table: TableName): readonly TableFacts[];
  triggers(table: TableName): readonly ProgramFacts[];
  program(kind: ProgramKind, name: TableName): ProgramFacts | null;
}

/** Equal for all spellings that MySQL takes for the same object. */
export function objectKey(
  kind: CatalogObject['kind'],
  { schema, name }: TableName,
  { ignoresCase }: CatalogSettings,
): string {
  const isRoutine = kind === 'function' || kind === 'procedure';
  // The names of routines ignore case and accents on every server.
  const own = isRoutine ? name.normalize('NFD').replaceAll(/\p{M}/gu, '').toLowerCase() : name;
  const key = `${kind}\0${schema}\0${own}`;
  return ignoresCase ? key.toLowerCase() : key;
}

export function isSameTable(one: TableName, other: TableName, settings: CatalogSettings): boolean {
  return objectKey('table', one, settings) === objectKey('table', other, settings);
}

/** The foreign keys that refer to a table, each with its own table. */
export function referencesTo(
  parent: TableName,
  catalog: SchemaCatalog,
): readonly { readonly child: TableFacts; readonly key: ForeignKeyFacts }[] {
  return catalog
    .children(parent)
    .flatMap((child) =>
      child.foreignKeys
        .filter((key) => isSameTable(key.parent, parent, catalog.settings))
        .map((key) => ({ child, key })),
    );
}
