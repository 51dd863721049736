import { eventChecksum } from '../../formats/binlog/checksum.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';

/** Offsets in an untagged GTID event; `gtid-event.ts` shows its layout. */
const lastCommittedAt = eventHeaderBytes + 26;
const sequenceNumberAt = lastCommittedAt + 8;

/**
 * Lets a replica begin no more transactions at once than it has applier threads.
 *
 * When a transaction may run but no applier thread is free, MySQL's coordinator spins until one is
 * (`Mts_submode_logical_clock::get_least_occupied_worker`), which takes a sixth of a busy replica's
 * processor time. When a transaction must wait for an earlier one, the coordinator sleeps. So this
 * raises `last_committed`, which is always safe: it only adds an order that the log has anyway. The
 * window moves in steps of half its size, so that the coordinator is woken once for each step.
 */
export function withinApplierWindow(payload: EntryPayload, appliers: number): EntryPayload {
  const step = Math.ceil(appliers / 2);
  return waitingFor(payload, (before) => before - (before % step) - (appliers - step));
}

/**
 * Makes a transaction wait for an earlier one. `choose` gets the sequence number just before that
 * of the transaction, and returns one that is not above it.
 */
export function waitingFor(
  payload: EntryPayload,
  choose: (before: number) => number,
): EntryPayload {
  const { events, fragment } = payload;
  if (fragment > 0) return payload;
  const { type, eventSize } = decodeEventHeader(events);
  if (type !== EventType.gtid || eventSize > events.length) return payload;
  const logged = Buffer.from(events.buffer, events.byteOffset, eventSize);
  const awaited = choose(Number(logged.readBigUInt64LE(sequenceNumberAt)) - 1);
  if (awaited <= logged.readBigUInt64LE(lastCommittedAt)) return payload;
  // The payload's memory belongs to the log's cache.
  const changed = Buffer.from(events);
  changed.writeBigUInt64LE(BigInt(awaited), lastCommittedAt);
  const checksum = eventChecksum(changed.subarray(0, eventSize));
  changed.writeUInt32LE(checksum, eventSize - eventChecksumBytes);
  return { ...payload, events: changed };
}
