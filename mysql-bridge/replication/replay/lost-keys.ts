import { EventType } from '../../formats/binlog/event-types.ts';
import {
  type EventRows,
  RowsFlag,
  type RowValues,
  valuesText,
} from '../../formats/rows/rows-event.ts';
import { type AppliedForeignKey, changesRows, columnsIn } from './applied-table.ts';
import type { FedTable, RowsHead } from './fed-table.ts';

/** A foreign key that changes rows, between two tables of a statement. */
export interface CascadeLink {
  readonly parent: FedTable;
  readonly parentColumns: readonly number[];
  readonly child: FedTable;
  readonly foreignKey: AppliedForeignKey;
}

const keysMax = 4096;

export function linksOf(tables: readonly FedTable[]): readonly CascadeLink[] {
  return tables.flatMap((child) =>
    (child.definition?.foreignKeys ?? []).filter(changesRows).flatMap((foreignKey) => {
      const parent = tables.find(({ definition }) => definition?.name === foreignKey.parent);
      if (parent === undefined) return [];
      const names = foreignKey.parentColumns.join();
      const parentColumns = columnsIn(names, parent.definition?.columns ?? []);
      return [{ parent, parentColumns, child, foreignKey }];
    }),
  );
}

/**
 * The keys of parents that one statement has deleted or changed so far. No cascade can have reached
 * a row that refers to none of them.
 */
export class LostKeys {
  /** `any`: there are too many, or their bytes do not say which children refer to them. */
  readonly #lost: Map<CascadeLink, Set<string> | 'any'>;

  constructor(links: readonly CascadeLink[]) {
    this.#lost = new Map(links.map((link) => [link, new Set()]));
  }

  /** Whether `take` should get the rows of such an event. */
  needs(head: RowsHead): boolean {
    return this.#lost.entries().some(([link, keys]) => keys !== 'any' && mayCascade(link, head));
  }

  takeUnread(head: RowsHead): void {
    for (const link of this.#lost.keys()) if (mayCascade(link, head)) this.#lost.set(link, 'any');
  }

  take(head: RowsHead, rows: EventRows, row: number): void {
    for (const [link, keys] of this.#lost) {
      if (keys === 'any' || !mayCascade(link, head)) continue;
      const keyOf = (image: number): string => textAt(rows.values(row, image), link.parentColumns);
      if (rows.imagesPerRow === 2 && keyOf(0) === keyOf(1)) continue;
      if (keys.size < keysMax && hasIntegerKey(link)) keys.add(keyOf(0));
      else this.#lost.set(link, 'any');
    }
  }

  mayHaveReached({ id }: FedTable, values: RowValues): boolean {
    return this.#lost
      .entries()
      .some(
        ([{ child, foreignKey }, keys]) =>
          child.id === id && (keys === 'any' || keys.has(textAt(values, foreignKey.columns))),
      );
  }
}

/** Rows without checks cascade only if they are themselves the result of a cascade. */
function mayCascade({ parent }: CascadeLink, { type, flags, table }: RowsHead): boolean {
  if (table.id !== parent.id || type === EventType.writeRows) return false;
  return (flags & RowsFlag.noForeignKeyChecks) === 0 || isChild(parent);
}

function hasIntegerKey({ parent, parentColumns }: CascadeLink): boolean {
  return parentColumns.every((at) => /^\w*int\b/.test(parent.definition?.columns[at]?.type ?? ''));
}

export function isChild({ definition }: FedTable): boolean {
  return definition?.foreignKeys.some(changesRows) === true;
}

export function cascadesInItself({ definition }: FedTable): boolean {
  const foreignKeys = definition?.foreignKeys ?? [];
  return foreignKeys.some((one) => one.parent === definition?.name && changesRows(one));
}

/** Whether this update of a parent changes children, and the applier has to do that. */
export function runsCascade(
  { flags, table }: RowsHead,
  before: RowValues,
  after: RowValues,
): boolean {
  if ((flags & RowsFlag.noForeignKeyChecks) !== 0) return false;
  return table.cascadingKeys.some(
    (key) => !valuesAt(before, key).includes(null) && textAt(before, key) !== textAt(after, key),
  );
}

export function valuesAt(values: RowValues, columns: readonly number[]): RowValues {
  return columns.map((column) => values[column] ?? null);
}

export function textAt(values: RowValues, columns: readonly number[]): string {
  return valuesText(valuesAt(values, columns));
}
