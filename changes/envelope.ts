import type { JsonBytes } from '../base/json-bytes.ts';

// Change events in Debezium's envelope. Each is one line of JSON.

/** Where and when the events of a transaction happened. */
export interface EventOrigin {
  /** Null in the initial copy. */
  readonly gtid: string | null;
  readonly timeMs: number;
}

export type RowOp = 'c' | 'u' | 'd' | 'r';

/** The rows that are to be written. An update has two images for each row, the old one first. */
export interface Images {
  readonly hasMore: boolean;
  /** Writes the next image as a JSON object. */
  write(out: JsonBytes): void;
}

const eventEnd = '}\n';
const pairStart = Buffer.from('{"before":');
const betweenImages = Buffer.from(',"after":');
/** A group takes no more rows when it has this size. */
const groupBytesMax = 32 * 1024;

/** The part of `source` that is the same for all events of a table. */
export function tableFields(schema: string, table: string | null, key?: readonly string[]): string {
  return JSON.stringify({ connector: 'binraft', db: schema, table, key }).slice(1, -1);
}

/** What the events of one operation on one table in one transaction have in common. */
export class RowEnvelope {
  readonly #hasTwoImages: boolean;
  readonly #isGrouped: boolean;
  readonly #head: Buffer;
  readonly #source: Buffer;
  readonly #tail: Buffer;

  /** `isGrouped`: an event has several rows, in `rows`. */
  constructor(op: RowOp, table: string, origin: EventOrigin, isGrouped: boolean) {
    const noBefore = op === 'c' || op === 'r' ? 'null,"after":' : '';
    const noAfter = op === 'd' ? ',"after":null' : '';
    this.#hasTwoImages = op === 'u';
    this.#isGrouped = isGrouped;
    this.#head = Buffer.from(`{"op":"${op}",${isGrouped ? '"rows":[' : `"before":${noBefore}`}`);
    this.#source = Buffer.from(`${isGrouped ? ']' : noAfter},${sourceHead(table, origin)}`);
    this.#tail = Buffer.from(sourceTail(origin));
  }

  /** Writes one event, whose first row has this number. Returns how many rows it has. */
  write(out: JsonBytes, row: number, images: Images): number {
    let count = 1;
    out.bytes(this.#head);
    if (this.#isGrouped) count = this.#writeGroup(out, images);
    else this.#writeRow(out, images);
    out.bytes(this.#source);
    out.integer(row);
    out.bytes(this.#tail);
    return count;
  }

  #writeGroup(out: JsonBytes, images: Images): number {
    const limit = out.length + groupBytesMax;
    let count = 0;
    for (; images.hasMore && out.length < limit; count += 1) {
      if (count > 0) out.ascii(',');
      if (this.#hasTwoImages) out.bytes(pairStart);
      this.#writeRow(out, images);
      if (this.#hasTwoImages) out.ascii('}');
    }
    return count;
  }

  #writeRow(out: JsonBytes, images: Images): void {
    images.write(out);
    if (!this.#hasTwoImages) return;
    out.bytes(betweenImages);
    images.write(out);
  }
}

/** TRUNCATE is also a row event, of Debezium's kind `t`. */
export function statementEvent(
  statement: { readonly ddl: string; readonly schema: string; readonly isTruncate: boolean },
  table: string,
  place: EventOrigin & { readonly row: number },
): string {
  const { ddl, schema, isTruncate } = statement;
  const op = isTruncate ? '"op":"t","before":null,"after":null,' : '';
  const fields = `"ddl":${JSON.stringify(ddl)},"databaseName":${JSON.stringify(schema)}`;
  return `{${op}${fields},${sourceHead(table, place)}${place.row}${sourceTail(place)}`;
}

export function hasStatementEvent(lines: Buffer): boolean {
  return /(?:^|\n)\{"(?:ddl"|op":"t")/.test(lines.toString('latin1'));
}

/** Marks the event that was written last as the end of a transaction, or of the initial copy. */
export function appendCursor(out: JsonBytes, cursor: string): void {
  out.length -= eventEnd.length;
  out.text(`,"cursor":"${cursor}"${eventEnd}`);
}

/** The number of the change follows it. */
function sourceHead(table: string, { gtid }: EventOrigin): string {
  const origin =
    gtid === null ? '"snapshot":"true","gtid":null' : `"snapshot":"false","gtid":"${gtid}"`;
  return `"source":{${table},${origin},"row":`;
}

function sourceTail({ timeMs }: EventOrigin): string {
  return `,"ts_ms":${timeMs}},"ts_ms":${timeMs}${eventEnd}`;
}
