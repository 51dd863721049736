import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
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

test('mysqlbinlog with a file position gets an error that names the alternative', async () => {
  await using primary = await startPrimary(1);
  await using source = await startSource(primary);
  const mysqlbinlog = primary.installation.mysqlbinlogCommand;

  const reading = runClient(mysqlbinlog, source, [
    '--read-from-remote-server',
    '--start-position=157',
    'binlog.000001',
  ]);

  await expect(reading).rejects.toThrow('BINLOG-DUMP-GTIDS');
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
