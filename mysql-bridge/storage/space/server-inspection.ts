import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { scaledDeadline } from '../../../base/deadline.ts';
import { eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { ServerThread, TemporaryFile } from './core/file-owners.ts';

// Reads which temporary files a server has open, and what its threads do. Most of those files have
// no name in any directory, so they are found through /proc. That is read synchronously: it waits
// for no disk, and on a busy node a sort writes megabytes during each trip to the thread pool.

const deadline = { timeoutMs: scaledDeadline(2000) };
const fileBytesMin = 512 * 1024;
const headBytes = 1024;
/** So many reads of /proc hold the event loop for a few milliseconds. */
const readsAtOnce = 256;
/** An unlinked file, the new table of an ALTER TABLE, or the temporary tables of a session. */
const temporaryName = /^(?:[^.]+ \(deleted\)|#sql.*\.ibd|temp_\d+\.ibt)$/;

const tablespacesSql = `SELECT ID AS id, PATH AS path
  FROM information_schema.INNODB_SESSION_TEMP_TABLESPACES WHERE STATE = 'ACTIVE'`;
const threadsSql = `SELECT PROCESSLIST_ID AS id, THREAD_OS_ID AS task, PROCESSLIST_TIME AS seconds,
    PROCESSLIST_COMMAND AS command, PROCESSLIST_STATE AS state, PROCESSLIST_USER AS user,
    NAME NOT LIKE 'thread/sql/replica%' AND PROCESSLIST_COMMAND <> 'Daemon' AS is_client
  FROM performance_schema.threads WHERE PROCESSLIST_ID IS NOT NULL`;

export interface ServerInspection {
  readonly files: readonly TemporaryFile[];
  readonly threads: readonly ServerThread[];
}

export interface InspectedServer {
  readonly pid: number;
  readonly connection: SqlConnection;
  readonly ownUser: string;
}

interface OpenTemporaryFile extends TemporaryFile {
  readonly name: string;
}

/** Small files are left out. */
async function readOpenFiles(pid: number): Promise<readonly OpenTemporaryFile[]> {
  const directory = `/proc/${pid}/fd`;
  // A file may be closed at any moment.
  const found = await inBatches(readdirSync(directory), (descriptor) =>
    readOpenFile(`${directory}/${descriptor}`).catch(() => null),
  );
  return [...new Map(found.flatMap((file) => (file ? [[file.key, file]] : []))).values()];
}

/** It queries the server even without files, so that the connection is open when time is short. */
export async function inspectServer(server: InspectedServer): Promise<ServerInspection> {
  const { connection, pid } = server;
  const [files, rows] = await Promise.all([
    readOpenFiles(pid),
    connection.query(threadsSql, deadline),
  ]);
  const threads = await inBatches(rows, (row): ServerThread => {
    const activity = activityOf(row);
    const user = textOf(row, 'user');
    return {
      connectionId: Number(textOf(row, 'id')),
      user: textOf(row, 'is_client') === '1' && user !== server.ownUser ? user : null,
      activity,
      seconds: Number(textOf(row, 'seconds')),
      writtenBytes: activity === 'idle' ? null : writtenBytesOf(pid, textOf(row, 'task')),
    };
  });
  return { files: await withTableOwners(files, connection), threads };
}

async function readOpenFile(link: string): Promise<OpenTemporaryFile | null> {
  const name = basename(readlinkSync(link));
  if (!temporaryName.test(name)) return null;
  const isUnlinked = !name.includes('.');
  const [{ birthtimeMs, dev, ino, size }, head] = await Promise.all([
    stat(link),
    isUnlinked ? readHead(link) : null,
  ]);
  // A commit may empty a binlog cache between the two reads. It would then pass for a sort file.
  const wasEmptied = head !== null && head.length < headBytes;
  if (size < fileBytesMin || wasEmptied) return null;
  const connectionId = head === null ? null : binlogCacheOwner(head);
  const file = {
    name,
    key: `${dev}:${ino}:${birthtimeMs}:${connectionId}`,
    device: dev,
    bytes: size,
  };
  if (name.endsWith('.ibt')) return { ...file, kind: 'temporary-tables', connectionId: null };
  return { ...file, kind: connectionId === null ? 'work' : 'binlog-cache', connectionId };
}

async function readHead(link: string): Promise<Buffer> {
  await using file = await open(link, 'r');
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(headBytes), position: 0 });
  return buffer.subarray(0, bytesRead);
}

/** A binlog cache starts with the query event BEGIN, which names its connection. */
function binlogCacheOwner(head: Buffer): number | null {
  const [type, eventSize] = [head.readUInt8(4), head.readUInt32LE(9)];
  const isBegin = type === EventType.query && head.subarray(0, eventSize).includes('\0BEGIN');
  return isBegin ? head.readUInt32LE(eventHeaderBytes) : null;
}

async function withTableOwners(
  files: readonly OpenTemporaryFile[],
  connection: SqlConnection,
): Promise<readonly TemporaryFile[]> {
  if (files.every(({ kind }) => kind !== 'temporary-tables')) return files;
  const rows = await connection.query(tablespacesSql, deadline);
  const owners = new Map(
    rows.map((row) => [basename(textOf(row, 'path')), Number(textOf(row, 'id'))]),
  );
  return files.map((file) => {
    const connectionId = owners.get(file.name);
    // The next session gets the same file.
    return connectionId ? { ...file, connectionId, key: `${file.key}:${connectionId}` } : file;
  });
}

function activityOf(row: SqlRow): ServerThread['activity'] {
  const state = textOf(row, 'state');
  if (/handler commit|semi-sync|committing alter|rename result/i.test(state)) return 'commit';
  if (/^(?:altering table|copy to tmp table)/.test(state)) return 'alter';
  // A scheduled event runs under the command Sleep too, but has a state.
  return textOf(row, 'command') === 'Sleep' && state === '' ? 'idle' : 'statement';
}

/** `wchar` counts what a thread writes to files, and not what it sends to its client. */
function writtenBytesOf(pid: number, task: string): number | null {
  try {
    const text = readFileSync(`/proc/${pid}/task/${task}/io`, 'utf8');
    const [, bytes] = /^wchar: (\d+)$/m.exec(text) ?? [];
    return bytes === undefined ? null : Number(bytes);
  } catch {
    // The thread has ended, or the kernel does not count.
    return null;
  }
}

async function inBatches<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Result | Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += readsAtOnce) {
    if (at > 0) await nextTurn();
    results.push(...(await Promise.all(items.slice(at, at + readsAtOnce).map(read))));
  }
  return results;
}
