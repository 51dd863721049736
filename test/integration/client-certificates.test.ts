import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConnectionOptions } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  authorityCertificate,
  newAuthority,
  newKeys,
  peerCertificate,
  pemOf,
  type Signer,
  withoutEnd,
} from '../../base/x509.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../node/identity/tls-identity.ts';
import type { TlsIdentity } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { type TestMySql, testServerIdentity } from '../support/mysql-server.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { accountBy, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// Logs in to accounts that require a client certificate: directly at a server that trusts the
// clients' CA, through a proxy, and through another node.

const cluster = { secret: 'secret', clusterId: '12345678' };
const root = newAuthority('clients');
const department = newAuthority('department');
const stranger = newAuthority('clients');
const directory = temporaryDirectory();

const subject = "'/O=shop/CN=till'";
const accounts: Readonly<Record<string, string>> = {
  any: 'X509',
  secure: 'SSL',
  signed: "ISSUER '/O=binraft/CN=clients'",
  delegated: "ISSUER '/O=binraft/CN=department'",
  named: `SUBJECT ${subject}`,
  exact: `ISSUER '/O=binraft/CN=clients' AND SUBJECT ${subject}`,
  office: "SUBJECT '/O=shop/CN=office'",
};

let server: TestMySql;
let identity: TlsIdentity;
let local: TestProxy;
let follower: TestProxy;

beforeAll(async () => {
  const authorities = join(directory.path, 'authorities.pem');
  const clientAuthorities = authorityCertificate(root);
  writeFileSync(authorities, `${clientAuthorities}${testServerIdentity.pem}`);
  server = await startAppServer(1, { ssl_ca: authorities });
  identity = {
    ...tlsIdentity(
      { node: 'n1', tls: null, members: [] },
      await clusterAuthority(cluster.secret, cluster.clusterId),
    ),
    clientAuthorities,
  };
  local = await startProxy({
    ...server.logins,
    tls: identity,
    serverTrust: testServerIdentity.trust,
    nodeCredentials: await makeNodeCredentials({ ...cluster, node: 'n1' }),
  });
  serve(local, server);
  follower = await startProxy({
    tls: identity,
    nodeCredentials: await makeNodeCredentials({ ...cluster, node: 'n2' }),
  });
  const port = local.proxy.ports.forwardReadWrite;
  const target = { kind: 'remote', nodeId: nodeId('n1'), host: '127.0.0.1', port } as const;
  follower.proxy.setView({ readWrite: target, readOnly: null });
  const connection = await server.connect();
  for (const [user, wanted] of Object.entries(accounts)) {
    await connection.query(`CREATE USER ${user} IDENTIFIED BY 'p' REQUIRE ${wanted}`);
  }
});

afterAll(async () => {
  await follower[Symbol.asyncDispose]();
  await local[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

/** The TLS options of a client with a certificate from this CA, followed by `chain`. */
function clientTls(authority: Signer, chain = ''): NonNullable<ConnectionOptions['ssl']> {
  const { publicKey, privateKey } = newKeys();
  const owner = {
    subject: { organization: 'shop', common: 'till' },
    publicKey,
    validity: withoutEnd,
  };
  const cert = `${peerCertificate(owner, authority)}${chain}`;
  return { rejectUnauthorized: false, cert, key: pemOf(privateKey) };
}

async function accountOf(port: number, options: ConnectionOptions): Promise<string> {
  return await accountBy(() =>
    createConnection({ host: '127.0.0.1', port, password: 'p', ...options }),
  );
}

const clients = {
  signed: clientTls(root),
  delegated: clientTls(department, authorityCertificate(department, root)),
  none: { rejectUnauthorized: false },
};

test('the proxy admits the same clients as the server, with each kind of certificate', async () => {
  const { readOnly, readWrite } = local.proxy.ports;
  for (const [kind, ssl] of Object.entries(clients)) {
    for (const user of Object.keys(accounts)) {
      const expected = `${kind}: ${await accountOf(server.server.port, { user, ssl })}`;
      for (const port of [readWrite, readOnly, follower.proxy.ports.readWrite]) {
        expect(`${kind}: ${await accountOf(port, { user, ssl })}`).toBe(expected);
      }
    }
  }
});

test('accounts distinguish between certificates', async () => {
  const { readWrite: port } = follower.proxy.ports;
  const lets = async (ssl: NonNullable<ConnectionOptions['ssl']>): Promise<readonly string[]> => {
    const users: string[] = [];
    for (const user of Object.keys(accounts)) {
      if ((await accountOf(port, { user, ssl })) === `${user}@%`) users.push(user);
    }
    return users;
  };
  const { signed, delegated, none } = clients;
  expect(await lets(signed)).toEqual(['any', 'secure', 'signed', 'named', 'exact']);
  expect(await lets(delegated)).toEqual(['any', 'secure', 'delegated', 'named']);
  expect(await lets(none)).toEqual(['secure']);
});

test('a certificate from an unknown CA gets a clear error, for any account', async () => {
  for (const user of ['any', 'app']) {
    const login = { user, ssl: clientTls(stranger) };
    expect(await accountOf(server.server.port, login)).not.toContain('@');
    expect(await accountOf(local.proxy.ports.readWrite, login)).toContain(
      "the client's certificate is not valid here",
    );
  }
});
