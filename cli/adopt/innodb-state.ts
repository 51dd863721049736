import { open } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { crc32c } from '../../base/crc32c.ts';
import { pageBytesMin, pageFormatOf } from '../../mysql-bridge/formats/innodb/innodb-page.ts';
import { redoHeaderBytes, redoPath } from '../../mysql-bridge/formats/innodb/redo-pages.ts';
import type { DataFile } from './data-files.ts';

// What InnoDB concludes from its files when it starts. An LSN is a position in the redo log.

const firstPage = { version: 8, shutdownLsn: 26, flags: 54 } as const;
export const encryptedFlag: number = 1 << 13;
/** Offsets in the header of a redo log file, which has two checkpoints. */
const redoHeader = { startLsn: 8, creator: 16, checkpoints: [512, 1536] } as const;
/** Before MySQL 8.0.30, a checkpoint also has its offset in the files taken together. */
const checkpoint = { lsn: 8, offset: 16 } as const;
const block = { bytes: 512, length: 4, checksum: 508 } as const;
const sqliteBusy = 5;

export async function readBytes(path: string, offset: number, length: number): Promise<Buffer> {
  await using file = await open(path, 'r');
  return (await file.read(Buffer.alloc(length), 0, length, offset)).buffer;
}

export async function readFirstPage(path: string): Promise<{
  readonly version: string;
  readonly pageBytes: number;
  readonly isEncrypted: boolean;
}> {
  const start = await readBytes(path, 0, pageBytesMin);
  const number = start.readUInt32BE(firstPage.version);
  return {
    version: [number / 10_000, (number / 100) % 100, number % 100].map(Math.floor).join('.'),
    pageBytes: pageFormatOf(start)?.bytes ?? 0,
    isEncrypted: (start.readUInt32BE(firstPage.flags) & encryptedFlag) !== 0,
  };
}

/**
 * Whether a process has the `fcntl` lock that InnoDB takes on its files, also in another container.
 * Node.js has no such call, but SQLite asks for a read lock before it looks at a file.
 */
export function isLocked(path: string): boolean {
  try {
    using database = new DatabaseSync(path, { readOnly: true });
    database.exec('PRAGMA schema_version');
    return false;
  } catch (thrown) {
    return (thrown as { readonly errcode?: number }).errcode === sqliteBusy;
  }
}

/** Whether `CLONE` has written the redo log, and no server has started on it since. */
export async function isUnusedClone(files: readonly DataFile[]): Promise<boolean> {
  const first = files.find(({ path }) => redoPath.test(path) && /\D0$/.test(path));
  const creator = first && (await readBytes(first.from, redoHeader.creator, 12));
  return creator?.toString('latin1') === 'MySQL Clone\0';
}

/**
 * A clean shutdown ends the redo log with a checkpoint, and writes that LSN into the system
 * tablespace. `unknown`: the files include no redo log, or one that is older than that shutdown.
 */
export async function lastShutdown(
  systemFile: string,
  files: readonly DataFile[],
): Promise<'clean' | 'unclean' | 'unknown'> {
  const shutdownLsn = lsnAt(await readBytes(systemFile, firstPage.shutdownLsn, 8), 0);
  const logs = files.filter(({ path }) => redoPath.test(path));
  const checkpoints = (await Array.fromAsync(logs, (log) => checkpointsOf(log, logs))).flat();
  const [latest] = checkpoints.toSorted((left, right) => right.lsn - left.lsn);
  if (latest === undefined || latest.lsn < shutdownLsn) return 'unknown';
  const inBlock = latest.lsn % block.bytes;
  const last = await readBytes(latest.file, latest.offset - inBlock, block.bytes);
  const hasMore = isIntact(last) && last.readUInt16BE(block.length) > inBlock;
  return latest.lsn === shutdownLsn && !hasMore ? 'clean' : 'unclean';
}

/** Each has the place of its LSN in the log. */
async function checkpointsOf(
  { path, from, bytes }: DataFile,
  logs: readonly DataFile[],
): Promise<readonly { readonly lsn: number; readonly file: string; readonly offset: number }[]> {
  const header = await readBytes(from, 0, redoHeaderBytes);
  const blocks = redoHeader.checkpoints.map((at) => header.subarray(at, at + block.bytes));
  return blocks.filter(isIntact).map((one) => {
    const lsn = lsnAt(one, checkpoint.lsn);
    if (!path.startsWith('ib_logfile'))
      return {
        lsn,
        file: from,
        offset: redoHeaderBytes + lsn - lsnAt(header, redoHeader.startLsn),
      };
    const offset = lsnAt(one, checkpoint.offset);
    const log = logs.find((other) => other.path === `ib_logfile${Math.floor(offset / bytes)}`);
    return { lsn, file: log?.from ?? from, offset: offset % bytes };
  });
}

function isIntact(bytes: Buffer): boolean {
  const stored = bytes.readUInt32BE(block.checksum);
  // The second value is what `innodb_log_checksums = OFF` writes.
  return stored === crc32c(bytes.subarray(0, block.checksum)) || stored === 0xdeadbeef;
}

function lsnAt(bytes: Buffer, offset: number): number {
  return Number(bytes.readBigUInt64BE(offset));
}
