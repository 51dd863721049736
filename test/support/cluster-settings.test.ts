import { join } from 'node:path';
import { expect, test } from 'vitest';
import { usableMemoryBytes } from '../../base/memory-limit.ts';
import { writeScratchFiles } from '../../cli/scratch/scratch-files.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { differencesFromInit, type Settings, testSettings } from './cluster-settings.ts';
import { LoneNodes } from './lone-nodes.ts';
import { temporaryDirectory } from './temporary-directory.ts';

async function differencesWith(settings: Settings) {
  using scratch = temporaryDirectory();
  await writeScratchFiles({
    settings,
    directory: scratch.path,
    nodeCount: 1,
    basePort: 7000,
    mysqld: '',
    tickMs: null,
    hosts: () => ({ host: '127.0.0.1', peerHost: '127.0.0.1' }),
  });
  return differencesFromInit(readNodeConfig(join(scratch.path, 'n1', 'node.yaml')));
}

test('`up` and `fault-test` have the settings of `init`, if the machine has the memory', async () => {
  const allowed = usableMemoryBytes() < 3 * 1024 ** 3 ? ['mysql.statistics'] : [];

  expect(allowed).toEqual(expect.arrayContaining([...(await differencesWith({}))]));
});

test('test clusters have the settings of `init` on any machine', async () => {
  await using nodes = new LoneNodes(7000);
  const lone = readNodeConfig(join(nodes.directoryOf('n1'), 'node.yaml'));

  expect(differencesFromInit(lone)).toEqual([]);
  expect(await differencesWith(testSettings())).toEqual([]);
});

test('a setting that differs from that of `init` is named', async () => {
  expect(await differencesWith({ mysql: { statistics: false } })).toEqual(['mysql.statistics']);
});
