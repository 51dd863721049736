import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import {
  EventRows,
  encodeImage,
  RowsFlag,
  rowsFlagsAt,
  tableIdOf,
} from '../../../mysql-bridge/formats/rows/rows-event.ts';
import {
  imagesOf,
  type KeyedRows,
  StaleRows,
} from '../../../mysql-bridge/formats/rows/stale-rows.ts';
import type { TableMap } from '../../../mysql-bridge/formats/rows/table-map.ts';

/** Corrects the rows that MySQL logs as they were before a cascade deleted or changed them. */
export class CurrentRows {
  #statement: StaleRows | null = null;
  /** The tables and kinds of the statement's deletes and updates. A cascade makes two or more. */
  readonly #changes = new Set<string>();

  /**
   * Takes each row event of a transaction, without its header and checksum. `ownKeys` is null
   * unless the event may meet a cycle of references. Then it has the table's known unique keys.
   */
  corrected(
    type: number,
    body: Buffer,
    { columns, key }: TableMap,
    ownKeys: readonly (readonly number[])[] | null,
  ): Buffer {
    const flags = body.readUInt16LE(rowsFlagsAt);
    if (this.#statement === null) this.#changes.clear();
    if (type !== EventType.writeRows) this.#changes.add(`${tableIdOf(body)} ${type}`);
    const stale = this.#statement ?? new StaleRows();
    this.#statement = (flags & RowsFlag.endOfStatement) === 0 ? stale : null;
    const positions = key.map((column) => columns.indexOf(column));
    const head = {
      type,
      flags,
      tableId: tableIdOf(body),
      key: positions,
      uniqueKeys: ownKeys ?? [],
    };
    if (ownKeys !== null && key.length + ownKeys.length > 0) stale.watch(head.tableId);
    return stale.needs(head) ? this.#rewritten(stale, head, body, columns) : body;
  }

  #rewritten(
    stale: StaleRows,
    head: Omit<KeyedRows, 'mayBeCascaded' | 'rows'>,
    body: Buffer,
    columns: TableMap['columns'],
  ): Buffer {
    const { type } = head;
    const rows = new EventRows(body, columns, type === EventType.updateRows ? 2 : 1);
    const event = { ...head, rows, mayBeCascaded: () => this.#changes.size > 1 };
    const parts = [rows.head];
    let first = 0;
    for (let row = 0; row < rows.count; row += 1) {
      const fate = stale.take(event, row);
      if (fate === 'as-logged') continue;
      parts.push(rows.bytes(first, row));
      if (fate !== 'gone' || type === EventType.updateRows)
        parts.push(...imagesOf(rows, row, fate).map((image) => encodeImage(columns, image)));
      first = row + 1;
    }
    return first === 0 ? body : Buffer.concat([...parts, rows.bytes(first, rows.count)]);
  }

  /** Call it when an event is skipped, because its changes are unknown. */
  reset(): void {
    this.#statement = null;
  }
}
