import { execFile } from 'node:child_process';
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import ZongJi from '@vlasky/zongji';
import { expect, test } from 'vitest';
import { assert } from '../../base/assert.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import {
  checksums,
  replicationAccount,
  scalar,
  startPrimary,
  startSource,
  type TestSource,
  until,
} from './source-support.ts';

const run = promisify(execFile);
const outputBytesMax = 64 * 1024 * 1024;

async function runClient(
  command: readonly string[] | null,
  source: TestSource,
  options: readonly string[],
  signal?: AbortSignal,
): Promise<string> {
  assert(command !== null, 'the installation has this client');
  const [program = '', ...words] = command;
  const { user, password } = replicationAccount;
  const connect = [`--host=127.0.0.1`, `--port=${source.port}`, `--user=${user}`];
  const all = [...words, '--no-defaults', ...connect, `--password=${password}`, ...options];
  const { stdout } = await run(program, all, { maxBuffer: outputBytesMax, signal });
  return stdout;
}

async function primaryWithRows(): Promise<TestMySql> {
  const primary = await startPrimary(1);
  const writer = await primary.connect();
  await writer.query('CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY, v LONGBLOB)');
  for (let id = 0; id < 20; id += 1)
    await writer.query(`INSERT INTO app.t VALUES (${id}, 'small')`);
  await writer.query(`INSERT INTO app.t VALUES (100, REPEAT('b', ${20 * 1024 * 1024}))`);
  await writer.query('ALTER TABLE app.t ADD COLUMN w INT');
  return primary;
}

function gtidsIn(text: string): string[] {
  return [...text.matchAll(/GTID_NEXT= '([^']+)'/g)]
    .map(([, gtid = '']) => gtid)
    .filter((gtid) => gtid !== 'AUTOMATIC');
}

test('mysqlbinlog reads every transaction and ends at the end of the log', async () => {
  await using primary = await primaryWithRows();
  await using source = await startSource(primary);
  await source.append(primary);
  const uuid = await scalar(await primary.connect(), 'SELECT @@server_uuid');
  const everything = Array.from({ length: 24 }, (_, at) => `${uuid}:${at + 1}`);
  const mysqlbinlog = primary.installation.mysqlbinlogCommand;
  const remote = ['--read-from-remote-source=BINLOG-DUMP-GTIDS'];

  const all = await runClient(mysqlbinlog, source, [...remote, '--verify-binlog-checksum', 'any']);
  const toLast = await runClient(mysqlbinlog, source, [...remote, '--to-last-log', 'any']);
  const withoutGtids = await runClient(mysqlbinlog, source, ['--read-from-remote-server', 'any']);
  const some = await runClient(mysqlbinlog, source, [
    ...remote,
    `--exclude-gtids=${uuid}:1-20:22`,
    '--base64-output=decode-rows',
    'any',
  ]);

  for (const text of [all, toLast, withoutGtids]) expect(gtidsIn(text)).toEqual(everything);
  expect(gtidsIn(some)).toEqual([21, 23, 24].map((number) => `${uuid}:${number}`));
});

test.each(['BINLOG-DUMP-NON-GTIDS', 'BINLOG-DUMP-GTIDS'])(
  'the files that mysqlbinlog archives with %s can be replayed in one session',
  async (protocol) => {
    await using primary = await startPrimary(1);
    await using empty = await startPrimary(2);
    await using source = await startSource(primary);
    using archive = temporaryDirectory();
    const writer = await primary.connect();
    await writer.query('CREATE DATABASE app; CREATE TABLE app.t (v VARCHAR(20) PRIMARY KEY)');
    for (const value of ['first', 'second', 'the last row'])
      await writer.query(`INSERT INTO app.t VALUES ('${value}'); FLUSH BINARY LOGS`);
    await writer.query("CREATE TABLE app.u (id INT PRIMARY KEY) COMMENT 'the end'");
    await source.append(primary);
    const { mysqlbinlogCommand, mysqlCommand } = primary.installation;
    const files = async () =>
      (await readdir(archive.path)).toSorted().map((name) => join(archive.path, name));

    const stop = new AbortController();
    const options = [`--read-from-remote-source=${protocol}`, '--raw', '--stop-never'];
    const archiving = runClient(
      mysqlbinlogCommand,
      source,
      [...options, `--result-file=${archive.path}/`, 'binraft.000000000001'],
      stop.signal,
    );
    await until(async () => {
      const last = (await files()).at(-1);
      return last !== undefined && (await readFile(last)).includes('the end');
    });
    stop.abort();
    await expect(archiving).rejects.toThrow('aborted');
    const [reader = '', ...readerWords] = mysqlbinlogCommand ?? [];
    const { stdout } = await run(reader, [...readerWords, '--no-defaults', ...(await files())]);
    const [client = '', ...clientWords] = mysqlCommand ?? [];
    const { user, password } = empty.account;
    const login = [`--socket=${empty.server.socketPath}`, `-u${user}`, `-p${password}`];
    const replay = run(client, [...clientWords, '--no-defaults', ...login]);
    replay.child.stdin?.end(stdout);
    await replay;

    expect(await files()).toHaveLength(4);
    expect(await checksums(empty, 'app')).toEqual(await checksums(primary, 'app'));
    const gtids = 'SELECT @@gtid_executed';
    expect(await scalar(await empty.connect(), gtids)).toBe(await scalar(writer, gtids));
  },
);

