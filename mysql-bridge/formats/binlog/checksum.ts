import { ByteWriter, setU32, u32At } from '../../../base/bytes.ts';
import { crc32 } from '../../../base/crc32.ts';
import {
  EventFlag,
  type EventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
  writeEventHeader,
} from './event-header.ts';
import { EventType } from './event-types.ts';

/**
 * The checksum algorithms that a FORMAT_DESCRIPTION event may announce; only CRC32 is accepted
 * here.
 */
export const ChecksumAlgorithm = { off: 0, crc32: 1 } as const;

const typeOffset = 4;
const flagsOffset = 17;

/** Computes the checksum of an event whose last four bytes are reserved for it. */
export function eventChecksum(event: Uint8Array): number {
  const end = event.length - eventChecksumBytes;
  if (event[typeOffset] !== EventType.formatDescription) return crc32(event, 0, end);
  const covered = event.subarray(0, end);
  // MySQL computes it with the in-use flag cleared, so that closing a file does not change it.
  const flags = (event[flagsOffset] ?? 0) & ~EventFlag.binlogInUse;
  const untilFlags = crc32(covered.subarray(0, flagsOffset));
  const withFlags = crc32(Uint8Array.of(flags), untilFlags);
  return crc32(covered.subarray(flagsOffset + 1), withFlags);
}

/** Reads the checksum from the last four bytes of an event. */
export function storedChecksum(event: Uint8Array): number {
  return u32At(event, event.length - eventChecksumBytes);
}

export function isChecksumRight(event: Uint8Array): boolean {
  return eventChecksum(event) === storedChecksum(event);
}

/** A whole event: header with its size filled in, body, checksum. */
export function buildEvent(
  header: Omit<EventHeader, 'eventSize'>,
  body: Uint8Array,
): Uint8Array<ArrayBufferLike> {
  const eventSize = eventHeaderBytes + body.length + eventChecksumBytes;
  const writer = writeEventHeader(new ByteWriter(eventSize), { ...header, eventSize });
  const event = writer.bytes(body).zeros(eventChecksumBytes).finish();
  setU32(event, eventSize - eventChecksumBytes, eventChecksum(event));
  return event;
}
