import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { findTools } from '../../bench/tools.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** A machine on which nothing can be fetched. */
function optionsIn(directory: string): Parameters<typeof findTools>[1] {
  return {
    machine: { platform: 'linux', architecture: 'amd64', family: null, codename: '' },
    cacheDirectory: join(directory, 'cache'),
    searchPath: directory,
    clock: new SystemClock(),
    logger: silentLogger,
  };
}

test('a program on the search path is used, and its version is recorded', async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'mysqlrouter');
  writeFileSync(path, '#!/bin/sh\necho "MySQL Router 1.2.3"\necho more\n');
  chmodSync(path, 0o755);

  const tools = await findTools(['mysqlrouter'], optionsIn(directory.path));

  expect(tools.find('mysqlrouter')).toEqual({
    command: [path],
    version: 'MySQL Router 1.2.3',
    tree: null,
  });
});

test('all missing programs are named in one line, with the command that installs them', async () => {
  using directory = temporaryDirectory();
  const broken = join(directory.path, 'mysqlrouter');
  writeFileSync(broken, '#!/bin/sh\nexit 1\n');
  chmodSync(broken, 0o755);
  const options = { ...optionsIn(directory.path), searchPath: directory.path };

  await expect(findTools(['mysqlrouter'], options)).rejects.toMatchObject({
    code: 'BENCH_TOOL_MISSING',
    message: 'not installed: mysql-router; run: apt-get install mysql-router',
  });
});

test('a program that was not requested at the start is not searched for later', async () => {
  using directory = temporaryDirectory();
  const tools = await findTools([], optionsIn(directory.path));

  expect(() => tools.find('sysbench')).toThrow(
    expect.objectContaining({ code: 'BENCH_TOOL_MISSING' }),
  );
});
