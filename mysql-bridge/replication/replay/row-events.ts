import {
  type EventRows,
  imageParts,
  type RowValues,
  rowsHeadOf,
} from '../../formats/rows/rows-event.ts';
import { anyRowsEvent, type LargeEvent } from './built-events.ts';
import { ordinaryPosition } from './careful-form.ts';
import type { RowsHead } from './fed-table.ts';
import type { GuessedRows } from './row-guess.ts';
import type { ImageSettings } from './settings/row-settings.ts';

// Builds row events from the rows of a logged one, with its table, type and flags.

/** A row event of the log, with its rows. */
export interface ReadRows extends RowsHead {
  readonly event: Buffer;
  readonly rows: EventRows;
  /** What each row needs; null if any settings will do. */
  readonly settings: readonly ImageSettings[] | null;
  /** The applier may compute other values than the logged ones for some of the rows. */
  readonly mayMiscompute: boolean;
  /** Gets the rows whose result has to be compared with the source's. */
  readonly guessed: GuessedRows;
}

/** At a pause, the caller lets other work run: one event may have a million rows. */
export type RowEvents = Generator<Uint8Array | LargeEvent | 'pause', void, void>;

/** The values of an image, and the positions of those that the event has; by default all. */
type Image = readonly [values: RowValues, present?: readonly number[]];

export const rowsBetweenPauses = 4096;

export function eventLike(
  { event, type, flags }: ReadRows,
  body: readonly [head: Buffer, ...rows: Buffer[]],
  position: number = ordinaryPosition,
): Buffer | LargeEvent {
  return anyRowsEvent(event, body, { type, flags, position });
}

export function asLogged(sent: ReadRows, first: number, end: number): Buffer | LargeEvent {
  return eventLike(sent, [sent.rows.head, sent.rows.bytes(first, end)]);
}

/** An event with one row that has these images. */
export function eventOf(
  sent: ReadRows,
  type: number,
  images: readonly Image[],
  position: number = ordinaryPosition,
): Buffer | LargeEvent {
  const { head, columns } = sent.rows;
  const all = [...columns.keys()];
  const layout = images.map(([, present = all]) => present);
  const parts = images.flatMap(([values, present = all]) => imageParts(columns, values, present));
  return eventLike(
    { ...sent, type },
    [rowsHeadOf(head, columns.length, layout), ...parts],
    position,
  );
}
