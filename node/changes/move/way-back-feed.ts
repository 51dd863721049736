import { utf8 } from '../../../base/bytes.ts';
import type { MovedSchemas, WayBack } from '../../../mysql-bridge/consumers/way-back.ts';
import type { EntryPayload } from '../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { encodeEvent } from '../../../mysql-bridge/formats/binlog/event-codec.ts';
import {
  decodeEventHeader,
  eventHeaderBytes,
} from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import {
  type EventSlice,
  PayloadReader,
} from '../../../mysql-bridge/formats/binlog/payload-reader.ts';
import { RowsFlag, tableIdOf } from '../../../mysql-bridge/formats/rows/rows-event.ts';
import {
  bodyOf,
  endOfStatement,
  headWithFlags,
  literalFlags,
  queryOf,
  rowsFlagsOf,
  rowsHeadBytes,
  typeOf,
} from '../../../mysql-bridge/replication/replay/built-events.ts';
import { PassingEvent } from '../../../mysql-bridge/replication/replay/passing-event.ts';
import type { EventFeed, FeedOutput } from '../../../mysql-bridge/replication/source/event-feed.ts';
import { changedSchema } from './changed-schemas.ts';
import { inSourceDialect } from './source-statement.ts';

const rowsTypes: readonly number[] = [
  EventType.writeRows,
  EventType.updateRows,
  EventType.deleteRows,
  EventType.partialUpdateRows,
];
const transactionControl = /^(?:BEGIN|COMMIT|ROLLBACK|SAVEPOINT)\b/;

/**
 * Sends an old server the changes of the schemas that have moved away from it. Other transactions
 * are sent empty, so that its GTID set has no gaps. Row events pass without being held in memory.
 */
export class WayBackFeed implements EventFeed {
  readonly #output: FeedOutput;
  readonly #schemas: MovedSchemas;
  readonly #dialect: WayBack['dialect'];
  readonly #reader = new PayloadReader();
  /** The tables of the current statement whose rows are sent. */
  readonly #tableIds = new Set<number>();
  #held: Uint8Array[] = [];
  /** Where the rest of the current event goes; null until enough of it has arrived to decide. */
  #rest: PassingEvent | 'dropped' | null = null;

  constructor(output: FeedOutput, { schemas, dialect }: WayBack) {
    this.#output = output;
    this.#schemas = schemas;
    this.#dialect = dialect;
  }

  async send(payload: EntryPayload): Promise<void> {
    for (const slice of this.#reader.read(payload)) {
      if (this.#rest === null) this.#collect(slice);
      else if (this.#rest !== 'dropped') this.#rest.write(slice.bytes);
      if (slice.isLast) this.#rest = null;
    }
    if (this.#output.isFull()) await this.#output.flush();
    if (!(this.#rest instanceof PassingEvent)) await this.#output.keepAlive();
  }

  close(): void {
    this.#held = [];
  }

  #collect({ header, bytes, isLast, isEndOfTransaction }: EventSlice): void {
    // This event holds the text of a statement, which may be about other schemas.
    if (header.type === EventType.rowsQuery) return;
    this.#held.push(bytes);
    const isRows = rowsTypes.includes(header.type);
    if (!(isRows || isLast)) return;
    const event = Buffer.concat(this.#held);
    if (isRows && event.length < rowsHeadBytes) return;
    this.#held = [];
    if (isRows) this.#rest = this.#beginRows(event, header.eventSize);
    else for (const sent of this.#filter(event, isEndOfTransaction)) this.#write(sent);
  }

  #filter(event: Buffer, isEndOfTransaction: boolean): readonly Uint8Array[] {
    const isMoved = changedSchema(event, this.#schemas) !== null;
    if (typeOf(event) === EventType.tableMap) {
      if (isMoved) this.#tableIds.add(tableIdOf(bodyOf(event)));
      return isMoved ? [event] : [];
    }
    if (typeOf(event) !== EventType.query) return [event];
    if (
      isMoved ||
      transactionControl.test(Buffer.from(queryOf(event).statement).toString('latin1'))
    )
      return [this.#dialect === undefined ? event : inSourceDialect(event, this.#dialect)];
    return isEndOfTransaction ? emptyTransaction(event) : [];
  }

  /** `head` is the part of a row event that has arrived. */
  #beginRows(head: Buffer, size: number): PassingEvent | 'dropped' {
    const logged = rowsFlagsOf(head);
    const isMoved = this.#tableIds.has(tableIdOf(head.subarray(eventHeaderBytes)));
    if ((logged & RowsFlag.endOfStatement) !== 0) {
      if (!isMoved && this.#tableIds.size > 0) this.#write(endOfStatement(head));
      this.#tableIds.clear();
    }
    if (!isMoved) return 'dropped';
    const flags = literalFlags(logged);
    const event = new PassingEvent(this.#output, size, flags !== logged);
    event.write(headWithFlags(head, flags));
    if (head.length > rowsHeadBytes) event.write(head.subarray(rowsHeadBytes));
    return event;
  }

  #write(event: Uint8Array): void {
    this.#output.beginEvent(event.length);
    this.#output.write(event);
  }
}

function emptyTransaction(statement: Buffer): readonly Uint8Array[] {
  const header = decodeEventHeader(statement);
  const none = new Uint8Array();
  const query = { ...queryOf(statement), errorCode: 0, statusVariables: none, schema: none };
  return ['BEGIN', 'COMMIT'].map((sql) =>
    encodeEvent({ header, body: { ...query, statement: utf8(sql) } }),
  );
}
