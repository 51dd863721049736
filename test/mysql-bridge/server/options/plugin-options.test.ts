import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pluginOptions } from '../../../../mysql-bridge/server/options/plugin-options.ts';
import { fakeProgram, temporaryDirectory } from '../fixtures.ts';

// These programs print only the lines of `mysqld --verbose --help` that matter here.

const help = 'echo "plugin-dir      /built/in/"';

test('a server that loads the semisync plugin needs no options', async () => {
  await using directory = await temporaryDirectory();
  const lines = [help, 'echo "rpl-semi-sync-source-enabled  FALSE"'];

  expect(await pluginOptions(await fakeProgram(join(directory.path, 'bin/mysqld'), lines))).toEqual(
    [],
  );
});

test('a server with a wrong plugin directory gets the one beside it, or is refused with the cause', async () => {
  await using directory = await temporaryDirectory();
  const mysqld = await fakeProgram(join(directory.path, 'bin/mysqld'), [help]);
  const plugins = join(directory.path, 'lib/plugin');

  await expect(pluginOptions(mysqld)).rejects.toThrow('semisync_source.so from /built/in/');
  mkdirSync(plugins, { recursive: true });
  writeFileSync(join(plugins, 'semisync_source.so'), '');
  expect(await pluginOptions(mysqld)).toEqual([`--plugin-dir=${plugins}`]);
});
