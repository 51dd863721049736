import { assert } from '../../../base/assert.ts';
import { bytesEqual, concatBytes } from '../../../base/bytes.ts';
import { decodeEntryPayload, type EntryPayload, encodeEntryPayload } from './entry-payload.ts';
import { decodeEvent, encodeEvent } from './event-codec.ts';
import { decodeEventHeader, type EventHeader, eventHeaderBytes } from './event-header.ts';
import { EventType } from './event-types.ts';
import type { GtidEvent } from './gtid-event.ts';

// The leader replaces an event in which MySQL has left something out, before the transaction enters
// the log. The length in its GTID event then differs from that in the primary's own binlog, and
// nothing else in that event does.

/** An event of a transaction's first payload, and the one that takes its place. */
export interface EventCompletion {
  /** The offset of the event in the payload's events. */
  readonly at: number;
  /** Must have another size than the event that it replaces. */
  readonly event: Uint8Array;
}

/** Returns a function that turns each payload of the transaction into the one to propose. */
export function completing(
  first: EntryPayload,
  { at, event }: EventCompletion,
): (encoded: Uint8Array) => Uint8Array {
  const { events } = first;
  const gtidBytes = decodeEventHeader(events).eventSize;
  const end = at + decodeEventHeader(events, at).eventSize;
  assert(event.length !== end - at, 'a completed transaction is recognised by its length');
  const otherBytes = first.transactionBytes - BigInt(gtidBytes + end - at - event.length);
  const gtidEvent = gtidEventBefore(otherBytes, events.subarray(0, gtidBytes));
  const transactionBytes = otherBytes + BigInt(gtidEvent.length);
  const head = [gtidEvent, events.subarray(gtidBytes, at), event, events.subarray(end)];
  return (encoded) => {
    const payload = decodeEntryPayload(encoded);
    const changed = payload.fragment === 0 ? concatBytes(head) : payload.events;
    return encodeEntryPayload({ ...payload, transactionBytes, events: changed });
  };
}

/** The length counts the event itself, whose size depends on that number. */
function gtidEventBefore(otherBytes: bigint, like: Uint8Array): Uint8Array {
  const { header, body } = decodeEvent(like);
  assert(body.kind === 'gtid', 'a transaction begins with its GTID');
  const transactionLength = otherBytes + BigInt(like.length);
  const event = encodeEvent({ header, body: { ...body, transactionLength } });
  return event.length === like.length ? event : gtidEventBefore(otherBytes, event);
}

/**
 * Takes the first bytes of a transaction in the log and in the binlog. If the leader has made the
 * one from the other, returns the offsets after the replaced event, from which on they are equal.
 */
export function afterCompletion(
  logged: Uint8Array,
  written: Uint8Array,
): { readonly logged: number; readonly written: number } | null {
  const [one, other] = [gtidEventOf(logged), gtidEventOf(written)];
  if (one === null || other === null) return null;
  const { transactionLength } = other.body;
  const restored = encodeEvent({ ...one, body: { ...one.body, transactionLength } });
  if (!bytesEqual(restored, written.subarray(0, other.header.eventSize))) return null;
  const shift = one.header.eventSize - other.header.eventSize;
  for (let at = one.header.eventSize; at + eventHeaderBytes <= logged.length;) {
    if (at - shift + eventHeaderBytes > written.length) return null;
    const [left, right] = [decodeEventHeader(logged, at), decodeEventHeader(written, at - shift)];
    const ends = { logged: at + left.eventSize, written: at - shift + right.eventSize };
    if (left.eventSize !== right.eventSize)
      return left.type === EventType.query && right.type === EventType.query ? ends : null;
    if (!bytesEqual(logged.subarray(at, ends.logged), written.subarray(at - shift, ends.written)))
      return null;
    at = ends.logged;
  }
  return null;
}

/** Null if the bytes end inside the event. */
function gtidEventOf(events: Uint8Array): { header: EventHeader; body: GtidEvent } | null {
  const size = events.length < eventHeaderBytes ? 0 : decodeEventHeader(events).eventSize;
  if (size === 0 || size > events.length) return null;
  const { header, body } = decodeEvent(events.subarray(0, size));
  return body.kind === 'gtid' ? { header, body } : null;
}
