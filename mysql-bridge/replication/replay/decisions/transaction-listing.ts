import { ByteReader, BytesError } from '../../../../base/bytes.ts';
import { cutText } from '../../../../base/cut-text.ts';
import { quoteName } from '../../../../base/quote-name.ts';
import {
  type EventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../../formats/binlog/event-header.ts';
import { EventScanner, type EventSink } from '../../../formats/binlog/event-scanner.ts';
import { EventType } from '../../../formats/binlog/event-types.ts';
import type { Gtid } from '../../../formats/binlog/gtid.ts';
import { readQueryStatus } from '../../../formats/binlog/query-status.ts';
import { readQueryEvent } from '../../../formats/binlog/statement-events.ts';
import { readUtf8, textReaderOf } from '../../../formats/charsets/character-sets.ts';
import { jsonDocumentText } from '../../../formats/rows/binary-json.ts';
import { BinlogType, type MappedColumn } from '../../../formats/rows/column-types.ts';
import { EventRows, type RowValues, tableIdOf } from '../../../formats/rows/rows-event.ts';
import { rowLiteral } from '../../../formats/rows/sql-literal.ts';
import { parseTableMap, type TableMap } from '../../../formats/rows/table-map.ts';
import { LogWalk } from '../../ledger/log-walk.ts';
import type { DecisionLog } from './logged-decisions.ts';

const linesMax = 50;
const lineCharactersMax = 4000;
const readBytesMax = 17 * 1024 * 1024;
const rowTypes: readonly number[] = [
  EventType.writeRows,
  EventType.updateRows,
  EventType.deleteRows,
];

/** A transaction of the log for people to read: SQL, with one statement for each row. */
export async function listTransaction(source: DecisionLog, gtid: Gtid): Promise<readonly string[]> {
  const isLogged = source.ledger.hasTransaction(gtid);
  const content = isLogged ? await new LogWalk(source).find(gtid) : null;
  if (content?.kind !== 'found') return ['-- This log does not have the transaction.'];
  const listing = new Listing();
  const scanner = new EventScanner(listing);
  for await (const events of content.events) {
    for (let at = 0; at < events.length;) at += scanner.push(events.subarray(at));
    if (listing.lines.length > linesMax)
      return [...listing.lines.slice(0, linesMax), '-- More follows, and is not shown.'];
  }
  return listing.lines;
}

class Listing implements EventSink {
  readonly lines: string[] = [];
  readonly #tables = new Map<number, TableMap>();

  onEventStart({ eventSize }: EventHeader): number {
    return Math.min(eventSize - eventChecksumBytes, readBytesMax);
  }

  onEventBytes(): void {
    // Only whole events are read.
  }

  onEventEnd({ type }: EventHeader, head: Uint8Array): void {
    const body = Buffer.from(head.subarray(eventHeaderBytes));
    try {
      if (type === EventType.tableMap) this.#tables.set(tableIdOf(body), parseTableMap(body));
      else if (type === EventType.query) this.#takeStatement(body);
      else if (rowTypes.includes(type)) this.#takeRows(type, body);
    } catch (thrown) {
      if (!(thrown instanceof BytesError || thrown instanceof RangeError)) throw thrown;
      this.#add(`-- An event cannot be shown: ${thrown.message}.`);
    }
  }

  #takeStatement(body: Buffer): void {
    const { schema, statement, statusVariables } = readQueryEvent(new ByteReader(body));
    const { clientCollation } = readQueryStatus(statusVariables);
    const readText = (clientCollation === 0 ? null : textReaderOf(clientCollation)) ?? readUtf8;
    const text = readText(Buffer.from(statement), 0, statement.length);
    if (/^(?:BEGIN|COMMIT|SAVEPOINT)\b/.test(text)) return;
    if (schema.length > 0) this.#add(`-- In the schema ${quoteName(`${Buffer.from(schema)}`)}:`);
    this.#add(`${text};`);
  }

  #takeRows(type: number, body: Buffer): void {
    const table = this.#tables.get(tableIdOf(body));
    if (table === undefined) return;
    const rows = new EventRows(body, table.columns, type === EventType.updateRows ? 2 : 1);
    const name = `${quoteName(table.schema)}.${quoteName(table.name)}`;
    for (let row = 0; row < rows.count && this.lines.length <= linesMax; row += 1) {
      const set = pairsOf(table, rows.values(row, rows.imagesPerRow - 1), '=').join(', ');
      const where = pairsOf(table, rows.values(row, 0), '<=>').join(' AND ');
      if (type === EventType.writeRows) this.#add(`INSERT INTO ${name} SET ${set};`);
      else if (type === EventType.deleteRows)
        this.#add(`DELETE FROM ${name} WHERE ${where} LIMIT 1;`);
      else this.#add(`UPDATE ${name} SET ${set} WHERE ${where} LIMIT 1;`);
    }
  }

  #add(line: string): void {
    this.lines.push(
      line.length > lineCharactersMax ? `${cutText(line, lineCharactersMax)}…` : line,
    );
  }
}

function pairsOf({ columns }: TableMap, values: RowValues, operator: string): readonly string[] {
  return columns.map((column, at) => {
    const name = column.name === null ? `@${at + 1}` : quoteName(column.name);
    return `${name} ${operator} ${readable(column, values[at] ?? null)}`;
  });
}

/** Text stands in quotes, unless it has characters that a terminal would not show. */
function readable(column: MappedColumn, value: Buffer | null): string {
  const text = value && textOf(column, value);
  if (text === null || /\p{Cc}/u.test(text)) return rowLiteral(column, value);
  return `'${text.replaceAll(/['\\]/g, '$&$&')}'`;
}

function textOf({ type, lengthBytes, collation }: MappedColumn, value: Buffer): string | null {
  if (type === BinlogType.json) return jsonDocumentText(value, 0, value.length);
  if (lengthBytes === 0 || collation === 0) return null;
  return textReaderOf(collation)?.(value, 0, value.length) ?? null;
}
