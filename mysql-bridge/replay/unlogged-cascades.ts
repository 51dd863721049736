import { EventType } from '../binlog/event-types.ts';
import { RowsFlag, type RowValues, valuesText } from '../rows/rows-event.ts';
import type { RowFate } from '../rows/stale-deletes.ts';
import { type AppliedForeignKey, columnsIn } from './applied-table.ts';
import type { FedTable, RowsHead } from './fed-table.ts';

/** A foreign key with an action on delete, between two tables of the statement. */
interface Link {
  readonly parent: FedTable;
  readonly parentColumns: readonly number[];
  readonly child: FedTable;
  readonly foreignKey: AppliedForeignKey;
  /** The keys of the parents that were deleted last. */
  readonly deleted: Set<string>;
}

const deletedMax = 4096;

/**
 * As `StaleDeletes`, for sources that do not log cascades: MySQL before 9.6. There a delete is
 * stale if its row still refers to a parent that the statement has deleted.
 */
export class UnloggedCascades {
  readonly #links: readonly Link[];

  constructor(tables: readonly FedTable[]) {
    this.#links = tables.flatMap((child) =>
      (child.definition?.foreignKeys ?? []).flatMap((foreignKey) => {
        const parent = tables.find(({ definition }) => definition?.name === foreignKey.parent);
        if (parent === undefined || foreignKey.onDelete === null) return [];
        const names = foreignKey.parentColumns.join();
        const parentColumns = columnsIn(names, parent.definition?.columns ?? []);
        return [{ parent, parentColumns, child, foreignKey, deleted: new Set<string>() }];
      }),
    );
  }

  /** Whether `take` needs the rows of such an event. */
  needs({ type, flags, table }: RowsHead): boolean {
    const runsCascades = (flags & (RowsFlag.noForeignKeyChecks | RowsFlag.hasCascadedRows)) === 0;
    return type === EventType.deleteRows && runsCascades && this.#linksOf(table).length > 0;
  }

  /** Takes each row of the events that it needs, in order. */
  take({ id }: FedTable, values: RowValues): RowFate {
    const asChild = this.#links.filter(({ child }) => child.id === id);
    const fate = afterCascades(values, asChild);
    for (const link of this.#links) if (link.parent.id === id) remember(link, values);
    return fate;
  }

  /** Takes every row event. A write may bring a key back, and an update may do so by a cascade. */
  note({ type, table }: RowsHead): void {
    if (type === EventType.deleteRows) return;
    for (const { parent, child, deleted } of this.#links) {
      const mayCascade =
        type !== EventType.writeRows && parent.definition?.foreignKeys.length !== 0;
      if (mayCascade || parent.id === table.id || child.id === table.id) deleted.clear();
    }
  }

  #linksOf({ id }: FedTable): readonly Link[] {
    return this.#links.filter(({ parent, child }) => parent.id === id || child.id === id);
  }
}

function afterCascades(values: RowValues, links: readonly Link[]): RowFate {
  let current = values;
  for (const { foreignKey, deleted } of links) {
    const { columns, onDelete } = foreignKey;
    if (!deleted.has(valuesText(columns.map((column) => values[column] ?? null)))) continue;
    if (onDelete === 'CASCADE') return 'gone';
    current = current.map((value, column) => (columns.includes(column) ? null : value));
  }
  return current === values ? 'as-logged' : current;
}

function remember({ parentColumns, deleted }: Link, values: RowValues): void {
  const key = parentColumns.map((column) => values[column] ?? null);
  if (deleted.size >= deletedMax) deleted.clear();
  if (!key.includes(null)) deleted.add(valuesText(key));
}
