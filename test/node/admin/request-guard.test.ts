import { request } from 'node:http';
import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { fetchClusterWithValues } from '../../../cli/client/admin-client.ts';
import { basicAuthorization } from '../../../cli/client/administrator.ts';
import { requestTransfer } from '../../../cli/transfer/request-transfer.ts';
import type { AdminServer } from '../../../node/admin/admin-server.ts';
import type { AdminAccess } from '../../../node/admin/request-guard.ts';
import { isFromThisMachine, isOwnName } from '../../../node/admin/request-origin.ts';
import { WrongTries } from '../../../node/admin/wrong-tries.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import { derivePassword } from '../../../node/identity/secrets.ts';
import { adminServer } from '../../support/admin-server.ts';
import { latencyReport } from '../../support/latency-report.ts';
import { lowPort } from '../../support/low-port.ts';
import { testAccess } from '../../support/node-credentials.ts';
import { nodeStatus } from '../../support/node-status.ts';

const host = '127.0.0.1';
const secret = 'the secret of this cluster';
const ofNodes = `Bearer ${derivePassword(secret, 'admin')}`;
const ofPeople = basicAuthorization('administrator', 'chosen: by hand');
const reads = ['/status', '/cluster', '/latency', '/cluster/latency'];
const opened: AdminServer[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((server) => server.close()));
});

interface Served {
  readonly port: number;
  /** The targets of the transfers that were admitted. */
  readonly transfers: (string | null)[];
}

/** Serves as a node of a new cluster, with these changes to its access rules. */
async function serve(
  change: Partial<AdminAccess> = {},
  status = nodeStatus({ node: 'n1' }),
): Promise<Served> {
  const port = await lowPort();
  const transfers: (string | null)[] = [];
  const node: Partial<LocalMember> = {
    status: () => status,
    latency: () => latencyReport(),
    transfer: (to) => {
      transfers.push(to);
      return Promise.resolve({
        outcome: 'refused',
        reason: 'asked',
        from: 'n1',
        to,
        durationMs: 0,
      });
    },
  };
  const server = adminServer({
    listen: { host, port },
    self: 'n1',
    members: [{ id: 'n1', host: 'db1.example', adminPort: port }],
    access: {
      ...(await testAccess('n1', { password: derivePassword(secret, 'admin') })),
      account: () => ({ user: 'administrator', password: 'chosen: by hand' }),
      openReads: 'loopback',
      ...change,
    },
    local: node as LocalMember,
    onRetire: () => Promise.reject(new Error('nobody may retire this node')),
    logger: silentLogger,
  });
  opened.push(server);
  await server.open();
  return { port, transfers };
}

interface Answer {
  readonly status: number | undefined;
  readonly code: unknown;
  readonly body: string;
  readonly headers: NodeJS.Dict<string | string[]>;
}

/** Sends exactly these headers, including those that `fetch` forbids. */
function ask(
  port: number,
  path: string,
  { headers = {}, body }: { headers?: Record<string, string>; body?: string } = {},
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    const asked = request({ host, port, path, method, headers }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
      });
      response.on('end', () => {
        const { statusCode: status, headers: answered } = response;
        const code = text.startsWith('{') ? JSON.parse(text).code : undefined;
        resolve({ status, code, body: text, headers: answered });
      });
    });
    asked.on('error', reject);
    asked.end(body);
  });
}

const json = { 'content-type': 'application/json' };
const anyOrder = { headers: json, body: '{"target":null}' };

test.each(['/transfer', '/members', '/statements'])(
  'a request to %s without an administrator is refused with an error code',
  async (path) => {
    const { port, transfers } = await serve();
    for (const authorization of [
      undefined,
      'Bearer no',
      basicAuthorization('administrator', 'no'),
    ]) {
      const headers = { ...json, ...(authorization !== undefined && { authorization }) };
      const answer = await ask(port, path, { ...anyOrder, headers });
      expect(answer).toMatchObject({ status: 401, code: 'ADMIN_UNAUTHORIZED' });
      expect(answer.headers['www-authenticate']).toContain('Basic');
    }
    expect(transfers).toEqual([]);
  },
);

test('only administrators can list sessions, even where reads are open', async () => {
  const { port } = await serve({ openReads: 'everywhere' });
  for (const path of ['/sessions', '/cluster/sessions']) {
    expect(await ask(port, path)).toMatchObject({ status: 401, code: 'ADMIN_UNAUTHORIZED' });
  }
});