/** Each event that mysqlbinlog has printed, with its offset and the end that its header states. */
function printedEvents(text: string): { at: number; end: number; kind: string }[] {
  const pattern = /^# at (\d+)\n#\d.* end_log_pos (\d+) CRC32 \w+ \t(\w+)/gm;
  return [...text.matchAll(pattern)]
    .map(([, at, end, kind = '']) => ({ at: Number(at), end: Number(end), kind }))
    .filter(({ kind }) => kind !== 'Start' && kind !== 'Rotate');
}

/** A log of two primaries, with a rewritten statement and an event that spans log entries. */
async function appendMixedLog(source: TestSource, first: TestMySql): Promise<void> {
  await using second = await startPrimary(2);
  for (const primary of [first, second]) {
    const writer = await primary.connect();
    await writer.query(`CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY, v LONGBLOB);
      CREATE USER u; GRANT SELECT ON app.* TO u; REVOKE SELECT ON app.* FROM u;
      INSERT INTO app.t VALUES (1, 'small'); INSERT INTO app.t VALUES (2, REPEAT('b', 3000000));
      FLUSH BINARY LOGS; INSERT INTO app.t VALUES (3, 'small')`);
    if (primary === second) await writer.query("ALTER TABLE app.t COMMENT 'the end'");
    await source.append(primary);
  }
}

const quiet = ['--verify-binlog-checksum', '--base64-output=decode-rows'];

test('the positions that mysqlbinlog prints select exactly what they name', async () => {
  await using primary = await startPrimary(1);
  await using source = await startSource(primary);
  await appendMixedLog(source, primary);
  const { mysqlbinlogCommand } = primary.installation;

  for (const how of [
    ['--read-from-remote-server', 'binlog.000001'],
    ['--read-from-remote-server', '--to-last-log', 'binraft.000000000004'],
    ['--read-from-remote-server', '--connection-server-id=7', 'binraft.000000000001'],
    ['--read-from-remote-source=BINLOG-DUMP-GTIDS', 'binraft.000000000001'],
  ]) {
    const read = (...options: string[]) =>
      runClient(mysqlbinlogCommand, source, [...quiet, ...options, ...how]);
    const text = await read();
    const all = printedEvents(text);

    expect(text).toContain('the end');
    expect(all.slice(1).map(({ at }) => at)).toEqual(all.slice(0, -1).map(({ end }) => end));
    const commits = all.filter(({ kind }) => kind === 'Xid');
    for (const [first, last] of [commits.slice(0, 2), commits.slice(2, 5).toSpliced(1, 1)]) {
      const [start = 0, stop = 0] = [first?.end, last?.end];
      const part = await read(`--start-position=${start}`, `--stop-position=${stop}`);
      expect(printedEvents(part)).toEqual(all.filter(({ at }) => at >= start && at < stop));
      await expect(read(`--start-position=${start + 1}`)).rejects.toThrow('no event at position');
    }
  }
});

