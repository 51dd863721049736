import { z } from 'zod';
import { sizeText } from '../../base/size-text.ts';
import { chosenOptions, isSwitchedOn } from '../../mysql-bridge/server/options/option-names.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { extraOptions } from '../../node/wiring/server-options.ts';

// How large a node should be on a host. docs/operating/set-up-hosts.md has the formulas. Pure.

export interface HostCapacity {
  readonly memoryBytes: number;
  /** The size of the file system of the data directory; null if it is unknown. */
  readonly diskBytes: number | null;
  /** How many files a process may have open; null if that is unlimited or unknown. */
  readonly openFilesMax: number | null;
}

export const nodeSizesSchema = z.object({
  bufferPoolMiB: z.number(),
  redoLogMiB: z.number(),
  sessionsMax: z.number(),
});
export type NodeSizes = Readonly<z.infer<typeof nodeSizesSchema>>;

const mebibyte = 1024 * 1024;
/** The least memory that a node and its MySQL need besides the buffer pool and the sessions. */
export const baseMemoryMiB = 830;
/** A session has a client, a server, and perhaps another node; it may be on either port. */
const filesPerSession = 6;
/** Open files for the log and for connections between nodes. */
const filesWithoutSessions = 2000;
/** MySQL's default. */
export const usualRedoLogMiB = 100;

export function openFilesFor(sessionsMax: number): number {
  return filesWithoutSessions + filesPerSession * sessionsMax;
}

export function sizesFor({ memoryBytes, diskBytes, openFilesMax }: HostCapacity): NodeSizes {
  const memoryMiB = memoryBytes / mebibyte;
  const byFiles = ((openFilesMax ?? Infinity) - filesWithoutSessions) / filesPerSession;
  const sessionsMax = within(roundDown(Math.min(memoryMiB / 4, byFiles), 100), 200, 10_000);
  // A session takes about 1 MiB. The last quarter is for queries and for the page cache.
  const spareMiB = 0.75 * (memoryMiB - baseMemoryMiB - sessionsMax);
  const bufferPoolMiB = bufferPoolFor(spareMiB);
  return { bufferPoolMiB, redoLogMiB: redoLogFor(bufferPoolMiB, diskBytes), sessionsMax };
}

/** InnoDB would round other sizes up, to whole chunks in each instance of the pool. */
export function bufferPoolFor(spareMiB: number): number {
  return within(roundDown(spareMiB, spareMiB < 1024 ? 128 : 1024), 128, 1_048_576);
}

/** The sizes for a host of which only the memory is known. */
export function sizesForMemory(memoryBytes: number): NodeSizes {
  return sizesFor({ memoryBytes, diskBytes: null, openFilesMax: null });
}

/** The redo log takes its whole size on disk, and a larger one makes crash recovery longer. */
export function redoLogFor(bufferPoolMiB: number, diskBytes: number | null): number {
  const wantedMiB = Math.min(bufferPoolMiB / 8, (diskBytes ?? Infinity) / mebibyte / 50);
  return within(roundDown(wantedMiB, 128), usualRedoLogMiB, 8192);
}

/** The sizes that a node runs with. `mysql.options` outweigh the fields. */
export function sizesOf(config: NodeConfig, capacity: HostCapacity): NodeSizes {
  const { mysql, proxy } = config;
  const options = chosenOptions(extraOptions(config));
  const isDedicated = isSwitchedOn(options.get('innodb_dedicated_server') ?? 'OFF');
  const bufferPoolMiB = mebibytesOf(options.get('innodb_buffer_pool_size')) ?? mysql.bufferPoolMiB;
  const logFileMiB = mebibytesOf(options.get('innodb_log_file_size'));
  const logFiles = Number(options.get('innodb_log_files_in_group') ?? 2);
  const redoLogMiB =
    mebibytesOf(options.get('innodb_redo_log_capacity')) ??
    mysql.redoLogMiB ??
    (logFileMiB === null ? null : logFileMiB * logFiles) ??
    (isDedicated ? redoLogFor(bufferPoolMiB, capacity.diskBytes) : usualRedoLogMiB);
  return { bufferPoolMiB, redoLogMiB, sessionsMax: proxy.sessionsMax };
}

export function sizesText({ bufferPoolMiB, redoLogMiB, sessionsMax }: NodeSizes): string {
  const [pool, redo] = [bufferPoolMiB, redoLogMiB].map((size) => sizeText(size * mebibyte));
  return `Each node has a buffer pool of ${pool}, a redo log of ${redo}, and ${sessionsMax} sessions.`;
}

/** Reads a size of `my.cnf`, such as `4G`. */
function mebibytesOf(value: string | undefined): number | null {
  const [, count, unit = ''] = /^(\d+)([KMGT]?)$/.exec(value?.trim().toUpperCase() ?? '') ?? [];
  if (count === undefined) return null;
  return Math.floor((Number(count) * 1024 ** ['', 'K', 'M', 'G', 'T'].indexOf(unit)) / mebibyte);
}

function roundDown(value: number, step: number): number {
  return Math.floor(value / step) * step;
}

function within(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
