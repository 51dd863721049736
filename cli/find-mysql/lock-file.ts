import { randomUUID } from 'node:crypto';
import { link, readFile, rm, stat, writeFile } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';

const pollMs = 250;
/** An older lock counts as abandoned, because another process may have reused its holder's id. */
const lockAgeMsMax = 30 * 60 * 1000;

/**
 * Runs `work` under a lock file. The lock only avoids duplicate downloads. Correctness depends on
 * the atomic rename of the result, so a lock whose holder has died is simply taken over.
 */
export async function withLockFile<Result>(
  options: { readonly path: string; readonly clock: Clock; readonly signal?: AbortSignal },
  work: () => Promise<Result>,
): Promise<Result> {
  const abort = options.signal === undefined ? {} : { signal: options.signal };
  while (!(await tryLock(options.path))) {
    if (await isAbandoned(options.path, options.clock)) await rm(options.path, { force: true });
    else await options.clock.delay(pollMs, abort);
  }
  try {
    return await work();
  } finally {
    await rm(options.path, { force: true });
  }
}

/** A hard link is created atomically with its content, so a lock always names its holder. */
async function tryLock(path: string): Promise<boolean> {
  const draft = `${path}.${randomUUID()}`;
  await writeFile(draft, `${process.pid}\n`);
  try {
    await link(draft, path);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  } finally {
    await rm(draft, { force: true });
  }
}

async function isAbandoned(path: string, clock: Clock): Promise<boolean> {
  const [text, status] = await Promise.all([
    readFile(path, 'utf8').catch(() => null),
    stat(path).catch(() => null),
  ]);
  // The lock was released in the meantime, so it is free, and the next attempt takes it.
  if (text === null || status === null) return false;
  if (clock.wallMs() - status.mtimeMs > lockAgeMsMax) return true;
  const pid = Number(text);
  if (!Number.isSafeInteger(pid) || pid <= 0) return true;
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return codeOf(error) === 'ESRCH';
  }
}
