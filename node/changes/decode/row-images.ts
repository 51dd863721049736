import type { JsonBytes } from '../../../base/json-bytes.ts';
import { firstRowAt, isBitSet } from '../../../mysql-bridge/formats/rows/rows-event.ts';
import type { TableMap } from '../../../mysql-bridge/formats/rows/table-map.ts';
import { notDecodable } from '../errors.ts';
import { type ValueWriter, valueWriterOf } from './column-values.ts';

// Reads the rows of a row event. The layout is that of Rows_event in MySQL's source documentation.

const nullValue = Buffer.from('null');
const imageEnd = Buffer.from('}');

/** A column, prepared once for all rows of its table. */
export interface ImageColumn {
  readonly valueBytes: number;
  readonly lengthBytes: number;
  /** The text before its value in a JSON object. */
  readonly label: Buffer;
  /** Null if the table's rows are only counted. */
  readonly write: ValueWriter | null;
}

export function imageColumnsOf(table: TableMap, isDecoded: boolean): readonly ImageColumn[] {
  return table.columns.map((column, at) => ({
    valueBytes: column.valueBytes,
    lengthBytes: column.lengthBytes,
    label: Buffer.from(`${at === 0 ? '{' : ','}${JSON.stringify(column.name)}:`),
    write: isDecoded ? valueWriterOf(column) : null,
  }));
}

/** The images of one event, in order. An update has two for each row: before, and after. */
export class RowImages {
  readonly #body: Buffer;
  readonly #columns: readonly ImageColumn[];
  #at: number;

  /** `body` is the event without its header and checksum. */
  constructor(body: Buffer, columns: readonly ImageColumn[], imagesPerRow: number) {
    this.#body = body;
    this.#columns = columns;
    this.#at = firstRowAt(body, columns.length, imagesPerRow);
  }

  get hasMore(): boolean {
    return this.#at < this.#body.length;
  }

  /** Writes the next image as a JSON object. Without `out`, it only passes over the image. */
  write(out: JsonBytes | null): void {
    const body = this.#body;
    const nullsAt = this.#at;
    let at = nullsAt + ((this.#columns.length + 7) >> 3);
    let index = 0;
    for (const { valueBytes, lengthBytes, label, write } of this.#columns) {
      out?.bytes(label);
      if (isBitSet(body, nullsAt, index)) out?.bytes(nullValue);
      else {
        const start = at + lengthBytes;
        at = start + (lengthBytes === 0 ? valueBytes : body.readUIntLE(at, lengthBytes));
        if (at > body.length) throw notDecodable('a row is longer than its event');
        if (out !== null) write?.(out, body, start, at);
      }
      index += 1;
    }
    out?.bytes(imageEnd);
    this.#at = at;
  }
}
