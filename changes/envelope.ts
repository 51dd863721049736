import type { JsonBytes } from './json-bytes.ts';

// Change events in Debezium's envelope. Each is one line of JSON.

/** Where and when the events of a transaction happened. */
export interface EventOrigin {
  /** Null in the initial copy. */
  readonly gtid: string | null;
  readonly timeMs: number;
}

export type RowOp = 'c' | 'u' | 'd' | 'r';

const eventEnd = '}\n';
const betweenImages = Buffer.from(',"after":');

/** The part of `source` that is the same for all events of a table. */
export function tableFields(schema: string, table: string | null, key?: readonly string[]): string {
  return JSON.stringify({ connector: 'binraft', db: schema, table, key }).slice(1, -1);
}

/** What the events of one operation on one table in one transaction have in common. */
export class RowEnvelope {
  readonly #hasTwoImages: boolean;
  readonly #head: Buffer;
  readonly #source: Buffer;
  readonly #tail: Buffer;

  constructor(op: RowOp, table: string, origin: EventOrigin) {
    const noBefore = op === 'c' || op === 'r' ? 'null,"after":' : '';
    const noAfter = op === 'd' ? ',"after":null' : '';
    this.#hasTwoImages = op === 'u';
    this.#head = Buffer.from(`{"op":"${op}","before":${noBefore}`);
    this.#source = Buffer.from(`${noAfter},${sourceHead(table, origin)}`);
    this.#tail = Buffer.from(sourceTail(origin));
  }

  /** `images.write` writes the next image of the row: for an update, the old one comes first. */
  write(out: JsonBytes, row: number, images: { write(out: JsonBytes): void }): void {
    out.bytes(this.#head);
    images.write(out);
    if (this.#hasTwoImages) {
      out.bytes(betweenImages);
      images.write(out);
    }
    out.bytes(this.#source);
    out.integer(row);
    out.bytes(this.#tail);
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
