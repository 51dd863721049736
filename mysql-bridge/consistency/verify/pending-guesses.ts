import { nameOf } from '../../formats/sql/table-sql.ts';
import { conditionBytesMax, type RowGuess } from '../../replication/replay/row-guess.ts';
import type { RetriedRows } from './core/retried-rows.ts';

/** The guesses about one table, in the transactions from one log index to another. */
export interface GuessedTable extends Pick<RowGuess, 'table'> {
  readonly first: number;
  readonly last: number;
  /** Some guess has the cause `trouble`. */
  readonly isSuspect: boolean;
  /** All guesses have the cause `index`, so none can have changed a row. */
  readonly isIndexOnly: boolean;
}

export interface PendingTable extends GuessedTable {
  /** The conditions of its rows, in groups with the same `entries`; null for the whole table. */
  readonly groups: Map<string, { entries: RowGuess['entries']; conditions: Set<string> }> | null;
}

/** Guesses that wait for their comparison. */
export class PendingGuesses {
  readonly #tables = new Map<string, PendingTable>();
  #bytes = 0;

  get tables(): readonly PendingTable[] {
    return [...this.#tables.values()];
  }

  add(index: number, { table, cause, conditions, entries }: RowGuess): void {
    const id = JSON.stringify([table.schema, table.name]);
    const known = this.#tables.get(id);
    let groups: PendingTable['groups'] = known === undefined ? new Map() : known.groups;
    if (groups !== null && conditions !== null) {
      const key = JSON.stringify(entries ?? null);
      const group = groups.getOrInsertComputed(key, () => ({
        entries,
        conditions: new Set<string>(),
      }));
      this.#addConditions(group.conditions, conditions);
    }
    if (conditions === null || this.#bytes > conditionBytesMax) groups = null;
    this.#tables.set(id, {
      table,
      groups,
      first: Math.min(index, known?.first ?? index),
      last: Math.max(index, known?.last ?? index),
      isSuspect: cause === 'trouble' || known?.isSuspect === true,
      isIndexOnly: cause === 'index' && known?.isIndexOnly !== false,
    });
  }

  #addConditions(group: Set<string>, conditions: Iterable<string>): void {
    for (const condition of conditions) {
      if (!group.has(condition)) this.#bytes += condition.length;
      group.add(condition);
    }
  }
}

/**
 * The guesses of a node that explain a difference as a retry does. A guess that is not suspect
 * counts only once some node has found its own guess about that table wrong: see `retried`.
 */
export function explainingGuesses(
  guessed: readonly GuessedTable[],
  retried: RetriedRows | null,
): readonly RetriedRows[] {
  return guessed
    .filter(({ table, isSuspect }) => isSuspect || retried?.tables?.includes(nameOf(table)))
    .map(({ table, first, last }) => ({ first, last, tables: [nameOf(table)] }));
}
