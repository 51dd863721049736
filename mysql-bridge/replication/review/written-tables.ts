import { concatBytes } from '../../../base/bytes.ts';
import { eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { tableIdOf } from '../../formats/rows/rows-event.ts';
import { mappedName } from '../../formats/rows/table-map.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';

// Every payload of the primary passes here, so only the first bytes of each event are read.

export interface WrittenTable extends TableName {
  /** A table without rows in the log may still be changed by a cascade. */
  writes: 'nothing' | 'inserts' | 'changes';
}

const at = { type: 4, size: 9 } as const;
/** Enough for the names in a table map. */
const headBytesMax = 512;
const changes: readonly number[] = [
  EventType.updateRows,
  EventType.deleteRows,
  EventType.partialUpdateRows,
];

/** Collects the tables of one transaction, from payloads that may cut an event anywhere. */
export class WrittenTables {
  readonly #tables = new Map<number, WrittenTable>();
  #connectionId = 0;
  /** How many bytes of the next payload belong to an event that has been read. */
  #skipped = 0;
  /** The beginning of an event that has not been read. */
  #held: Uint8Array | null = null;

  get tables(): Iterable<WrittenTable> {
    return this.#tables.values();
  }

  get connectionId(): number {
    return this.#connectionId;
  }

  take(events: Uint8Array): void {
    const joined = this.#held === null ? events : concatBytes([this.#held, events]);
    const bytes = Buffer.from(joined.buffer, joined.byteOffset, joined.length);
    let start = this.#skipped;
    while (start + eventHeaderBytes <= bytes.length) {
      const size = bytes.readUInt32LE(start + at.size);
      if (start + Math.min(size, headBytesMax) > bytes.length) break;
      this.#read(bytes, start);
      start += size;
    }
    this.#held = start < bytes.length ? bytes.subarray(start) : null;
    this.#skipped = Math.max(0, start - bytes.length);
  }

  #read(bytes: Buffer, start: number): void {
    const type = bytes[start + at.type] ?? 0;
    const bodyAt = start + eventHeaderBytes;
    if (type === EventType.query) this.#connectionId ||= bytes.readUInt32LE(bodyAt);
    else if (type === EventType.tableMap) {
      const body = bytes.subarray(bodyAt);
      const id = tableIdOf(body);
      if (!this.#tables.has(id)) this.#tables.set(id, { ...mappedName(body), writes: 'nothing' });
    } else if (type === EventType.writeRows || changes.includes(type)) {
      const table = this.#tables.get(tableIdOf(bytes.subarray(bodyAt)));
      if (table === undefined || table.writes === 'changes') return;
      table.writes = type === EventType.writeRows ? 'inserts' : 'changes';
    }
  }
}
