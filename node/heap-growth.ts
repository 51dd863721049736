import { setFlagsFromString } from 'node:v8';

/**
 * How much the heap may grow over what was alive after the last full collection before the next
 * one, in percent. V8 lets it grow up to fourfold where memory abounds: a heap with 45 MiB alive
 * peaked at 195 MiB under a steady load, and at 109 MiB so. The more frequent collections are
 * concurrent; the load took no longer.
 */
const heapGrowingPercent = 50;

/** For every heap of this process, worker threads included. To be called before much is alive. */
export function boundHeapGrowth(): void {
  setFlagsFromString(`--heap-growing-percent=${heapGrowingPercent}`);
  collectBuffersYoung();
}

/**
 * By default each 64 MiB of buffers that pass cost a full collection: a third of the processor time
 * of a node that replicates large transactions. So they count like the heap, and a quarter of that
 * brings on a collection of the young generation.
 */
export function collectBuffersYoung(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  setFlagsFromString('--scavenger-max-new-space-capacity-mb=4');
}

/**
 * For the command line of a node: V8 reads it before it makes a heap. The young generation of each
 * thread may have halves of so many MiB, not of 16 or more. Under load a node's private memory is
 * 153 to 185 MiB so, and 193 to 290 without; halves of 4 MiB save hardly more. What it costs in
 * processor time is less than the spread of the measurements.
 */
export const youngGenerationFlags: readonly string[] = ['--max-semi-space-size=8'];
