/**
 * The memory that a check needs for each transaction and each step, besides the history itself. The
 * figures are measured, and rounded up.
 */
export const bytesPerOperation: number = 200;
export const bytesPerStep: number = 300;

/**
 * The edges that the search for each kind of cycle may visit, which takes well under a second. A
 * valid history needs no search.
 */
export const cycleStepsMax: number = 20_000_000;
