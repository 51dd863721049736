import { existsSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { spaceOf } from '../../base/disk-space.ts';
import { changeInTurn, replaceFile, replaceFileSync } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { type ReadFile, readAhead, readBlocking } from '../../base/file-reader.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { dataPath } from './layout.ts';

/** A version refuses a directory whose format it does not know. A new one has the newest. */
export const directoryFormats = {
  /** Version 0.1.0 wrote this format, in which MySQL has synced every commit. */
  first: 1,
  newest: 3,
} as const;

/** The owner of a data directory, which is compared at every start. */
export interface DirectoryOwner {
  readonly clusterId: string;
  readonly node: string;
}

export interface DataIdentity extends DirectoryOwner {
  /**
   * `retired`: disaster recovery has disabled the directory. No version starts on an unknown
   * format.
   */
  readonly formatVersion: number | 'retired';
}

/**
 * A new node refuses less free space than this: MySQL and the log would only find out in the
 * middle of a write.
 */
export const freeBytesMin: number = 64 * 1024 * 1024;
/** A node with data needs less, because only a running MySQL can serve reads and drop a table. */
export const restartBytesMin: number = 8 * 1024 * 1024;

/**
 * Creates or checks the data directory of a node. Throws FatalError DATA_NOT_WRITABLE, DISK_FULL,
 * or DATA_FOREIGN if the directory belongs to another cluster or node, in which case nothing is
 * changed.
 */
export function claimDataDirectory(directory: string, { clusterId, node }: DirectoryOwner): void {
  const identity = { formatVersion: directoryFormats.newest, clusterId, node };
  try {
    makeDirectory(directory);
  } catch (cause) {
    throw notWritable(directory, cause);
  }
  const found = readIdentity(directory);
  if (found !== null) {
    checkSame(directory, found, identity);
  }
  if (existsSync(dataPath(directory, 'restoring')))
    throw new FatalError(
      'DATA_FOREIGN',
      `a restore into ${directory} is not finished: run its command again`,
    );
  checkWritable(directory);
  checkSpace(directory);
  if (found === null) replaceFileSync(dataPath(directory, 'identity'), identityText(identity));
}

/**
 * Throws FatalError DATA_FOREIGN if the directory belongs to another cluster or node. Only reads.
 */
export function checkDataDirectory(directory: string, owner: DirectoryOwner): void {
  const found = readIdentity(directory);
  // The data of a retired directory can still be rescued.
  if (found !== null && found.formatVersion !== 'retired') checkSame(directory, found, owner);
}

/** Whether the directory already belongs to some node. */
export function isClaimed(directory: string): boolean {
  return existsSync(dataPath(directory, 'identity'));
}

export function readIdentity(
  directory: string,
  read: ReadFile = readBlocking,
): DataIdentity | null {
  const path = dataPath(directory, 'identity');
  let found: unknown;
  try {
    found = JSON.parse(read(path).bytes.toString());
  } catch (cause) {
    if (codeOf(cause) === 'ENOENT') return null;
    const message = `${path} cannot be read: ${messageOf(cause)}; restore it, or give another data directory`;
    throw new FatalError('DATA_FOREIGN', message, { cause });
  }
  if (isIdentity(found)) return found;
  throw new FatalError('DATA_FOREIGN', `${path} names no node; give another data directory`);
}

/** Accepts any format version. The version is checked later, so that the error can name it. */
function isIdentity(value: unknown): value is DataIdentity {
  return (
    typeof value === 'object' &&
    value !== null &&
    'formatVersion' in value &&
    'clusterId' in value &&
    'node' in value
  );
}

function checkSame(directory: string, found: DataIdentity, wanted: DirectoryOwner): void {
  if (found.formatVersion === 'retired') throw retiredError(directory);
  const { first, newest } = directoryFormats;
  if (!(found.formatVersion >= first && found.formatVersion <= newest)) {
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} has format ${found.formatVersion}, this version reads ${first} to ${newest}`,
    );
  }
  if (found.clusterId === wanted.clusterId && found.node === wanted.node) return;
  throw new FatalError(
    'DATA_FOREIGN',
    `${directory} belongs to node ${found.node} of cluster ${found.clusterId}, not to node ${wanted.node} of cluster ` +
      `${wanted.clusterId}; give this node its own data directory`,
  );
}

function checkWritable(directory: string): void {
  const probe = join(directory, '.write-probe');
  try {
    writeFileSync(probe, 'probe', { flush: true });
    rmSync(probe);
  } catch (cause) {
    if (codeOf(cause) === 'ENOSPC') throw diskFull(directory, 0, cause);
    throw notWritable(directory, cause);
  }
}

function checkSpace(directory: string): void {
  const free = freeBytesOf(directory);
  if (free < bytesToStart(directory)) throw diskFull(directory, free, undefined);
}

/** Whether a node may start, or start again, on this disk. */
export function hasSpaceToStart(directory: string): boolean {
  try {
    return freeBytesOf(directory) >= bytesToStart(directory);
  } catch {
    // The directory is missing or unreadable. The start itself reports that.
    return true;
  }
}

function bytesToStart(directory: string): number {
  return isClaimed(directory) ? restartBytesMin : freeBytesMin;
}

function freeBytesOf(directory: string): number {
  return spaceOf(statfsSync(directory)).freeBytes;
}

/**
 * Gives an older directory the newest format, which the versions that cannot read it refuse. Call
 * it when the log has opened, and before MySQL starts. This is durable when the promise resolves.
 */
export async function raiseFormat(directory: string): Promise<void> {
  const path = dataPath(directory, 'identity');
  await changeInTurn(path, async () => {
    const found = readIdentity(directory, await readAhead([path]));
    if (found === null || found.formatVersion === directoryFormats.newest) return;
    if (found.formatVersion === 'retired') throw retiredError(directory);
    await replaceFile(path, identityText({ ...found, formatVersion: directoryFormats.newest }));
  });
}

/** Disables the directory permanently. This is durable when the promise resolves. */
export async function retireDirectory(
  directory: string,
  { clusterId, node }: DirectoryOwner,
): Promise<void> {
  const path = dataPath(directory, 'identity');
  const text = identityText({ formatVersion: 'retired', clusterId, node });
  await changeInTurn(path, () => replaceFile(path, text));
}

export function retiredError(directory: string): FatalError {
  const message = `the cluster of ${directory} was recovered into a new cluster: this node must never run again, or there would be two; \`binraft rescue\` reads its data`;
  return new FatalError('DATA_FOREIGN', message);
}

function identityText(identity: DataIdentity): string {
  return `${JSON.stringify(identity, null, 2)}\n`;
}

function notWritable(directory: string, cause: unknown): FatalError {
  return new FatalError(
    'DATA_NOT_WRITABLE',
    `cannot write to the data directory ${directory}: ${messageOf(cause)}`,
    { cause },
  );
}

function diskFull(directory: string, freeBytes: number, cause: unknown): FatalError {
  const mebibytes = (bytes: number): number => Math.floor(bytes / 1024 / 1024);
  return new FatalError(
    'DISK_FULL',
    `${directory} has ${mebibytes(freeBytes)} MiB free, a start needs ${mebibytes(bytesToStart(directory))} MiB`,
    { cause },
  );
}
