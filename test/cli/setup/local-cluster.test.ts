import { X509Certificate } from 'node:crypto';
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  keepClusterAuthority,
  type LocalClusterOptions,
  makeClusterDirectory,
  planLocalCluster,
  portUses,
  writeLocalCluster,
} from '../../../cli/setup/local-cluster.ts';
import { readNodeConfig } from '../../../node/config/config.ts';
import { readSecret } from '../../../node/config/secret-files.ts';
import { clusterAuthority } from '../../../node/identity/tls-identity.ts';
import { until } from '../../support/eventually.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

function optionsFor(directory: string, change: Partial<LocalClusterOptions> = {}) {
  return {
    directory,
    nodeCount: null,
    appPassword: null,
    basePort: 7000,
    mysqld: '',
    reads: 'read-index',
    tickMs: null,
    ...change,
  } satisfies LocalClusterOptions;
}

function plannedAndWritten(options: LocalClusterOptions): ReturnType<typeof planLocalCluster> {
  const cluster = planLocalCluster(options);
  makeClusterDirectory(options.directory);
  writeLocalCluster(cluster, options);
  return cluster;
}

test('planning leaves no trace', () => {
  using scratch = temporaryDirectory();
  const directory = join(scratch.path, 'data');
  expect(planLocalCluster(optionsFor(directory)).nodes.map(({ id }) => id)).toEqual([
    'n1',
    'n2',
    'n3',
  ]);
  expect(existsSync(directory)).toBe(false);
});

test('every node gets a valid configuration, with paths that exist', () => {
  using scratch = temporaryDirectory();
  const cluster = plannedAndWritten(optionsFor(scratch.path, { nodeCount: 5, reads: 'lease' }));
  for (const node of cluster.nodes) {
    const config = readNodeConfig(node.configPath);
    expect(config).toMatchObject({ node: node.id, clusterId: cluster.clusterId, reads: 'lease' });
    expect(config.members).toHaveLength(5);
    expect(config.dataDirectory).toBe(join(scratch.path, node.id));
    expect(readSecret(config.accounts.clusterSecretFile)).not.toBe('');
    expect(readSecret(config.accounts.app?.passwordFile ?? '')).toBe(
      readSecret(cluster.appPasswordPath),
    );
  }
});

test('the length of a tick is that of all nodes, and the default unless given', () => {
  using scratch = temporaryDirectory();
  const tickOf = (tickMs: number | null): readonly number[] =>
    plannedAndWritten(optionsFor(scratch.path, { tickMs })).nodes.map(
      ({ configPath }) => readNodeConfig(configPath).timings.tickMs,
    );

  expect(tickOf(200)).toEqual([200, 200, 200]);
  expect(tickOf(null)).toEqual([25, 25, 25]);
});

test("a user's additions to node.yaml stay, and the fields that up sets are overwritten (S1)", () => {
  using scratch = temporaryDirectory();
  const options = optionsFor(scratch.path, { tickMs: 200 });
  const [node] = plannedAndWritten(options).nodes;
  const path = node?.configPath ?? '';
  const written = readFileSync(path, 'utf8');
  const edited = written
    .replace('mysql:\n', 'mysql:\n  options: { innodb_lock_wait_timeout: 7 }\n')
    .replace('user: administrator', 'user: admin')
    .replace('readWritePort: 7101', 'readWritePort: 1');
  writeFileSync(path, `${edited}logLevel: warn\n`);

  plannedAndWritten(optionsFor(scratch.path));

  expect(readNodeConfig(path)).toMatchObject({
    logLevel: 'warn',
    timings: { tickMs: 25 },
    listen: { readWritePort: 7101 },
    mysql: { options: { innodb_lock_wait_timeout: 7 }, port: 7106 },
    accounts: { administrator: { user: 'admin' }, app: { user: 'app' } },
  });
  writeFileSync(path, 'mysql: { options: [');
  expect(() => plannedAndWritten(options)).toThrow(/is not YAML/);
});

test('secrets are readable by their owner alone', () => {
  using scratch = temporaryDirectory();
  plannedAndWritten(optionsFor(scratch.path));
  for (const name of [
    'cluster.secret',
    'app.password',
    'administrator.password',
    'binlog.password',
    'cluster.json',
  ]) {
    expect(statSync(join(scratch.path, name)).mode & 0o777).toBe(0o600);
  }
});

test('a second start finds the same cluster and the same secrets', () => {
  using scratch = temporaryDirectory();
  const first = plannedAndWritten(optionsFor(scratch.path, { nodeCount: 5 }));
  const read = (): string[] =>
    ['cluster.secret', 'app.password', 'binlog.password'].map((name) =>
      readFileSync(join(scratch.path, name), 'utf8'),
    );
  const secrets = read();
  const second = plannedAndWritten(optionsFor(scratch.path));
  expect(second).toEqual(first);
  expect(read()).toEqual(secrets);
});

