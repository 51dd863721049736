import { setFlagsFromString } from 'node:v8';

/**
 * How far the heap may grow beyond its live size before the next full collection, in percent. By
 * default V8 lets it grow fourfold: under steady load, a heap with 45 MiB live peaks at 195 MiB by
 * default and at 109 MiB with this limit. The extra collections are concurrent and do not slow the
 * load.
 */
const heapGrowingPercent = 50;
/**
 * Large entries in flight count towards that limit, and would cause a full collection for every
 * 25 MiB. While they flow, this limit saves a third of a node's CPU time for some 40 MiB of memory.
 */
const bulkGrowingPercent = 150;
const bulkBatchBytesMin = 512 * 1024;
const bulkEndsAfterMs = 5000;

let bulkTimer: NodeJS.Timeout | null = null;

/** Applies to every heap of this process, worker threads included. Call it early in the start. */
export function boundHeapGrowth(): void {
  setHeapGrowth(heapGrowingPercent);
  collectBuffersYoung();
}

/** Gets the size of each write to the log, and lets the heap grow further while they are large. */
export function recordLogWrite(payloadBytes: number): void {
  if (payloadBytes < bulkBatchBytesMin) return;
  if (bulkTimer === null) setHeapGrowth(bulkGrowingPercent);
  bulkTimer ??= setTimeout(() => {
    bulkTimer = null;
    setHeapGrowth(heapGrowingPercent);
  }, bulkEndsAfterMs).unref();
  bulkTimer.refresh();
}

function setHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

/**
 * By default, every 64 MiB of buffers trigger a full collection, which costs a third of the CPU
 * time of a node that replicates large transactions. With this flag, buffers count towards the
 * heap limit, and most of them are freed by collections of the young generation.
 */
function collectBuffersYoung(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}

/**
 * For a process that passes gigabytes through a small heap, such as a backup. By default, a third
 * of its CPU time would go to full collections; this lets the heap double between two of them.
 */
export function tuneHeapForCopying(): void {
  setHeapGrowth(100);
  collectBuffersYoung();
}

/**
 * Keeps the young generation at its present size, in a process that was started without
 * `youngGenerationFlags`. Many small objects would otherwise make it grow to 128 MiB.
 */
export function stopYoungGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/**
 * Flags for a node's command line, because V8 reads them before it creates a heap. They limit each
 * thread's semi-spaces, which are otherwise 16 MiB or more. Under load a node then uses 153 to 185
 * MiB of private memory instead of 193 to 290, at no measurable cost in CPU time.
 */
export const youngGenerationFlags: readonly string[] = ['--max-semi-space-size=8'];
