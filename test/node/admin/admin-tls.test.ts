import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect, createServer as createPlainServer } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { authorityCertificate } from '../../../base/x509.ts';
import { basicAuthorization } from '../../../cli/client/administrator.ts';
import { requestTransfer } from '../../../cli/transfer/request-transfer.ts';
import type { AdminServer } from '../../../node/admin/admin-server.ts';
import { fetchHttp, tlsOfClient } from '../../../node/admin/client/http-request.ts';
import { requestPeer } from '../../../node/admin/client/peer-request.ts';
import type { AdminAccess } from '../../../node/admin/request-guard.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import { adminAccess } from '../../../node/identity/admin-access.ts';
import { acceptOptions, makeNodeCredentials } from '../../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../../node/identity/tls-identity.ts';
import { adminServer } from '../../support/admin-server.ts';
import { lowPort } from '../../support/low-port.ts';
import { nodeStatus } from '../../support/node-status.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const host = '127.0.0.1';
const secret = 'the secret of this cluster';
const clusterId = '12345678';
const members = ['n1', 'n2'].map((id) => ({
  id,
  host,
  raftPort: 1,
  adminPort: 0,
  forwardReadWritePort: 1,
  forwardReadOnlyPort: 1,
}));
const authority = await clusterAuthority(secret, clusterId);
const ca = authorityCertificate(authority);
const opened: AdminServer[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((server) => server.close()));
});

async function accessOf(
  node: string,
  of = secret,
  hasLeft: (id: string) => boolean = () => false,
): Promise<AdminAccess> {
  return adminAccess(
    { admin: { openReads: 'loopback' }, members },
    {
      secret: of,
      identity: tlsIdentity({ node, tls: null, members }, authority),
      credentials: await makeNodeCredentials({ node, clusterId, secret: of }),
    },
    { administrator: () => ({ user: 'administrator', password: 'chosen by hand' }), hasLeft },
  );
}

/** A node `n2`, and the transfers that it was asked for. */
async function serve(
  access: AdminAccess,
  clusterSecret = '',
): Promise<{ adminPort: number; transfers: unknown[] }> {
  const adminPort = await lowPort();
  const transfers: unknown[] = [];
  const node: Partial<LocalMember> = {
    status: () => ({
      ...nodeStatus({ node: 'n2' }),
      clusterId,
      files: { config: '', data: '', clusterSecret, mysqldLog: '' },
    }),
    transfer: (to) => {
      transfers.push(to);
      const report = { outcome: 'refused', reason: '', from: 'n2', to, durationMs: 0 } as const;
      return Promise.resolve(report);
    },
  };
  const server = adminServer({
    listen: { host, port: adminPort },
    self: 'n2',
    members: [],
    access,
    local: node as LocalMember,
    logger: silentLogger,
  });
  opened.push(server);
  await server.open();
  return { adminPort, transfers };
}

const wanted = { path: '/transfer', body: { target: null }, signal: new AbortController().signal };

test('a node authenticates to another with its certificate, and sends no password', async () => {
  const { adminPort, transfers } = await serve(await accessOf('n2'));
  const n1 = { ...(await accessOf('n1')), password: 'never sent' };
  const answer = await requestPeer({ id: 'n2', host, adminPort }, wanted, n1);
  expect(answer).toMatchObject({ isOk: true, body: { from: 'n2' } });
  expect(transfers).toEqual([null]);
});

test('the certificate of a node stops counting when the node is removed', async () => {
  const removed = new Set<string>();
  const access = await accessOf('n2', secret, (id) => removed.has(id));
  const { adminPort, transfers } = await serve(access);
  const n1 = { ...(await accessOf('n1')), password: 'never sent' };
  const ask = (): Promise<unknown> => requestPeer({ id: 'n2', host, adminPort }, wanted, n1);
  expect(await ask()).toMatchObject({ isOk: true });
  removed.add('n1');
  expect(await ask()).toMatchObject({ isOk: false, status: 401 });
  expect(transfers).toEqual([null]);
});

test('no request is sent to a node with the wrong name, or from another cluster', async () => {
  const { adminPort, transfers } = await serve(await accessOf('n2'));
  const n1 = await accessOf('n1');
  const asOther = requestPeer({ id: 'n3', host, adminPort }, wanted, n1);
  await expect(asOther).rejects.toThrow('n3 was called and n2 answers');
  const foreign = await accessOf('n1', 'another secret');
  await expect(requestPeer({ id: 'n2', host, adminPort }, wanted, foreign)).rejects.toThrow();
  expect(transfers).toEqual([]);
});