test.each([
  ['the account of people', ofPeople],
  ['the cluster secret', ofNodes],
])('%s can request changes', async (_who, authorization) => {
  const { port, transfers } = await serve();
  const answer = await ask(port, '/transfer', { ...anyOrder, headers: { ...json, authorization } });
  expect(answer.status).toBe(200);
  expect(transfers).toEqual([null]);
});

test('the routes between nodes refuse everybody else, including administrators', async () => {
  const { port } = await serve();
  const suspects = '{"suspects":[{"digest":"a","deaths":2,"diedMs":1}]}';
  const headers = { ...json, authorization: ofPeople };
  for (const [path, body] of [
    ['/last-words', '{"node":"n1","code":"A","message":""}'],
    ['/statements', suspects],
    ['/retire', '{"recovered":"a","into":"b"}'],
  ] as const)
    expect(await ask(port, path, { headers, body })).toMatchObject({
      status: 401,
      body: expect.stringContaining('"message":"only nodes'),
    });
});

test('wrong passwords are throttled, and the cluster secret still works meanwhile', async () => {
  const { port } = await serve();
  const statusOf = async (authorization: string): Promise<Answer> =>
    await ask(port, '/transfer', { ...anyOrder, headers: { ...json, authorization } });
  for (let guess = 0; guess < 10; guess += 1) {
    const answer = await statusOf(basicAuthorization('administrator', String(guess)));
    expect(answer.status).toBe(401);
  }
  const late = await statusOf(ofPeople);
  expect(late).toMatchObject({ status: 429, code: 'ADMIN_TOO_MANY_TRIES' });
  expect(Number(late.headers['retry-after'])).toBeGreaterThan(0);
  expect((await statusOf(ofNodes)).status).toBe(200);
});

test('wrong attempts expire one at a time, and count only for their address', () => {
  let nowMs = 5;
  const tries = new WrongTries({ monotonicMs: () => nowMs });
  const add = (address: string, count: number): void => {
    for (let each = 0; each < count; each += 1) tries.add(address);
  };
  add('10.0.0.1', 10);
  add('2001:db8:0:1::5', 10);
  expect(tries.waitMs('10.0.0.1')).toBe(6000);
  expect(tries.waitMs('::ffff:10.0.0.1')).toBe(6000);
  expect(tries.waitMs('10.0.0.2')).toBe(0);
  // One host may have all addresses of an IPv6 prefix.
  expect(tries.waitMs('2001:db8:0:1:ffff::9')).toBe(6000);
  expect(tries.waitMs('2001:db8::1')).toBe(0);
  nowMs += 6000;
  expect(tries.waitMs('10.0.0.1')).toBe(0);
  add('10.0.0.1', 1);
  expect(tries.waitMs('10.0.0.1')).toBe(6000);
});

test('beyond ten thousand addresses, the one with the oldest attempt is forgotten', () => {
  const tries = new WrongTries({ monotonicMs: () => 0 });
  const addresses = ['10.0.0.1', '10.0.0.2'];
  for (let each = 0; each < 20; each += 1) tries.add(addresses[each % 2] ?? '');
  for (let each = 0; each < 9999; each += 1) tries.add(`10.1.${each >> 8}.${each & 255}`);
  expect(addresses.map((address) => tries.waitMs(address))).toEqual([0, 6000]);
});

test('reads from the same host need no password', async () => {
  const { port } = await serve();
  for (const path of reads) {
    expect((await ask(port, path)).status).not.toBe(401);
    const headers = { host: `db1.example:${port}` };
    expect((await ask(port, path, { headers })).status).not.toBe(401);
  }
});

test.each(['/health', '/ready', '/metrics'])('%s never asks for a password', async (path) => {
  const { port } = await serve();
  const answer = await ask(port, path, { headers: { host: `balancer.example:${port}` } });
  expect(answer.status).toBe(200);
});

test('a page that uses DNS rebinding can neither read nor start a switchover', async () => {
  const { port, transfers } = await serve();
  const name = `pages.example:${port}`;
  for (const path of reads)
    expect((await ask(port, path, { headers: { host: name } })).status).toBe(401);
  const headers = { ...json, host: name, origin: `http://${name}` };
  expect((await ask(port, '/transfer', { ...anyOrder, headers })).status).toBe(401);
  expect(transfers).toEqual([]);
});