test.each([
  { how: ['--read-from-remote-server'], fileCount: 1 },
  { how: ['--read-from-remote-server', '--stop-never'], fileCount: 4 },
  { how: ['--read-from-remote-source=BINLOG-DUMP-GTIDS', '--stop-never'], fileCount: 4 },
])(
  'in the files that mysqlbinlog saves with $how, positions are offsets',
  async ({ how, fileCount }) => {
    await using primary = await startPrimary(1);
    await using source = await startSource(primary);
    using archive = temporaryDirectory();
    await appendMixedLog(source, primary);
    const { mysqlbinlogCommand } = primary.installation;
    const [reader = '', ...words] = mysqlbinlogCommand ?? [];
    const print = async (file: string, ...range: string[]) =>
      printedEvents(
        (await run(reader, [...words, '--no-defaults', ...quiet, ...range, file])).stdout,
      );
    const files = async () =>
      (await readdir(archive.path)).toSorted().map((name) => join(archive.path, name));

    const stop = new AbortController();
    const options = [...how, '--raw', `--result-file=${archive.path}/`, 'binraft.000000000001'];
    const saving = Promise.allSettled([
      runClient(mysqlbinlogCommand, source, options, stop.signal),
    ]);
    await until(async () => {
      const last = (await files()).at(-1);
      return last !== undefined && (await readFile(last)).includes('the end');
    });
    stop.abort();
    await saving;

    expect(await files()).toHaveLength(fileCount);
    for (const file of await files()) {
      const all = await print(file);
      const { size } = await stat(file);
      expect(all.map((event) => event.end)).toEqual([...all.slice(1).map(({ at }) => at), size]);
      const end = all.find(({ kind }) => kind === 'Xid')?.end ?? 0;
      expect(await print(file, `--stop-position=${end}`)).toEqual(all.filter(({ at }) => at < end));
      const after = all.filter(({ at }) => at >= end);
      expect(await print(file, `--start-position=${end}`)).toEqual(after);
      // The node reads a position of a saved file in the same way.
      const remote = [
        '--read-from-remote-server',
        `--start-position=${end}`,
        `--stop-position=${size}`,
      ];
      const again = await runClient(mysqlbinlogCommand, source, [
        ...quiet,
        ...remote,
        basename(file),
      ]);
      expect(printedEvents(again)).toEqual(after);
    }
  },
);

test('mysqlbinlog cannot start at a position of a dump from which the node leaves out GTIDs', async () => {
  await using primary = await startPrimary(1);
  await using source = await startSource(primary);

  const reading = runClient(primary.installation.mysqlbinlogCommand, source, [
    '--read-from-remote-source=BINLOG-DUMP-GTIDS',
    '--exclude-gtids=aaaaaaaa-0000-0000-0000-000000000001:1',
    '--start-position=157',
    'binlog.000001',
  ]);

  await expect(reading).rejects.toThrow('--read-from-remote-server');
});

test('zongji resumes after each commit by its file and position, and misses or repeats none', async () => {
  await using primary = await startPrimary(1);
  await using source = await startSource(primary);
  await appendMixedLog(source, primary);
  const commitsFrom = async (start: { filename: string; position: number }, count: number) => {
    const client = new ZongJi({ host: '127.0.0.1', port: source.port, ...replicationAccount });
    const commits: (typeof start)[] = [];
    let { filename } = start;
    client.on('error', () => undefined);
    client.on('binlog', (event) => {
      if ('binlogName' in event) filename = event.binlogName;
      else commits.push({ filename, position: event.nextPosition });
    });
    client.start({ ...start, serverId: 77, includeEvents: ['rotate', 'xid'] });
    await until(() => commits.length >= count).finally(() => client.stop());
    return commits;
  };

  const all = await commitsFrom({ filename: 'binraft.000000000001', position: 4 }, 6);

  for (const [at, commit] of all.slice(0, -1).entries()) {
    const rest = await commitsFrom(commit, 5 - at);
    expect(rest.map(({ position }) => position)).toEqual(
      all.slice(at + 1).map(({ position }) => position),
    );
  }
});

test('the mysql client can inspect the binlog port, and gets a clear error for other queries', async () => {
  await using primary = await startPrimary(1);
  await using source = await startSource(primary);
  const { mysqlCommand } = primary.installation;

  const facts = await runClient(mysqlCommand, source, [
    '-N',
    '-e',
    'SELECT @@version_comment; SELECT @@server_id, @@gtid_mode',
  ]);
  const query = runClient(mysqlCommand, source, ['-e', 'SELECT * FROM app.t']);

  expect(facts).toBe('binraft binlog port\n9000\tON\n');
  await expect(query).rejects.toThrow('read-write or the read-only port');
});

test('a wrong password and an unknown user are denied alike (HAZARDS S5)', async () => {
  await using primary = await startPrimary(1);
  await using source = await startSource(primary);
  const connect = (user: string): Promise<unknown> =>
    createConnection({ host: '127.0.0.1', port: source.port, user, password: 'wrong' });

  for (const user of [replicationAccount.user, 'nobody']) {
    await expect(connect(user)).rejects.toMatchObject({ errno: 1045, sqlState: '28000' });
  }
});
