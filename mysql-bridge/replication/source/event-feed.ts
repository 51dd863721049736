import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';

/** Where a feed writes its events. */
export interface FeedOutput {
  /** Exactly `size` bytes must follow through `write`. They must not be changed afterwards. */
  beginEvent(size: number): void;
  write(bytes: Uint8Array): void;
  /** Whether the feed should flush before it writes more. */
  isFull(): boolean;
  /** Resolves when the replica's connection accepts more. */
  flush(): Promise<void>;
  /** Sends a heartbeat if one is due. Call it only between events. */
  keepAlive(): Promise<void>;
}

/** Stands between the log and one dump, and may send other events than the log has. */
export interface EventFeed {
  /** Takes the payloads of whole transactions, in order. `index` is the payload's log index. */
  send(payload: EntryPayload, index: number): Promise<void>;
  close(): void;
}

/** `received`: what the replica has executed, or has in its relay log. `signal` ends the dump. */
export type OpenFeed = (output: FeedOutput, received: GtidSet, signal: AbortSignal) => EventFeed;