test.each(['text/plain', 'application/x-www-form-urlencoded', 'multipart/form-data; boundary=a'])(
  'the content type %s, which browsers send across sites without a preflight, is refused',
  async (type) => {
    const { port, transfers } = await serve();
    const headers = { 'content-type': type, authorization: ofPeople };
    expect((await ask(port, '/transfer', { ...anyOrder, headers })).status).toBe(415);
    // This is the preflight that a browser sends before JSON.
    const asked = await fetch(`http://${host}:${port}/transfer`, { method: 'OPTIONS' });
    expect([asked.status, asked.headers.get('access-control-allow-origin')]).toEqual([404, null]);
    expect(transfers).toEqual([]);
  },
);

test.each([
  [{ origin: 'http://pages.example' }, 403],
  [{ origin: 'null' }, 403],
  [{ origin: 'http://127.0.0.1:1', 'sec-fetch-site': 'same-site' }, 403],
  [{ origin: 'http://localhost:1', host: 'localhost:1' }, 200],
  [{ origin: 'https://proxy.example', 'sec-fetch-site': 'same-origin' }, 200],
])('a browser that knows the password and sends %o gets status %i', async (sent, status) => {
  const { port, transfers } = await serve();
  const headers = { ...json, ...sent, authorization: ofPeople };
  expect((await ask(port, '/transfer', { ...anyOrder, headers })).status).toBe(status);
  expect(transfers).toHaveLength(status === 200 ? 1 : 0);
});

test('a switchover needs a password, also in a cluster without an administrator', async () => {
  const { port, transfers } = await serve({ account: () => null, openReads: 'everywhere' });
  for (const path of ['/transfer', '/warm'])
    expect((await ask(port, path, { ...anyOrder, headers: json })).status).toBe(401);
  expect(transfers).toEqual([]);
});

test.each([
  ['127.0.0.1', '127.0.0.1', true],
  ['127.0.0.9', '127.0.0.1', true],
  ['::1', '::1', true],
  ['::ffff:127.0.0.1', '::ffff:127.0.0.1', true],
  ['10.0.0.1', '10.0.0.1', true],
  ['10.0.0.2', '10.0.0.1', false],
  ['::ffff:10.0.0.2', '::ffff:10.0.0.1', false],
  [undefined, undefined, false],
])('a request from %s to %s comes from this host: %s', (remoteAddress, localAddress, is) => {
  const origin = { remoteAddress, localAddress, host: undefined, origin: undefined };
  expect(isFromThisMachine(origin)).toBe(is);
});

test.each([
  ['127.0.0.1:7105', true],
  ['[::1]:7105', true],
  ['DB1', true],
  ['db1:7105', true],
  ['db1.example', false],
  ['127.0.0.1.example', false],
  [undefined, true],
])('the Host header %s is accepted: %s', (name, is) => {
  expect(isOwnName(name, ['db1'])).toBe(is);
});

test('the command explains in one line that a password is missing or wrong', async () => {
  const { port, transfers } = await serve();
  for (const authorization of [undefined, basicAuthorization('administrator', 'no')]) {
    const address = { host, port, ...(authorization !== undefined && { authorization }) };
    await expect(requestTransfer(address, null)).rejects.toMatchObject({
      code: 'ADMIN_UNAUTHORIZED',
      message: expect.stringMatching(/^.*--password-file FILE.*$/),
    });
  }
  expect(transfers).toEqual([]);
});

test('only an administrator reads the values in a status that needs no password', async () => {
  const healthy = nodeStatus({ node: 'n1' });
  const failure = { number: 1062, error: "Duplicate entry 'Alice'", statement: "DO 'Alice'" };
  const standstill = { ...failure, gtid: '0f3e:17', kind: 'data', isReplayed: false };
  const { port } = await serve({}, { ...healthy, mysql: { ...healthy.mysql, standstill } });
  const read = async (path: string, headers = {}): Promise<string> =>
    await (await fetch(`http://${host}:${port}${path}`, { headers })).text();

  for (const path of ['/status', '/cluster']) {
    expect(await read(path)).toContain('Duplicate entry [removed]');
    expect(await read(path)).not.toContain('Alice');
    expect(await read(path, { authorization: 'Bearer wrong' })).not.toContain('Alice');
    expect(await read(path, { authorization: ofNodes })).toContain('Alice');
  }
  const asked = await fetchClusterWithValues({ host, port, authorization: ofPeople });
  expect(JSON.stringify(asked)).toContain('Alice');
  expect(JSON.stringify(await fetchClusterWithValues({ host, port }))).toContain('[removed]');
});
