import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { BinlogEvents } from '../../../node/changes/binlog-events.ts';
import { closeOnAbort, type LogAccess, openDump } from '../../../node/changes/follow-log.ts';
import { NodeTurns } from '../../../node/changes/node-turns.ts';
import type { LoggedWrites, WritingTransaction } from './logged-writes.ts';

export interface WriteReading {
  readonly writes: LoggedWrites;
  /** The transactions that are not read. Each one that was read is added. */
  readonly seen: GtidSet;
  readonly take: (transaction: WritingTransaction) => void;
  /** Is called whenever a node has sent something. */
  readonly onServed?: () => void;
}

/** Reads the cluster's log, from whichever node serves, until it rejects. */
export async function readWrites(reading: WriteReading, access: LogAccess): Promise<never> {
  const { writes, seen, take, onServed } = reading;
  const turns = new NodeTurns(access.binlog, access);
  return await turns.untilDone(async (endpoint) => {
    await using client = await openDump(endpoint, access);
    using _closer = closeOnAbort(client, access.signal);
    const events = new BinlogEvents(client, seen, access.clock);
    for (;;) {
      for (const event of await events.next()) {
        const transaction = writes.take(event);
        if (transaction === null) continue;
        take(transaction);
        seen.add(transaction.gtid);
      }
      turns.served();
      onServed?.();
    }
  });
}
