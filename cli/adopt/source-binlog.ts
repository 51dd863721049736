import { createReadStream } from 'node:fs';
import { mkdir, readdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { replaceFile } from '../../base/durable-files.ts';
import { exists } from '../../base/file-reader.ts';
import { binlogMagic } from '../../mysql-bridge/formats/binlog/binlog-file-scan.ts';
import {
  decodeEventHeader,
  EventFlag,
  eventHeaderBytes,
} from '../../mysql-bridge/formats/binlog/event-header.ts';
import { type BinlogWriter, writerOf } from '../import/core/source-position.ts';
import { readBytes } from './innodb-state.ts';
import type { SourceLayout } from './source-layout.ts';

// The last binlog file of a directory. It says where the data ends, and which of the transactions
// that InnoDB has only prepared are committed.

export interface SourceBinlog {
  readonly path: string;
  /** The position of its end. */
  readonly end: number;
  /** Null if the file is encrypted. */
  readonly writer: BinlogWriter | null;
  /** The data is from before its server closed it, so InnoDB may lack its last commits. */
  readonly isInUse: boolean;
}

const encryptionHeaderBytes = 512;
/** The flags of the first event. */
const flagsOffset = 21;

/** The last line of the binlog's index. Null unless there is exactly one index. */
export async function lastIndexed({
  binlogDirectory,
  binlogIndex,
}: SourceLayout): Promise<string | null> {
  const found = (await readdir(binlogDirectory))
    .filter((name) => /^(?!.*relay).*\.index$/.test(name))
    .map((name) => join(binlogDirectory, name));
  const [index, ...others] = binlogIndex === null ? found : [binlogIndex];
  if (index === undefined || others.length > 0 || !(await exists(index))) return null;
  return (await readFile(index, 'utf8')).trim().split('\n').at(-1) || null;
}

/** Null if the file is missing. The directory in `name` does not count, as it may be another's. */
export async function readBinlog(layout: SourceLayout, name: string): Promise<SourceBinlog | null> {
  const path = join(layout.binlogDirectory, basename(name));
  const found = await stat(path).catch(() => null);
  if (!found?.isFile() || found.size < binlogMagic.length + eventHeaderBytes) return null;
  const start = await readBytes(path, 0, binlogMagic.length + eventHeaderBytes);
  if (start[0] !== binlogMagic[0])
    return { path, end: found.size - encryptionHeaderBytes, writer: null, isInUse: false };
  const header = decodeEventHeader(start, binlogMagic.length);
  const isInUse = (header.flags & EventFlag.binlogInUse) !== 0;
  return { path, end: found.size, writer: writerOf(header), isInUse };
}

/** Puts the binlog beside a copy's data directory, for `recoveryFlags`. */
export async function copyBinlog({ path, end }: SourceBinlog, data: string): Promise<void> {
  const stem = copiedStem(data);
  await mkdir(dirname(stem), { recursive: true, mode: 0o700 });
  async function* markedInUse(): AsyncGenerator<Buffer> {
    const start = await readBytes(path, 0, flagsOffset + 1);
    start.writeUInt8(start.readUInt8(flagsOffset) | EventFlag.binlogInUse, flagsOffset);
    yield start;
    yield* createReadStream(path, { start: start.length, end: end - 1 });
  }
  // A server recovers only with a binlog that was not closed.
  await replaceFile(`${stem}.000001`, markedInUse());
  // The source's own index has paths that lead back to the source.
  await replaceFile(`${stem}.index`, `./${basename(stem)}.000001\n`);
}

/** With these, a server commits the prepared transactions that the binlog of `copyBinlog` has. */
export async function recoveryFlags(data: string): Promise<readonly string[]> {
  const stem = copiedStem(data);
  return (await exists(`${stem}.index`)) ? [`--log-bin=${stem}`] : [];
}

function copiedStem(data: string): string {
  return join(dirname(data), 'binlog', 'source');
}
