import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { ConnectionOptions } from 'mysql2/promise';
import { beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { silentLogger } from '../../base/logger.ts';
import type { NodeCredentials } from '../../base/node-tls.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { LocalMember } from '../../node/cluster/local-member.ts';
import { parseNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { startDegradedMode } from '../../node/degraded-mode.ts';
import { adminAccess } from '../../node/identity/admin-access.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../node/identity/tls-identity.ts';
import { Lifetime } from '../../node/lifetime.ts';
import { readOnlyWorld } from '../../node/system-world.ts';
import type { ProxyOptions, TlsIdentity } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { adminServer } from '../support/admin-server.ts';
import { lowPorts } from '../support/low-port.ts';
import { type TestMySql, testServerIdentity } from '../support/mysql-server.ts';
import { nodeStatus } from '../support/node-status.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { accountBy, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// Clients of a follower, whose node forwards them to the leader's.

const [leader, follower] = [nodeId('n1'), nodeId('n2')];
let identity: TlsIdentity;
let leaderCredentials: NodeCredentials;
let followerCredentials: NodeCredentials;

beforeAll(async () => {
  const cluster = { secret: 'secret', clusterId: '12345678' };
  identity = tlsIdentity(
    { node: 'n1', tls: null, members: [] },
    await clusterAuthority(cluster.secret, cluster.clusterId),
  );
  leaderCredentials = await makeNodeCredentials({ ...cluster, node: leader });
  followerCredentials = await makeNodeCredentials({ ...cluster, node: follower });
});

function startLeader(server: TestMySql, options: Partial<ProxyOptions> = {}): Promise<TestProxy> {
  return startProxy({
    ...server.logins,
    tls: identity,
    serverTrust: testServerIdentity.trust,
    nodeCredentials: leaderCredentials,
    ...options,
  });
}

function forwardTo(leading: TestProxy, following: TestProxy): void {
  const port = leading.proxy.ports.forwardReadWrite;
  const target = { kind: 'remote', nodeId: leader, host: '127.0.0.1', port } as const;
  following.proxy.setView({ readWrite: target, readOnly: null });
}

/** The follower's configuration, for a leader that accepts forwarded sessions at these ports. */
async function configOf(
  directory: string,
  ports: TestProxy['proxy']['ports'],
): Promise<NodeConfig> {
  const host = '127.0.0.1';
  const members = await Promise.all(
    [leader, follower, 'n3'].map(async (id) => {
      const [raftPort, adminPort, readWrite, readOnly] = await lowPorts(4);
      const own = { forwardReadWrite: readWrite, forwardReadOnly: readOnly };
      const { forwardReadWrite, forwardReadOnly } = id === leader ? ports : own;
      return {
        id,
        host,
        raftPort,
        adminPort,
        forwardReadWritePort: forwardReadWrite,
        forwardReadOnlyPort: forwardReadOnly,
      };
    }),
  );
  const [readWritePort, readOnlyPort, binlogPort, port, adminPort] = await lowPorts(5);
  const config = parseNodeConfig({
    clusterId: '12345678',
    members,
    node: follower,
    dataDirectory: directory,
    accounts: { clusterSecretFile: join(directory, 'cluster.secret') },
    listen: { host, readWritePort, readOnlyPort, binlogPort },
    mysql: { port, adminPort },
  });
  if (!('node' in config)) throw new Error(JSON.stringify(config));
  return config;
}

/** Opens an admin port that reports the leader as writable. */
async function openLeaderAdmin(config: NodeConfig): Promise<AsyncDisposable> {
  const shown = { secret: 'secret', identity, credentials: leaderCredentials };
  const status = nodeStatus({ node: leader });
  const serving = {
    ...status,
    proxy: { ...status.proxy, isGateOpen: true },
  };
  const admin = adminServer({
    listen: { host: '127.0.0.1', port: config.members[0]?.adminPort ?? 0 },
    self: leader,
    members: config.members,
    logger: silentLogger,
    access: adminAccess(config, shown, { administrator: () => null }),
    local: { status: () => serving } as Partial<LocalMember> as LocalMember,
  });
  await admin.open();
  return { [Symbol.asyncDispose]: () => admin.close() };
}

async function accountOf(
  proxy: TestProxy,
  from: string,
  options: Partial<ConnectionOptions>,
): Promise<string> {
  const port = proxy.proxy.ports.readWrite;
  const stream = connect({ host: '127.0.0.1', port, localAddress: from });
  return await accountBy(() => createConnection({ stream, password: 'p', ...options }));
}

test("a forwarded session keeps the client's address and TLS status", async () => {
  await using server = await startAppServer(1);
  await using leading = await startLeader(server);
  await using following = await startProxy({
    tls: identity,
    nodeCredentials: followerCredentials,
  });
  serve(leading, server);
  forwardTo(leading, following);
  const root = await server.connect();
  await root.query("CREATE USER near@'127.0.0.1' IDENTIFIED BY 'p'");
  await root.query("CREATE USER secure IDENTIFIED BY 'p' REQUIRE SSL");
  const ssl = { rejectUnauthorized: false };

  expect(await accountOf(following, '127.0.0.1', { user: 'near' })).toBe('near@127.0.0.1');
  expect(await accountOf(following, '127.0.0.9', { user: 'near' })).toContain(
    "Access denied for user 'near'@'127.0.0.9'",
  );
  expect(await accountOf(following, '127.0.0.9', { user: 'secure' })).toContain('Access denied');
  expect(await accountOf(following, '127.0.0.9', { user: 'secure', ssl })).toBe('secure@%');
});

test('a node that was removed forwards nothing more, and its sessions end', async () => {
  await using server = await startAppServer(1);
  await using leading = await startLeader(server);
  const limits = {
    failoverWaitMs: scaledDeadline(1000),
    loginTimeoutMs: scaledDeadline(1000),
  } as ProxyOptions['limits'];
  await using following = await startProxy({ nodeCredentials: followerCredentials, limits });
  serve(leading, server);
  forwardTo(leading, following);
  const session = await following.connect();
  const ended = once(session, 'error');
  await session.query('BEGIN');

  const local = { kind: 'local', port: server.server.port } as const;
  leading.proxy.setView({ readWrite: local, readOnly: local, removedNodes: [follower] });

  await ended;
  await expect(following.connect()).rejects.toThrow();
  leading.proxy.setView({ readWrite: local, readOnly: local });
  await (await following.connect()).query('SELECT 1');
});

test('a node without free disk space still forwards sessions, with its certificate', async () => {
  await using server = await startAppServer(1);
  await using leading = await startLeader(server);
  serve(leading, server);
  using directory = temporaryDirectory();
  writeFileSync(join(directory.path, 'cluster.secret'), 'secret');
  const config = await configOf(directory.path, leading.proxy.ports);
  await using _admin = await openLeaderAdmin(config);
  const lifetime = new Lifetime(silentLogger);
  const problem = { code: 'disk-full', text: 'full' } as const;
  try {
    const world = readOnlyWorld(new SystemClock());
    await startDegradedMode(
      { config, configFile: '', world, logger: silentLogger, problem: () => problem },
      lifetime,
    );
    const login = { host: '127.0.0.1', port: config.listen.readWritePort };
    const session = await createConnection({ ...login, user: 'app', password: 'secret' });
    expect((await session.query('SELECT @@server_id AS id'))[0]).toEqual([{ id: 1 }]);
    session.destroy();
  } finally {
    await lifetime.close({ skipHandover: true, isBroken: false });
  }
});
