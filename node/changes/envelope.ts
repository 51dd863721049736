import type { JsonBytes } from '../../base/json-bytes.ts';
import type { SchemaChange } from './decode/statements.ts';
import type {
  ChangePosition,
  EventFormat,
  EventOrigin,
  Images,
  RowEventWriter,
  RowOp,
} from './event-format.ts';

// The default format of events. Each is one line of JSON, with the values that SELECT returns.

const eventEnd = '}\n';
const pairStart = Buffer.from('{"before":');
const betweenImages = Buffer.from(',"after":');
/** A group takes no more rows when it has this size. */
const groupBytesMax = 32 * 1024;

/** `isGrouped`: rows that follow each other share an event, which has them in `rows`. */
export function defaultFormat(isGrouped: boolean): EventFormat {
  return {
    forTable: ({ schema, name, key }) => {
      const fields = tableFields(schema, name, key);
      return (op, origin) => new RowEnvelope(op, fields, origin, isGrouped);
    },
    writeStatement: (out, change, position) => {
      out.text(statementEvent(change, position));
      return true;
    },
    appendCursor: (out, cursor) => insertCursor(out, cursor, eventEnd),
  };
}

/** The part of `source` that is the same for all events of a table. */
export function tableFields(schema: string, table: string | null, key?: readonly string[]): string {
  return JSON.stringify({ connector: 'binraft', db: schema, table, key }).slice(1, -1);
}

/** The envelope shared by the events of one operation on one table in one transaction. */
class RowEnvelope implements RowEventWriter {
  readonly #hasTwoImages: boolean;
  readonly #isGrouped: boolean;
  readonly #head: Buffer;
  readonly #source: Buffer;
  readonly #tail: Buffer;

  constructor(op: RowOp, table: string, origin: EventOrigin, isGrouped: boolean) {
    const noBefore = op === 'c' || op === 'r' ? 'null,"after":' : '';
    const noAfter = op === 'd' ? ',"after":null' : '';
    this.#hasTwoImages = op === 'u';
    this.#isGrouped = isGrouped;
    this.#head = Buffer.from(`{"op":"${op}",${isGrouped ? '"rows":[' : `"before":${noBefore}`}`);
    this.#source = Buffer.from(`${isGrouped ? ']' : noAfter},${sourceHead(table, origin)}`);
    this.#tail = Buffer.from(sourceTail(origin) + eventEnd);
  }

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
function statementEvent(change: SchemaChange, position: ChangePosition): string {
  const { ddl, schema, isTruncate, target } = change;
  const source = sourceMembers(tableFields(target.schema, target.table), position);
  const op = isTruncate ? '"op":"t","before":null,"after":null,' : '';
  const fields = `"ddl":${JSON.stringify(ddl)},"databaseName":${JSON.stringify(schema)}`;
  return `{${op}${fields},${source}${eventEnd}`;
}

export function hasStatementEvent(lines: Buffer): boolean {
  return /(?:^|\n)\{"(?:ddl"|op":"t")/.test(lines.toString('latin1'));
}

/** Adds the member `cursor` in front of `tail`, with which `out` ends. */
export function insertCursor(out: JsonBytes, cursor: string, tail: string): void {
  out.length -= Buffer.byteLength(tail);
  out.text(`,"cursor":"${cursor}"${tail}`);
}

/** The members `source` and `ts_ms` of an event. `table` comes from `tableFields`. */
export function sourceMembers(table: string, position: ChangePosition): string {
  return `${sourceHead(table, position)}${position.row}${sourceTail(position)}`;
}

/** The start of `source`, up to the number of the change. */
function sourceHead(table: string, { gtid }: EventOrigin): string {
  const origin =
    gtid === null ? '"snapshot":"true","gtid":null' : `"snapshot":"false","gtid":"${gtid}"`;
  return `"source":{${table},${origin},"row":`;
}

function sourceTail({ timeMs }: EventOrigin): string {
  return `,"ts_ms":${timeMs}},"ts_ms":${timeMs}`;
}
