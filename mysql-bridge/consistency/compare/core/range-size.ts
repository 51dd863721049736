/** Reading a range takes about this long. */
const rangeMs = 200;
/** On a busy machine even an empty range takes `rangeMs`, so slow answers shrink it no further. */
const rowsMin = 1_000;
const rowsMax = 1_000_000;
/** A read that fails, as when schema changes keep interrupting it, shrinks the range to this. */
const failedRowsMin = 10;

/** Chooses how many rows of a table are read at once. */
export class RangeSize {
  #rows = rowsMin;

  get rows(): number {
    return this.#rows;
  }

  took(ms: number): void {
    const factor = Math.min(4, Math.max(0.25, rangeMs / Math.max(1, ms)));
    const floor = Math.min(rowsMin, 2 * this.#rows);
    this.#rows = Math.min(rowsMax, Math.max(floor, Math.round(this.#rows * factor)));
  }

  failed(): void {
    this.#rows = Math.max(failedRowsMin, Math.floor(this.#rows / 4));
  }
}
