import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const sampleEveryMs = 50;

/**
 * The bytes in use after a full garbage collection. Without the collection, a busy machine would
 * count garbage that it had no time to free.
 */
export function liveBytes(): number {
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Watches this process's live memory. `stop` returns its largest increase in bytes. */
export function watchLiveMemory(): { stop(): number } {
  const before = liveBytes();
  let peak = 0;
  const timer = setInterval(() => {
    peak = Math.max(peak, liveBytes() - before);
  }, sampleEveryMs);
  return {
    stop: () => {
      clearInterval(timer);
      return Math.max(peak, liveBytes() - before);
    },
  };
}

export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  const collect: unknown = runInNewContext('gc');
  if (typeof collect === 'function') collect();
}
