import { expect, test } from 'vitest';
import { hostSettings, joinedSettings, listenHostOf } from '../../../cli/setup/host-settings.ts';
import { parseNodeConfig } from '../../../node/config/config.ts';

const plan = {
  clusterId: 'shop-2026',
  hosts: ['10.0.0.1', 'db2', 'fd00::3'],
  self: 0,
  listenHost: '10.0.0.1',
};

test('the settings of every host are valid, and name the same members', () => {
  const configs = plan.hosts.map((listenHost, self) =>
    parseNodeConfig(hostSettings({ ...plan, self, listenHost })),
  );
  expect(configs).toMatchObject([{ node: 'n1' }, { node: 'n2' }, { node: 'n3' }]);
  for (const config of configs)
    expect(config).toMatchObject({
      members: [{ id: 'n1', host: '10.0.0.1' }, { host: 'db2' }, { host: 'fd00::3' }],
      admin: { openReads: 'loopback' },
    });
});

test('a joining host inherits added settings, but no file paths of the other machine', () => {
  const first = hostSettings(plan);
  const changed = {
    ...first,
    timings: { tickMs: 50 },
    dataDirectory: '/big/disk',
    mysql: { port: 3307, adminPort: 3308, mysqld: '/opt/mysqld', options: { max_connections: 9 } },
    accounts: {
      clusterSecretFile: '/etc/secret',
      app: { user: 'shop', passwordFile: '/etc/shop' },
      administrator: null,
    },
    tls: { certificateFile: 'n1.pem', keyFile: 'n1.key' },
  };
  const joined = joinedSettings(changed, { node: 'n2', listenHost: '0.0.0.0' });
  expect(joined).toEqual({
    ...first,
    node: 'n2',
    timings: { tickMs: 50 },
    listen: {
      host: '0.0.0.0',
      loopback: true,
      readWritePort: 7101,
      readOnlyPort: 7102,
      binlogPort: 7103,
    },
    mysql: { port: 3307, adminPort: 3308, options: { max_connections: 9 } },
    accounts: {
      clusterSecretFile: 'cluster.secret',
      app: { user: 'shop', passwordFile: 'app.password' },
    },
  });
  expect(parseNodeConfig(joined)).toMatchObject({ node: 'n2', dataDirectory: 'data', tls: null });
});

test('a joining host inherits the directory for snapshots only if it has that directory', () => {
  const there = { ...hostSettings(plan), snapshots: { directory: '/mnt/staging', kept: 1 } };
  const inherited = (lacksStaging: boolean) =>
    joinedSettings(there, { node: 'n2', listenHost: '::', lacksStaging })['snapshots'];

  expect(inherited(false)).toEqual(there.snapshots);
  expect(inherited(true)).toEqual({ kept: 1 });
});

test('a node listens only on its member address if the machine has that address', () => {
  const own = ['10.0.0.1', 'fd00::1'];
  expect(listenHostOf('10.0.0.1', ['10.0.0.1'], own)).toBe('10.0.0.1');
  expect(listenHostOf('fd00::1', ['fd00::1'], own)).toBe('fd00::1');
  expect(listenHostOf('db1', ['127.0.1.1'], own)).toBe('0.0.0.0');
  expect(listenHostOf('db1', ['fd00::1'], own)).toBe('::');
  expect(listenHostOf('192.0.2.7', ['192.0.2.7'], own)).toBe('0.0.0.0');
});
