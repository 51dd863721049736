import type { HistoryValue } from '../history.ts';

/** A parsed event that is not validated yet. */
export interface RawEvent {
  readonly map: ReadonlyMap<HistoryValue, HistoryValue>;
  readonly line: number;
  readonly column: number;
}

/** Gives the events of a file one by one, and null at its end. */
export interface EventSource {
  next(): RawEvent | null;
}
