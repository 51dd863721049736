import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { TermRun } from '../../raft/core/term-runs.ts';
import { frame, frameKind, readInteger, unframe, writeInteger } from '../frame-codec.ts';
import {
  readSnapshot,
  readState,
  readTermRun,
  type StoredSnapshot,
  type StoredState,
  writeSnapshot,
  writeState,
  writeTermRun,
} from '../meta-codec.ts';
import { emptySegment, type Segment } from './segment-index.ts';

/**
 * All that is known about the log after some batch, except for the indexes of the full segments,
 * which never change. It is one value in LevelDB, so whichever checkpoint is found is consistent.
 */
export interface Checkpoint {
  readonly salt: number;
  readonly state: StoredState;
  readonly snapshot: StoredSnapshot | null;
  readonly termRuns: readonly TermRun[];
  /** The number of the oldest segment that is needed. */
  readonly firstSegment: number;
  readonly active: Segment;
}

export function encodeCheckpoint(checkpoint: Checkpoint): Uint8Array {
  const { salt, state, snapshot, termRuns, firstSegment, active } = checkpoint;
  return frame(frameKind.checkpoint, (body) => {
    writeState(body.u32(salt), state);
    body.u32(termRuns.length);
    for (const run of termRuns) writeTermRun(body, run);
    writeSegment(writeInteger(body, firstSegment), active);
    if (snapshot !== null) writeSnapshot(body, snapshot);
  });
}

export function decodeCheckpoint(bytes: Uint8Array): Checkpoint | null {
  return unframe(bytes, frameKind.checkpoint, (body) => ({
    salt: body.u32(),
    state: readState(body),
    termRuns: Array.from({ length: body.u32() }, () => readTermRun(body)),
    firstSegment: readInteger(body),
    active: readSegment(body),
    snapshot: body.left === 0 ? null : readSnapshot(body),
  }));
}

export function encodeSegment(segment: Segment): Uint8Array {
  return frame(frameKind.segment, (body) => writeSegment(body, segment));
}

export function decodeSegment(bytes: Uint8Array): Segment | null {
  return unframe(bytes, frameKind.segment, readSegment);
}

function writeSegment(body: ByteWriter, segment: Segment): void {
  const { number, bytes, firstIndexes, starts, ends } = segment;
  writeInteger(body, number).u32(bytes).u32(firstIndexes.length);
  for (const [at, firstIndex] of firstIndexes.entries()) {
    writeInteger(body, firstIndex)
      .u32(starts[at] ?? 0)
      .u32(ends[at] ?? 0);
  }
}

function readSegment(body: ByteReader): Segment {
  const segment = emptySegment(readInteger(body));
  segment.bytes = body.u32();
  for (let left = body.u32(); left > 0; left -= 1) {
    segment.firstIndexes.push(readInteger(body));
    segment.starts.push(body.u32());
    segment.ends.push(body.u32());
  }
  return segment;
}
