import { fromLatin1 } from '../../../base/bytes.ts';
import { eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import type { QueryEvent } from '../../formats/binlog/statement-events.ts';
import { RowsFlag } from '../../formats/rows/rows-event.ts';
import {
  bodyOf,
  eventAt,
  literalFlags,
  queryOf,
  rowsEvent,
  rowsFlagsOf,
  typeOf,
} from './built-events.ts';
import type { FedTable } from './fed-table.ts';
import { cascadesInItself } from './lost-keys.ts';

// Nearly all transactions need at most another flag. This shortcut recognizes them without the
// bookkeeping of `FedTransaction`, which would send the same events at several times the cost.

export interface PlainTransaction {
  readonly begin: QueryEvent;
  readonly events: readonly Buffer[];
}

/**
 * Prepares a whole transaction whose statements each have one known table and one row event. Null
 * for any other, and if some rows may have to be read.
 */
export function plainTransaction(
  logged: Buffer,
  tableOf: (map: Buffer) => FedTable | null,
): PlainTransaction | null {
  const events: Buffer[] = [];
  for (let at = 0; at + eventHeaderBytes <= logged.length; at += events.at(-1)?.length ?? 0)
    events.push(eventAt(logged, at));
  const [, second] = events;
  if (second === undefined || typeOf(second) !== EventType.query) return null;
  const begin = queryOf(second);
  const isBegin = begin.statement.length === 5 && fromLatin1(begin.statement) === 'BEGIN';
  if (!isBegin || typeOf(events.at(-1)) !== EventType.xid) return null;
  for (let at = 2; at < events.length - 1; at += 2) {
    const [map, rows] = [events[at], events[at + 1]];
    const table = map !== undefined && typeOf(map) === EventType.tableMap ? tableOf(map) : null;
    const prepared = table && rows && plainRows(rows, table);
    if (!prepared) return null;
    events[at + 1] = prepared;
  }
  return { begin, events };
}

function plainRows(event: Buffer, table: FedTable): Buffer | null {
  if (!isPlain(typeOf(event), table)) return null;
  const logged = rowsFlagsOf(event);
  if ((logged & RowsFlag.endOfStatement) === 0) return null;
  const flags = literalFlags(logged);
  return flags === logged ? event : rowsEvent(event, [bodyOf(event)], { flags });
}

function isPlain(type: number | undefined, table: FedTable): boolean {
  const { definition, computed, isParent } = table;
  if (definition === null || computed !== null || isParent) return false;
  if (type === EventType.writeRows) return true;
  const isChange = type === EventType.updateRows || type === EventType.deleteRows;
  return isChange && definition.key.length > 0 && !cascadesInItself(table);
}
