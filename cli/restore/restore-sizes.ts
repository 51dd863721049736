import type { ServerTuning } from '../../mysql-bridge/server/config/server-config.ts';
import { bufferPoolFor, redoLogFor, usualRedoLogMiB } from '../setup/sizing.ts';

const mebibyte = 1024 * 1024;
/** What a restore and its server need besides the buffer pool. */
const baseBytes = 2048 * mebibyte;

/**
 * The buffer pool and the redo log of a restored server. It may share its host with a node, which
 * leaves a quarter of the memory unused, so it takes half of that at most. Pure.
 */
export function restoreSizes(
  memory: { readonly totalBytes: number; readonly freeBytes: number },
  dataBytes: number,
): Pick<ServerTuning, 'bufferPoolBytes' | 'redoLogBytes'> {
  const spareBytes = Math.min(memory.totalBytes / 8, (memory.freeBytes - baseBytes) / 2);
  const poolMiB = bufferPoolFor(spareBytes / mebibyte);
  const redoLogMiB = redoLogFor(poolMiB, dataBytes);
  return {
    bufferPoolBytes: poolMiB * mebibyte,
    ...(redoLogMiB > usualRedoLogMiB && { redoLogBytes: redoLogMiB * mebibyte }),
  };
}
