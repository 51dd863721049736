import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { replaceFile } from '../../../base/durable-files.ts';
import { exists } from '../../../base/file-reader.ts';
import type { BlankPages } from '../../formats/innodb/page-check.ts';
import { PageDamagedError } from '../../server/copy/file-sum.ts';
import { type OnChunk, syncAndVerifyFiles } from '../../server/copy/snapshot-files.ts';
import {
  encodeManifest,
  manifestName,
  type SnapshotFile,
  type SnapshotManifest,
} from '../../server/copy/snapshot-manifest.ts';
import { rootPasswordName } from '../../server/disk/data-directory.ts';
import { removeTemporaryServer } from '../../server/process/temporary-server.ts';
import { findLostPage } from './blank-pages.ts';
import { clonePeer } from './clone-peer.ts';
import { cloneServer } from './clone-server.ts';
import { verifyRateFactor } from './core/snapshot-status.ts';
import type { CopyTask } from './snapshot-storage.ts';
import { Throttle } from './throttle.ts';
import { cloneWithAllTables } from './whole-clone.ts';

const recipientName = 'recipient';
export interface CopyOptions {
  /** The directory of this node's MySQL. */
  readonly serverDirectory: string;
  readonly mebibytesPerSecond: number;
  readonly clock: Clock;
}

/**
 * Copies a running server into the empty `directory`, verifies the copy and makes it durable. The
 * manifest is written last. Rejects with MYSQL_PAGE_DAMAGED if the copy has a damaged page,
 * or lacks a table.
 */
export async function writeCopy(
  directory: string,
  task: CopyTask,
  { serverDirectory, mebibytesPerSecond, clock }: CopyOptions,
): Promise<SnapshotManifest> {
  const { head, source, confirm } = task;
  const begunMs = clock.monotonicMs();
  const failed = new AbortController();
  const signal = AbortSignal.any([task.signal, failed.signal]);
  const destination = join(directory, 'data');
  const onProgress = (bytes: number): void => task.onProgress('copying', bytes);
  const clone = { destination, mebibytesPerSecond, onProgress, signal, clock };
  await (source.kind === 'own'
    ? cloneWithAllTables(source.connect, clone, () => cloneServer(source.connect, clone))
    : clonePeer(source, { ...clone, workDirectory: join(directory, recipientName) }));

  const throttle = new Throttle(clock, verifyRateFactor * mebibytesPerSecond, signal);
  let verifiedBytes = 0;
  const onChunk = (bytes: number): Promise<void> => {
    verifiedBytes += bytes;
    task.onProgress('verifying', verifiedBytes);
    return throttle.took(bytes);
  };
  const tasks = [confirm(), verifyClone(destination, onChunk)] as const;
  const [reachesAtMost, files] = await Promise.all(tasks).catch(async (thrown: unknown) => {
    failed.abort(thrown);
    await Promise.allSettled(tasks);
    throw thrown;
  });
  const rootPassword =
    source.kind === 'own' ? await readRootPassword(serverDirectory) : source.offer.rootPassword;
  const tookMs = Math.round(clock.monotonicMs() - begunMs);
  const manifest = { ...head, tookMs, reachesAtMost, rootPassword, files };
  await replaceFile(join(directory, manifestName), encodeManifest(manifest));
  return manifest;
}

/** Like `syncAndVerifyFiles`, but also rejects if a page that is in use has only zeros. */
export async function verifyClone(directory: string, onChunk: OnChunk): Promise<SnapshotFile[]> {
  const blanks: BlankPages[] = [];
  const files = await syncAndVerifyFiles(directory, onChunk, (blank) => blanks.push(blank));
  const lost = await findLostPage(blanks, { directory, files }, onChunk);
  if (lost !== null) throw new PageDamagedError(lost);
  return files;
}

/** Removes a copy, whole or not, and a server that may still write into it. */
export async function removeCopy(directory: string, clock: Clock): Promise<void> {
  const recipient = join(directory, recipientName);
  if (await exists(recipient)) await removeTemporaryServer(recipient, clock);
  // Without its manifest, the rest is never mistaken for a copy.
  await rm(join(directory, manifestName), { force: true });
  await rm(directory, { recursive: true, force: true });
}

export function readRootPassword(serverDirectory: string): Promise<string> {
  return readFile(join(serverDirectory, rootPasswordName), 'utf8');
}
