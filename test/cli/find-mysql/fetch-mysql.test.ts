import { existsSync, renameSync, statSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { silentLogger } from '../../../base/logger.ts';
import {
  type FetchOptions,
  type FetchProgress,
  fetchMySql,
} from '../../../cli/find-mysql/fetch-mysql.ts';
import type { HostSystem } from '../../../mysql-bridge/server/machine.ts';
import { fakeProgram, temporaryDirectory } from '../../mysql-bridge/server/fixtures.ts';

// Shell scripts stand in for apt-get and dpkg-deb. The real programs are exercised whenever the
// integration tests run on a machine without MySQL.

const ubuntu: HostSystem = {
  platform: 'linux',
  architecture: 'amd64',
  family: 'ubuntu',
  codename: 'noble',
};

interface FakeApt {
  readonly update?: string;
  readonly version?: string;
  /** Package names that the source has. */
  readonly serverPackage?: string;
}

/** A search path on which apt-get and dpkg-deb are fakes that log what they are asked. */
async function installFakes(directory: string, apt: FakeApt = {}): Promise<string> {
  const { update = 'true', version = '9.9.1', serverPackage = 'mysql-server-core' } = apt;
  const calls = join(directory, 'calls');
  const bin = join(directory, 'bin');
  const loader = `#!/bin/sh\\necho "mysqld  Ver ${version} for Linux on x86_64 ((Ubuntu))"`;
  await fakeProgram(join(bin, 'apt-get'), [
    `echo "$@" >> '${calls}'`,
    'cache=$(sed -n \'s/^Dir::Cache "\\(.*\\)";$/\\1/p\' "$APT_CONFIG")',
    `case "$1" in update) ${update}; exit;; esac`,
    `case " $* " in *" ${serverPackage} "*) ;; *) echo "E: Unable to locate package" >&2; exit 100;; esac`,
    'case "$*" in',
    '  *--print-uris*) echo "\'http://x/a_1_amd64.deb\' a_1_amd64.deb 5 SHA256:aa";;',
    '  *--download-only*) printf 12345 > "$cache/archives/a_1_amd64.deb";;',
    'esac',
  ]);
  await fakeProgram(join(bin, 'apt-config'), ['echo \'Acquire::http::Proxy "http://p:1";\'']);
  await fakeProgram(join(bin, 'dpkg-deb'), [
    'mkdir -p "$3/usr/sbin" "$3/usr/lib64" "$3/usr/bin"',
    ': > "$3/usr/sbin/mysqld"',
    `printf '${loader}\\n' > "$3/usr/lib64/ld-linux-x86-64.so.2"`,
    'chmod 755 "$3/usr/lib64/ld-linux-x86-64.so.2"',
  ]);
  vi.stubEnv('PATH', `${bin}${delimiter}${process.env['PATH']}`);
  return calls;
}

afterEach(() => {
  vi.unstubAllEnvs();
});

function optionsIn(directory: string, changes: Partial<FetchOptions> = {}): FetchOptions {
  return {
    machine: ubuntu,
    cacheDirectory: join(directory, 'cache'),
    clock: new SystemClock(),
    logger: silentLogger,
    ...changes,
  };
}

test('a fetch ends as one complete tree, verified by running it, with nothing left beside it', async () => {
  await using directory = await temporaryDirectory();
  await installFakes(directory.path);
  const phases: FetchProgress['phase'][] = [];

  const found = await fetchMySql(
    optionsIn(directory.path, { onProgress: ({ phase }) => phases.push(phase) }),
  );

  const location = join(directory.path, 'cache/mysql/ubuntu-amd64-9.9.1');
  expect(found).toMatchObject({ origin: 'fetched', version: '9.9.1' });
  expect(found.mysqldCommand.at(-1)).toBe(join(location, 'usr/sbin/mysqld'));
  expect(await readdir(join(directory.path, 'cache/mysql'))).toEqual(['ubuntu-amd64-9.9.1']);
  expect(JSON.parse(await readFile(join(location, 'binraft-tree.json'), 'utf8'))).toEqual({
    version: '9.9.1',
    architecture: 'amd64',
    packages: ['SHA256:aa a_1_amd64.deb'],
  });
  expect([...new Set(phases)]).toEqual(['index', 'download', 'unpack', 'verify']);
});

test('the package whose name carries its version is found where there is no other', async () => {
  await using directory = await temporaryDirectory();
  const calls = await installFakes(directory.path, { serverPackage: 'mysql-server-core-8.0' });

  await fetchMySql(optionsIn(directory.path));

  const downloads = (await readFile(calls, 'utf8')).split('\n').filter((line) => /only/.test(line));
  expect(downloads).toEqual([
    'install --download-only -y -q mysql-server-core-8.0 mysql-client-core-8.0',
  ]);
});

test('two concurrent fetches share one download', async () => {
  await using directory = await temporaryDirectory();
  const calls = await installFakes(directory.path, { update: 'sleep 0.3' });

  const [left, right] = await Promise.all([
    fetchMySql(optionsIn(directory.path)),
    fetchMySql(optionsIn(directory.path)),
  ]);

  expect(left).toEqual(right);
  expect((await readFile(calls, 'utf8')).match(/--download-only/g)).toHaveLength(1);
});

test('a fetch keeps the tree that a process in another container has finished meanwhile', async () => {
  await using directory = await temporaryDirectory();
  await installFakes(directory.path);
  const other = join(directory.path, 'other');
  await fetchMySql(optionsIn(other));
  const [name = ''] = await readdir(join(other, 'cache/mysql'));
  const rivalTree = join(other, 'cache/mysql', name);
  const place = join(directory.path, 'cache/mysql', name);
  const { ino } = statSync(rivalTree);

  const onProgress = (): void => {
    if (existsSync(rivalTree)) renameSync(rivalTree, place);
  };
  await fetchMySql(optionsIn(directory.path, { onProgress }));

  expect(statSync(place).ino).toBe(ino);
});

test.each([
  ['the index cannot be had', { update: 'echo "E: no route to host" >&2; exit 100' }, /no route/],
  ['the source has no MySQL', { serverPackage: 'other' }, /Unable to locate/],
  ['what it has is too old', { version: '8.0.20' }, /8\.0\.26 or newer/],
  ['what it has is MariaDB', { version: '10.6.1-MariaDB' }, /MariaDB/],
] as const)('a fetch fails, and leaves nothing, when %s', async (_when, apt, message) => {
  await using directory = await temporaryDirectory();
  await installFakes(directory.path, apt);

  await expect(fetchMySql(optionsIn(directory.path))).rejects.toMatchObject({
    code: 'MYSQL_FETCH_FAILED',
    message: expect.stringMatching(message),
  });
  expect(await readdir(join(directory.path, 'cache/mysql'))).toEqual([]);
});

test('a fetch that is aborted leaves nothing', async () => {
  await using directory = await temporaryDirectory();
  await installFakes(directory.path, { update: 'sleep 30' });
  const abort = new AbortController();
  const options = optionsIn(directory.path, {
    signal: abort.signal,
    onProgress: () => abort.abort(),
  });

  await expect(fetchMySql(options)).rejects.toThrow();
  expect(await readdir(join(directory.path, 'cache/mysql'))).toEqual([]);
});