test('a new cluster has an administrator account, which stays removed if the user removes it', () => {
  using scratch = temporaryDirectory();
  const [node] = plannedAndWritten(optionsFor(scratch.path)).nodes;
  const path = node?.configPath ?? '';
  const { administrator } = readNodeConfig(path).accounts;
  expect(administrator?.user).toBe('administrator');
  expect(readSecret(administrator?.passwordFile ?? '')).not.toBe('');

  const removed = readFileSync(path, 'utf8').replace(/ {2}administrator:\n(?: {4}.*\n)+/, '');
  writeFileSync(path, removed);
  plannedAndWritten(optionsFor(scratch.path));
  expect(readNodeConfig(path).accounts.administrator).toBeNull();
});

test('a password that is given replaces the one that was found', () => {
  using scratch = temporaryDirectory();
  plannedAndWritten(optionsFor(scratch.path));
  const { appPasswordPath } = plannedAndWritten(optionsFor(scratch.path, { appPassword: 'mine' }));
  expect(readSecret(appPasswordPath)).toBe('mine');
});

test.each([
  ['an even number of nodes', { nodeCount: 4 }],
  ['ports above the highest', { basePort: 65_300 }],
  ['an empty password', { appPassword: '' }],
  ['a tick no node would take', { tickMs: 4 }],
  ['a password of two lines', { appPassword: 'one\ntwo' }],
])('%s is refused before anything is written', (_what, change) => {
  using scratch = temporaryDirectory();
  expect(() => planLocalCluster(optionsFor(scratch.path, change))).toThrow(
    expect.objectContaining({ code: 'CONFIG_INVALID' }),
  );
  expect(readdirSync(scratch.path)).toEqual([]);
});

test('additional nodes wait to be added to the cluster, also after an interruption', () => {
  using scratch = temporaryDirectory();
  plannedAndWritten(optionsFor(scratch.path, { nodeCount: 3 }));

  plannedAndWritten(optionsFor(scratch.path, { nodeCount: 5 }));

  const { nodes, memberCount } = planLocalCluster(optionsFor(scratch.path, { nodeCount: null }));
  const configs = nodes.map(({ configPath }) => readNodeConfig(configPath));
  expect(memberCount).toBe(3);
  expect(configs.map(({ members }) => members.length)).toEqual([3, 3, 3, 5, 5]);
  expect(configs[4]).toMatchObject({ newcomer: true, accounts: configs[0]?.accounts });
});

test('asking for fewer nodes than the cluster has is refused', () => {
  using scratch = temporaryDirectory();
  plannedAndWritten(optionsFor(scratch.path, { nodeCount: 3 }));
  expect(() => planLocalCluster(optionsFor(scratch.path, { nodeCount: 1 }))).toThrow(
    expect.objectContaining({
      code: 'CONFIG_INVALID',
      message: expect.stringContaining('holds a cluster of 3 nodes'),
    }),
  );
});

test.each([['not JSON'], ['{}'], ['{"clusterId": "x", "nodes": 1000000}'], ['null']])(
  'a cluster.json that reads %j is refused as foreign',
  (text) => {
    using scratch = temporaryDirectory();
    writeFileSync(join(scratch.path, 'cluster.json'), text);
    expect(() => planLocalCluster(optionsFor(scratch.path))).toThrow(
      expect.objectContaining({ code: 'DATA_FOREIGN' }),
    );
  },
);

test('no two nodes share a port, and each port says what it is for', () => {
  const { nodes } = planLocalCluster(optionsFor('/nonexistent', { nodeCount: 7 }));
  const uses = nodes.flatMap(portUses);
  expect(new Set(uses.map(({ port }) => port)).size).toBe(7 * 10);
  expect(uses).toContainEqual({ port: 7108, purpose: 'n1 forward-read-write' });
});

test('the ca.pem of a running cluster follows a change of the cluster secret', async () => {
  using scratch = temporaryDirectory();
  const cluster = plannedAndWritten(optionsFor(scratch.path));
  const clock = new FakeClock();
  using authority = await keepClusterAuthority(cluster, clock);
  const before = readFileSync(authority.path, 'utf8');
  const [path, secret] = [join(scratch.path, 'cluster.secret'), 'a new secret that is long enough'];

  renameSync(path, `${path}.old`);
  writeFileSync(path, secret);
  clock.advance(1000);

  await until(() => readFileSync(authority.path, 'utf8') !== before, 'ca.pem has changed');
  const { publicKey } = await clusterAuthority(secret, cluster.clusterId);
  expect(new X509Certificate(readFileSync(authority.path)).verify(publicKey)).toBe(true);
});
