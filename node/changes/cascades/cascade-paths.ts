import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';

/** A foreign key that changes its child's rows, by CASCADE or SET NULL. */
export interface CascadingKey {
  readonly child: TableName;
  readonly parent: TableName;
  /** The names of columns are in lower case. */
  readonly columns: readonly string[];
  readonly parentColumns: readonly string[];
  readonly refersToOwnUniqueKey?: boolean;
  readonly onDelete: 'deletes' | 'updates' | 'nothing';
  readonly followsUpdates: boolean;
}

/** A delete, or an update with a test for the columns that it changes. */
export type ParentChange = 'delete' | ((column: string) => boolean);

/** Follows foreign keys from a changed table to all tables that MySQL then changes by itself. */
export class CascadePaths {
  readonly #byParent: ReadonlyMap<string, readonly CascadingKey[]>;

  constructor(keys: readonly CascadingKey[]) {
    this.#byParent = Map.groupBy(keys, ({ parent }) => idOf(parent));
  }

  /** The unique keys of a table to which its own foreign keys refer. */
  ownTargets(table: TableName): readonly (readonly string[])[] {
    const keys = this.#byParent.get(idOf(table)) ?? [];
    return keys.flatMap((key) => (key.refersToOwnUniqueKey === true ? [key.parentColumns] : []));
  }

  /** A table comes once for each key through which it is reached. */
  reachedFrom(table: TableName, change: ParentChange): readonly TableName[] {
    const deleting = new Set<CascadingKey>();
    const updating = new Set<CascadingKey>();
    const pending = [{ table, change }];
    for (const step of pending) {
      for (const key of this.#byParent.get(idOf(step.table)) ?? []) {
        const effect = effectOf(key, step.change);
        const followed = effect === 'deletes' ? deleting : updating;
        if (effect === 'nothing' || followed.has(key)) continue;
        followed.add(key);
        const isChanged = (column: string): boolean => key.columns.includes(column);
        pending.push({ table: key.child, change: effect === 'deletes' ? 'delete' : isChanged });
      }
    }
    return pending.slice(1).map((step) => step.table);
  }

  /** The tables that any change can reach from this table, or from a schema if `name` is empty. */
  reachableFrom({ schema, name }: TableName): readonly TableName[] {
    const parents =
      name === ''
        ? [...this.#byParent.values()].flatMap(([key]) =>
            key?.parent.schema === schema ? [key.parent] : [],
          )
        : [{ schema, name }];
    return parents.flatMap((parent) => [
      ...this.reachedFrom(parent, 'delete'),
      ...this.reachedFrom(parent, () => true),
    ]);
  }
}

function effectOf(key: CascadingKey, change: ParentChange): CascadingKey['onDelete'] {
  if (change === 'delete') return key.onDelete;
  return key.followsUpdates && key.parentColumns.some(change) ? 'updates' : 'nothing';
}

function idOf({ schema, name }: TableName): string {
  return `${schema}\0${name}`;
}
