import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { eventChecksumBytes, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { type ApplyCost, transactionCost } from './core/apply-cost.ts';

// Every entry of the log passes here, so single fields are read and no event is decoded.
// `event-header.ts` and `statement-events.ts` show the layouts.
const headerAt = { type: 4, eventSize: 9 } as const;
const queryAt = { seconds: 4, schemaBytes: 8, statusBytes: 11, status: 13 } as const;
const begin = 'BEGIN';

/** The cost of a transaction, from its first payload. */
export function payloadCost({ events, transactionBytes }: EntryPayload): ApplyCost {
  return transactionCost(Number(transactionBytes), statementSeconds(events));
}

/** Returns 0 unless the GTID event is followed by a statement other than `BEGIN`. */
function statementSeconds(events: Uint8Array): number {
  if (events.length < eventHeaderBytes) return 0;
  const view = new DataView(events.buffer, events.byteOffset, events.length);
  const at = view.getUint32(headerAt.eventSize, true);
  const body = at + eventHeaderBytes;
  if (body + queryAt.status > events.length) return 0;
  if (view.getUint8(at + headerAt.type) !== EventType.query) return 0;
  const schemaAt = body + queryAt.status + view.getUint16(body + queryAt.statusBytes, true);
  const textAt = schemaAt + view.getUint8(body + queryAt.schemaBytes) + 1;
  const textEnd = at + view.getUint32(at + headerAt.eventSize, true) - eventChecksumBytes;
  // No statement that is logged is as short as this one.
  if (textEnd - textAt <= begin.length) return 0;
  return view.getUint32(body + queryAt.seconds, true);
}
