import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { eventChecksumBytes, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { type ApplyCost, transactionCost } from './core/apply-cost.ts';

// Every entry of the log passes here, so single fields are read and no event is decoded.
// `event-header.ts` and `statement-events.ts` show the layouts.
const headerAt = { timestamp: 0, type: 4, eventSize: 9 } as const;
const queryAt = { session: 0, seconds: 4, schemaBytes: 8, statusBytes: 11, status: 13 } as const;
const begin = 'BEGIN';
const sessionsMax = 1000;

interface LoggedStatement {
  readonly session: number;
  readonly seconds: number;
  readonly endSeconds: number;
}

/**
 * Reads the costs of transactions, in the order of the log. After `SET timestamp`, MySQL logs the
 * time since that moment as a statement's duration. So a duration counts only from the end of the
 * session's previous statement.
 */
export class PayloadCosts {
  readonly #endSeconds = new Map<number, number>();

  /** Takes the first payload of a transaction. */
  next({ events, transactionBytes }: EntryPayload): ApplyCost {
    const statement = statementOf(events);
    return transactionCost(Number(transactionBytes), statement ? this.#secondsOf(statement) : 0);
  }

  #secondsOf({ session, seconds, endSeconds }: LoggedStatement): number {
    const previousEnd = this.#endSeconds.get(session) ?? 0;
    if (this.#endSeconds.size >= sessionsMax) this.#endSeconds.clear();
    this.#endSeconds.set(session, endSeconds);
    return previousEnd > endSeconds ? seconds : Math.min(seconds, endSeconds - previousEnd);
  }
}

/** Returns null unless the GTID event is followed by a statement other than `BEGIN`. */
function statementOf(events: Uint8Array): LoggedStatement | null {
  if (events.length < eventHeaderBytes) return null;
  const view = new DataView(events.buffer, events.byteOffset, events.length);
  const at = view.getUint32(headerAt.eventSize, true);
  const body = at + eventHeaderBytes;
  if (body + queryAt.status > events.length) return null;
  if (view.getUint8(at + headerAt.type) !== EventType.query) return null;
  const schemaAt = body + queryAt.status + view.getUint16(body + queryAt.statusBytes, true);
  const textAt = schemaAt + view.getUint8(body + queryAt.schemaBytes) + 1;
  const textEnd = at + view.getUint32(at + headerAt.eventSize, true) - eventChecksumBytes;
  // No statement that is logged is as short as this one.
  if (textEnd - textAt <= begin.length) return null;
  const seconds = view.getUint32(body + queryAt.seconds, true);
  const endSeconds = view.getUint32(at + headerAt.timestamp, true) + seconds;
  return { session: view.getUint32(body + queryAt.session, true), seconds, endSeconds };
}