test('an urgent report reuses a connection, and opens a new one if that has just been closed', async () => {
  const credentials = await makeNodeCredentials({ secret, clusterId, node: 'n2' });
  const seen: string[] = [];
  let connections = 0;
  const server = createServer(
    acceptOptions(() => credentials),
    ({ socket, url = '' }, response) => {
      seen.push(`${url} ${connections}`);
      if (seen.length === 3) socket.destroy();
      else response.end('{}');
    },
  );
  server.on('secureConnection', () => {
    connections += 1;
  });
  const adminPort = await lowPort();
  await once(server.listen(adminPort, host), 'listening');
  const n1 = await accessOf('n1');
  const ask = (path: string): Promise<unknown> =>
    requestPeer({ id: 'n2', host, adminPort }, { ...wanted, path, isRepeatable: true }, n1);
  for (const path of ['/one', '/two', '/three'])
    expect(await ask(path)).toMatchObject({ isOk: true });
  expect(seen).toEqual(['/one 1', '/two 1', '/three 1', '/three 2']);
  server.closeAllConnections();
  server.close();
});

test('a node that answers without TLS is sent no request', async () => {
  const requests: unknown[] = [];
  await using old = createHttpServer(({ url }, response) =>
    response.end(String(requests.push(url))),
  );
  await once(old.listen(0, host), 'listening');
  const peer = { id: 'n2', host, adminPort: (old.address() as AddressInfo).port };

  await expect(requestPeer(peer, wanted, await accessOf('n1'))).rejects.toThrow();
  expect(requests).toEqual([]);
});

test('clients verify the port with ca.pem, and need no certificate; HTTP is answered too', async () => {
  const { adminPort } = await serve(await accessOf('n2'));
  const statusOf = async (servername: string): Promise<unknown> => {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const asked = request({ host, port: adminPort, path: '/status', ca, servername, agent: false });
    asked.once('response', (response) => resolve(json(response)));
    asked.once('error', reject).end();
    return await promise;
  };
  expect(await statusOf('localhost')).toMatchObject({ node: 'n2' });
  const plain = await fetch(`http://${host}:${adminPort}/status`);
  expect(await plain.json()).toMatchObject({ node: 'n2' });
});

test('a client certificate does not authenticate a node', async () => {
  const { adminPort, transfers } = await serve(await accessOf('n2'));
  const { certificate: cert, key } = tlsIdentity({ node: 'n1', tls: null, members }, authority);
  const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
  const asked = request({
    host,
    port: adminPort,
    path: '/transfer',
    method: 'POST',
    servername: 'localhost',
    ca,
    cert,
    key,
    agent: false,
    headers: { 'content-type': 'application/json' },
  });
  asked.once('response', ({ statusCode }) => resolve(statusCode));
  asked.once('error', reject).end('{"target":null}');
  expect(await promise).toBe(401);
  expect(transfers).toEqual([]);
});

test('the port closes at once, even with idle connections', async () => {
  const { adminPort } = await serve(await accessOf('n2'));
  const silent = connect({ host, port: adminPort });
  const halfway = connect({ host, port: adminPort }, () => halfway.write(Buffer.from([0x16, 3])));
  const ends = [silent, halfway].map(
    (socket) =>
      new Promise((resolve) => socket.once('close', resolve).on('error', () => undefined)),
  );
  await fetch(`http://${host}:${adminPort}/health`);
  await opened.pop()?.close();
  await Promise.all(ends);
  expect([silent.bytesRead, halfway.bytesRead]).toEqual([0, 0]);
});

test('the command finds the secret on the machine of a node, and shows it to no other program', async () => {
  using directory = temporaryDirectory();
  const file = join(directory.path, 'cluster.secret');
  writeFileSync(file, `${secret}\n`);
  const { adminPort: port, transfers } = await serve(await accessOf('n2'), file);
  await requestTransfer({ host, port }, null);
  expect(transfers).toEqual([null]);

  const pretender = await serve(await accessOf('n2', 'another secret'), file);
  await expect(requestTransfer({ host, port: pretender.adminPort }, null)).rejects.toMatchObject({
    code: 'ADMIN_UNAUTHORIZED',
  });
  expect(pretender.transfers).toEqual([]);
});

test('a password for another host is sent only over TLS, to a node that the authority has signed', async () => {
  const { adminPort: port, transfers } = await serve(await accessOf('n2'));
  const authorization = basicAuthorization('administrator', 'chosen by hand');
  const asked = { path: '/transfer', headers: { authorization }, body: { target: null } };
  const response = await fetchHttp({ host, port, tls: tlsOfClient(ca), ...asked });
  expect(await response.json()).toMatchObject({ from: 'n2' });
  expect(transfers).toEqual([null]);
  const other = authorityCertificate(await clusterAuthority('another secret', clusterId));
  await expect(fetchHttp({ host, port, tls: tlsOfClient(other), ...asked })).rejects.toThrow(
    'certificate',
  );

  let received = '';
  const plain = createPlainServer((socket) => {
    socket.on('data', (bytes) => {
      received += bytes.toString('latin1');
      socket.end('HTTP/1.1 200 OK\r\n\r\n');
    });
    socket.on('error', () => undefined);
  });
  const plainPort = await lowPort();
  await once(plain.listen(plainPort, host), 'listening');
  await expect(
    fetchHttp({ host, port: plainPort, tls: tlsOfClient(ca), ...asked }),
  ).rejects.toThrow();
  plain.close();
  expect(received).not.toContain(authorization);
  expect(received).not.toBe('');
});
