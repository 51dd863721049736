import { decodeEventHeader } from '../../mysql-bridge/formats/binlog/event-header.ts';
import type { Gtid } from '../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  headBytesOf,
  TransactionBoundaries,
} from '../../mysql-bridge/formats/binlog/transaction-boundary.ts';
import { BinlogEvents } from './binlog-events.ts';
import type { EventAhead } from './event-ahead.ts';
import { closeOnAbort, committedNow, type LogAccess, openDump } from './follow-log.ts';
import { NodeTurns } from './node-turns.ts';

// The primary knows only today's foreign keys and privileges. The log between a stream's position
// and today shows whether they were the same at a transaction.

/**
 * Passes the events after `seen` to a reader, up to all that is committed now, and returns that
 * point. After the failure of a node, it starts again with a new reader.
 */
export async function readAhead<Reader extends { take(event: EventAhead): void }>(
  seen: GtidSet,
  newReader: () => Reader,
  named: LogAccess,
): Promise<{ readonly reader: Reader; readonly point: GtidSet }> {
  // A second connection under the consumer's name would end its stream.
  const access = { ...named, name: '' };
  const point = await committedNow(access);
  if (point.isSubsetOf(seen)) return { reader: newReader(), point };
  return await new NodeTurns(access.binlog, access).untilDone(async (endpoint) => {
    await using client = await openDump(endpoint, access);
    using _closer = closeOnAbort(client, access.signal);
    const reader = newReader();
    const events = new BinlogEvents(client, seen, access.clock);
    await readUntil(point, seen.clone(), events, (event) => reader.take(event));
    return { reader, point };
  });
}

async function readUntil(
  point: GtidSet,
  passed: GtidSet,
  events: BinlogEvents,
  take: (event: EventAhead) => void,
): Promise<void> {
  const boundaries = new TransactionBoundaries();
  let id: Gtid | null = null;
  while (!point.isSubsetOf(passed)) {
    for (const event of await events.next()) {
      const header = decodeEventHeader(event);
      const boundary = boundaries.take(header, event.subarray(0, headBytesOf(header)));
      if (boundary.kind === 'begin') id = boundary.event.gtid;
      if (boundary.kind === 'outside' || id === null) continue;
      take({ id, event, type: header.type, isLast: boundary.kind === 'end' });
      if (boundary.kind === 'end') passed.add(id);
    }
  }
}
