import { copyFile, open, rename, rm, stat, truncate } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.ts';
import { cutText } from '../../../base/cut-text.ts';
import type { Logger } from '../../../base/logger.ts';
import { schedule } from '../../../base/scheduler.ts';
import { messageWithoutValues } from '../../formats/sql/without-values.ts';

const earlierLogsMax = 5;
const tailBytesMax = 64 * 1024;
const linesMax = 20;
const lineCharactersMax = 500;
/** The error log of a running server is rotated at this size. */
const logBytesMax = 16 * 1024 * 1024;

/** Matches the lines that can explain an exit of mysqld, as opposed to notes and warnings. */
const explaining =
  /\[ERROR\]|got signal|Assertion failure|InnoDB: Failing|cannot open shared|terminate called|^mysqld: /;

/** Rotates the previous run's error log, and deletes the oldest one. */
export async function rotateErrorLog(path: string): Promise<void> {
  await rm(`${path}.${earlierLogsMax}`, { force: true });
  for (let age = earlierLogsMax - 1; age >= 0; age -= 1) {
    const from = age === 0 ? path : `${path}.${age}`;
    // The first starts of a node have fewer logs than are kept.
    await rename(from, `${path}.${age + 1}`).catch(() => undefined);
  }
}

/**
 * Limits the error log of a running server. The file is copied and truncated in place, because
 * mysqld keeps it open. That needs no help from the server, but loses any lines written in between.
 */
export async function trimErrorLog(path: string): Promise<void> {
  const status = await stat(path).catch(() => null);
  if (status === null || status.size <= logBytesMax) return;
  await copyFile(path, `${path}.1`);
  await truncate(path, 0);
}

/** Returns the last lines that can explain an exit, newest last. */
export async function lastErrorsOf(path: string): Promise<readonly string[]> {
  const { bytes } = await tailOf(path, 0);
  const lines = bytes
    .toString()
    .split('\n')
    .filter((line) => explaining.test(line));
  return lines.slice(-linesMax).map((line) => cutText(lineWithoutValues(line), lineCharactersMax));
}

/** The end of the log as it is, including any of users' data. */
export async function logTailOf(path: string): Promise<string> {
  return (await tailOf(path, 0)).bytes.toString();
}

/** Each call of the result returns the lines since the last one, or the newest of a flood. */
export function followErrorLog(path: string): () => Promise<string> {
  let offset = 0;
  return async () => {
    const { bytes, start } = await tailOf(path, offset);
    const length = bytes.lastIndexOf('\n') + 1;
    offset = start + length;
    return bytes.toString('utf8', 0, length);
  };
}

/**
 * The connection whose thread crashed, if the crash report names one. The last such line counts,
 * because the statement's own text comes before it.
 */
export async function crashedConnectionOf(path: string): Promise<number | null> {
  const { bytes } = await tailOf(path, 0);
  const lines = [...bytes.toString().matchAll(/^Connection ID \(thread ID\): (\d+)$/gm)];
  // Background threads have the id 0.
  return Number(lines.at(-1)?.[1]) || null;
}

/**
 * Copies each new line after `offset` to the node's log, until the returned function is called,
 * which copies the rest. A pipe would block mysqld whenever the node is slow, so the file is
 * polled. Of a flood only the newest lines are copied, and the gap is reported.
 */
export function copyErrorLog(
  { path, offset }: { readonly path: string; readonly offset: number },
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): () => Promise<void> {
  let copiedTo = offset;
  const copyNewLines = async (): Promise<void> => {
    const { bytes, start } = await tailOf(path, copiedTo);
    if (start > copiedTo)
      logger.warn('mysqld-warning', { line: `${start - copiedTo} bytes are only in ${path}` });
    const length = bytes.lastIndexOf('\n') + 1;
    copiedTo = start + length;
    for (const line of bytes.toString('utf8', 0, length).split('\n')) logLine(line, logger);
  };
  let copying = Promise.resolve();
  const copy = (): Promise<void> => {
    copying = copying.then(copyNewLines).catch(() => undefined);
    return copying;
  };
  const task = schedule({ clock }, 'errorLogCopy', { run: copy });
  return () => {
    void task.stop();
    return copy();
  };
}

/** MySQL 8.4 logs a closed connection as an error at each graceful shutdown. */
const warning = /\[Warning\]|\[MY-013129\].*MY-001158/;

function logLine(whole: string, logger: Logger): void {
  const line = lineWithoutValues(whole);
  if (warning.test(whole)) logger.warn('mysqld-warning', { line });
  else if (explaining.test(whole)) logger.error('mysqld-error', { line });
  else if (isServersOwnLine(whole)) logger.info('mysqld-log', { line });
}

/**
 * Whether a line begins with a time, or is a frame of a stack trace. Other lines continue a value,
 * or are a statement or a page that a crash or a deadlock has printed.
 */
export function isServersOwnLine(line: string): boolean {
  return /^\d{4}-\d\d-\d\dT\S+ |^ ?#\d+ 0x[0-9a-f]+ /.test(line);
}

/** The lines that can quote users' data. Others quote paths and options, which operators need. */
const aboutData =
  /\[Repl\]|Event Scheduler|\[MY-013129\]|\b(?:query|statement|record|tuple|hex|duplicate)\b/i;

function lineWithoutValues(line: string): string {
  return aboutData.test(line) ? messageWithoutValues(line) : line;
}

/** The end of the file after `offset`, or after its beginning if it was emptied since. */
async function tailOf(
  path: string,
  offset: number,
): Promise<{ readonly bytes: Buffer; readonly start: number }> {
  await using file = await open(path, 'r').catch(() => null);
  if (file === null) return { bytes: Buffer.alloc(0), start: offset };
  const { size } = await file.stat();
  const start = Math.max(size < offset ? 0 : offset, size - tailBytesMax);
  const { buffer, bytesRead } = await file.read({
    buffer: Buffer.alloc(size - start),
    position: start,
  });
  return { bytes: buffer.subarray(0, bytesRead), start };
}
