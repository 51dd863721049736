/** In `needs`, any state will do. As `initial`, the state is unknown, and the search may choose. */
export const anyState = -1;
/** In `makes`, the state does not change, as with a read. */
export const sameState = -2;

/**
 * Operations as transitions between numbered states: row i needs the state `needs[i]`, and sets
 * `makes[i]`. Registers, compare-and-set registers and locks all have this form, so one search
 * serves them all.
 *
 * A row whose `endAt` is Infinity may take effect at any time after its call, or never. Rows are
 * ordered by `callAt`, and no two events share a position.
 */
export interface TransitionTable {
  /** States are 0 to `stateCount - 1`. */
  readonly stateCount: number;
  /** A state, or `anyState`. */
  readonly initial: number;
  readonly needs: Int32Array;
  readonly makes: Int32Array;
  readonly callAt: Float64Array;
  readonly endAt: Float64Array;
  /**
   * Moves that are possible at any time and any number of times, as [needs, makes]; for searches in
   * a part of a history.
   */
  readonly freeMoves: readonly (readonly [number, number])[];
}

export interface TransitionRow {
  readonly needs: number;
  readonly makes: number;
  readonly callAt: number;
  readonly endAt: number;
}

export function tableOf(
  rows: readonly TransitionRow[],
  options: {
    readonly stateCount: number;
    readonly initial: number;
    readonly freeMoves?: readonly (readonly [number, number])[];
  },
): TransitionTable {
  return {
    stateCount: options.stateCount,
    initial: options.initial,
    needs: Int32Array.from(rows, (row) => row.needs),
    makes: Int32Array.from(rows, (row) => row.makes),
    callAt: Float64Array.from(rows, (row) => row.callAt),
    endAt: Float64Array.from(rows, (row) => row.endAt),
    freeMoves: options.freeMoves ?? [],
  };
}

export function rowAt(table: TransitionTable, row: number): TransitionRow {
  return {
    needs: at(table.needs, row),
    makes: at(table.makes, row),
    callAt: at(table.callAt, row),
    endAt: at(table.endAt, row),
  };
}

/** Reads an element whose index is known to be in range. */
export function at(column: Int32Array | Float64Array | Uint8Array, index: number): number {
  return column[index] ?? 0;
}
