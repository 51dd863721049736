import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { findConfigFile, ownAdminAddress } from '../../../node/config/own-node.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const before = process.cwd();
let directory: ReturnType<typeof temporaryDirectory>;

beforeEach(() => {
  directory = temporaryDirectory();
  process.chdir(directory.path);
});

afterEach(() => {
  process.chdir(before);
  directory[Symbol.dispose]();
});

function write(listenHost: string): void {
  const ports = { raftPort: 1, adminPort: 8105, forwardReadWritePort: 3, forwardReadOnlyPort: 4 };
  const config = {
    clusterId: 'shop-2026',
    members: [{ id: 'n1', host: '10.0.0.1', ...ports }],
    node: 'n1',
    dataDirectory: 'data',
    listen: { host: listenHost, readWritePort: 5, readOnlyPort: 6, binlogPort: 7 },
    mysql: { port: 8, adminPort: 9 },
    accounts: { clusterSecretFile: 'cluster.secret' },
  };
  writeFileSync(join(directory.path, 'node.yaml'), stringify(config));
}

test('the node.yaml in the current directory gives the admin address of this host', () => {
  write('10.0.0.1');
  expect(findConfigFile()).toBe(join(directory.path, 'node.yaml'));
  expect(ownAdminAddress()).toEqual({ host: '10.0.0.1', port: 8105 });
  write('0.0.0.0');
  expect(ownAdminAddress()).toEqual({ host: '127.0.0.1', port: 8105 });
});

test('an invalid node.yaml leaves the default port in use', () => {
  writeFileSync(join(directory.path, 'node.yaml'), 'members: [');
  expect(ownAdminAddress()).toBeNull();
});
