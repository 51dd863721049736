import { chmod, mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import {
  makeSocketDirectory,
  removeSocketFiles,
  socketPathFor,
} from '../../../../mysql-bridge/server/process/socket-path.ts';
import { temporaryDirectory } from '../fixtures.ts';

test('the socket is in the server’s directory if its path is short enough', () => {
  expect(socketPathFor('/srv/db')).toBe('/srv/db/run/mysqld.sock');
});

test('a long directory gets its own short socket path, the same each time', () => {
  const long = `/srv/${'ä'.repeat(50)}`;
  const path = socketPathFor(long);

  expect(Buffer.byteLength(path)).toBeLessThanOrEqual(100);
  expect(path.startsWith(tmpdir())).toBe(true);
  expect(socketPathFor(long)).toBe(path);
  expect(socketPathFor(`${long}x`)).not.toBe(path);
});

test('a socket directory that others can write to is refused', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'run/mysqld.sock');
  await makeSocketDirectory(path);
  await makeSocketDirectory(path);
  await chmod(dirname(path), 0o777);

  await expect(makeSocketDirectory(path)).rejects.toMatchObject({ code: 'DATA_NOT_WRITABLE' });
});

test('a socket directory that Kubernetes has opened to its fsGroup is made private again', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'run/mysqld.sock');
  await makeSocketDirectory(path);
  await chmod(dirname(path), 0o2770);

  await makeSocketDirectory(path);

  expect((await stat(dirname(path))).mode & 0o777).toBe(0o700);
});

test('the socket and lock file of a killed server are removed, and nothing else', async () => {
  await using directory = await temporaryDirectory();
  await mkdir(join(directory.path, 'run'));
  for (const name of ['mysqld.sock', 'mysqld.sock.lock', 'other']) {
    await writeFile(join(directory.path, 'run', name), '');
  }

  await removeSocketFiles(join(directory.path, 'run/mysqld.sock'));
  await removeSocketFiles(join(directory.path, 'run/mysqld.sock'));

  expect(await readdir(join(directory.path, 'run'))).toEqual(['other']);
});
