import { randomInt } from 'node:crypto';
import type { BatchOperation } from '../engine.ts';
import { checkpointKey, segmentKey } from '../keys.ts';
import { type Checkpoint, encodeCheckpoint, encodeSegment } from './checkpoint-codec.ts';
import type { Segment } from './segment-index.ts';
import type { Recovered } from './segment-recovery.ts';

/** See `batch-codec.ts`. */
export function newSalt(): number {
  return randomInt(1, 2 ** 32);
}

/** Stores a checkpoint and the indexes of its full segments, of which LevelDB has `before`. */
export function checkpointWrites(
  checkpoint: Checkpoint,
  segments: readonly Segment[],
  before: Recovered['stored'],
): BatchOperation[] {
  const { firstSegment, active } = checkpoint;
  const writes: BatchOperation[] = [
    { type: 'put', key: checkpointKey, value: encodeCheckpoint(checkpoint) },
  ];
  for (let number = before.from; number < Math.min(before.to, firstSegment); number += 1)
    writes.push({ type: 'del', key: segmentKey(number) });
  for (const segment of segments) {
    if (segment.number >= before.to && segment.number < active.number)
      writes.push({ type: 'put', key: segmentKey(segment.number), value: encodeSegment(segment) });
  }
  return writes;
}
