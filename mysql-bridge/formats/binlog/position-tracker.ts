import { BinlogError } from './binlog-error.ts';
import type { Heartbeat } from './control-events.ts';
import { type EventHeader, isArtificial } from './event-header.ts';
import { EventType } from './event-types.ts';
import type { BinlogPosition } from './position.ts';

const low32 = 0xffff_ffffn;
/**
 * A longer apparent jump is really a step back, and is refused. An ack for a position too far ahead
 * would release commits that no quorum has (G1).
 */
const jumpBytesMax = 0x8000_0000n;

/**
 * Tracks the binlog position of a dump. An event's header has only the lower 32 bits of its end
 * position, so the tracker adds up lengths and checks the sum against the header. The position
 * jumps where the dump skips transactions. MySQL then first sends a heartbeat with the new
 * position, in 64 bits if the dump asked for USE_HEARTBEAT_EVENT_V2.
 */
export class PositionTracker {
  #position: BinlogPosition | null = null;

  /** The end of what was received. Null before the first ROTATE. */
  get position(): BinlogPosition | null {
    return this.#position;
  }

  rotate(next: BinlogPosition): void {
    this.#position = next;
  }

  heartbeat({ version, position }: Heartbeat): void {
    const known = this.#position;
    if (known === null || known.file !== position.file) return;
    const offset = version === 2 ? position.offset : atOrAfter(known.offset, position.offset);
    const isTrusted = version === 2 || offset - known.offset < jumpBytesMax;
    if (offset > known.offset && isTrusted) this.#position = { file: known.file, offset };
  }

  /** Advances past an event. Inside a transaction, no gap may precede it. */
  advance(header: EventHeader, { mayJump }: { readonly mayJump: boolean }): void {
    if (!isInFile(header)) return;
    const known = this.#position;
    if (known === null) throw malformed('an event before the name of its file');
    const expected = known.offset + BigInt(header.eventSize);
    const logPos = BigInt(header.logPos);
    const end = logPos === expected ? expected : atOrAfter(expected, logPos);
    if (end !== expected && end - expected >= (mayJump ? jumpBytesMax : 1n)) {
      throw malformed(
        `an event that ends at ${header.logPos} where ${expected & low32} follows in ${known.file}`,
      );
    }
    this.#position = { file: known.file, offset: end };
  }
}

function isInFile(header: EventHeader): boolean {
  if (header.type === EventType.heartbeat || header.type === EventType.heartbeatV2) return false;
  if (isArtificial(header)) return false;
  return header.type !== EventType.formatDescription || header.logPos !== 0;
}

/** The smallest offset at or after `least` with these lower 32 bits. */
function atOrAfter(least: bigint, low: bigint): bigint {
  return least + ((low - least) & low32);
}

function malformed(reason: string): BinlogError {
  return new BinlogError('MYSQL_BINLOG_MALFORMED', reason);
}
