import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { proxySettings } from '../../../node/backup/store/proxy-settings.ts';
import { s3Store } from '../../../node/backup/store/s3-store.ts';
import { S3Mock, skippingShell } from './s3-mock.ts';

const location = 's3://backups/shop';
const large = randomBytes(3_000_000);

interface TestProxy extends AsyncDisposable {
  readonly address: string;
  /** The host and the credentials of each request or tunnel. */
  readonly asked: string[];
  /** The next tunnels are refused with these statuses; 0 closes the connection. */
  readonly refusals: number[];
}

/** A proxy that passes everything to one port of loopback, whatever host is asked for. */
async function startProxy(port: number): Promise<TestProxy> {
  const [asked, refusals, tunnels]: [string[], number[], Duplex[]] = [[], [], []];
  const note = (host: string | undefined, login = ''): number =>
    asked.push(`${host} ${atob(login.replace('Basic ', ''))}`.trim());
  const server = createServer((incoming, outgoing) => {
    const { method, headers, url = '' } = incoming;
    const { host, pathname, search } = new URL(url);
    note(host, headers['proxy-authorization']);
    const options = { host: '127.0.0.1', port, method, headers, path: pathname + search };
    const passed = request({ ...options, agent: false }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 500, answer.headers)),
    );
    incoming.pipe(passed);
  });
  server.on('connect', ({ url, headers }, client: Duplex) => {
    note(url, headers['proxy-authorization']);
    tunnels.push(client.on('error', () => undefined));
    const status = refusals.shift();
    if (status !== undefined) return void client.end(status ? `HTTP/1.1 ${status} No\r\n\r\n` : '');
    const store = connect(port, '127.0.0.1').on('error', () => client.destroy());
    tunnels.push(store);
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client.pipe(store).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    asked,
    refusals,
    [Symbol.asyncDispose]: async () => {
      for (const tunnel of tunnels) tunnel.destroy();
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
    },
  };
}

test.each([
  ['HTTPS_PROXY', 'http://', true, ''],
  ['https_proxy', 'http://ann:a%20b@', true, ' ann:a b'],
  ['HTTPS_PROXY', '', true, ''],
  ['HTTP_PROXY', 'http://', false, ''],
  ['http_proxy', 'ann:secret@', false, ' ann:secret'],
])('%s=%sHOST carries large objects', async (variable, start, hasTls, login) => {
  const shell = skippingShell();
  await using mock = await S3Mock.start({ ...shell, hasTls });
  await using proxy = await startProxy(mock.port);
  vi.stubEnv(variable, start + proxy.address);
  // Only the proxy listens for this address.
  const unused = `localhost:${proxy.address.split(':')[1]}`;
  vi.stubEnv('AWS_ENDPOINT_URL', `${hasTls ? 'https' : 'http'}://${unused}`);
  const store = await s3Store(location, shell);

  await store.put('a', large);

  expect(large.equals((await store.get('a')) ?? new Uint8Array(0))).toBe(true);
  expect(new Set(proxy.asked)).toEqual(new Set([unused + login]));
});

test.each([
  ['localhost', 'localhost', false],
  ['localhost', 'example.com, LOCALHOST', false],
  ['localhost', '*', false],
  ['localhost', 'host', true],
  ['127.0.0.1', 'example.com 127.0.0.0/8', false],
  ['127.0.0.1', '10.0.0.0/8', true],
])('the host %s and NO_PROXY=%s use the proxy: %s', async (host, exceptions, isUsed) => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  await using proxy = await startProxy(mock.port);
  vi.stubEnv('AWS_ENDPOINT_URL', `https://${host}:${mock.port}`);
  vi.stubEnv('HTTPS_PROXY', `http://${proxy.address}`);
  vi.stubEnv('NO_PROXY', exceptions);

  expect(await (await s3Store(location, shell)).list()).toEqual([]);

  expect(proxy.asked.length > 0).toBe(isUsed);
});

test('a domain in NO_PROXY includes the hosts below it, and a network all its addresses', () => {
  const { NO_PROXY } = proxySettings({ http: '', https: '', exceptions: 'a.com,10.1.2.3/15' });

  expect(NO_PROXY).toBe('a.com,.a.com,10.0.0.0-10.1.255.255');
});

test('a proxy that fails is waited for, and one that refuses the login is not', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  await using proxy = await startProxy(mock.port);
  vi.stubEnv('HTTPS_PROXY', `http://ann:secret@${proxy.address}`);

  proxy.refusals.push(502, 0, 503, 504, 429, 503);
  expect(await (await s3Store(location, shell)).list()).toEqual([]);
  proxy.refusals.push(407);
  const refused = await (await s3Store(location, shell)).list().catch(String);

  expect(refused).toContain('407');
  expect(shell.lines[0]).toContain(proxy.address);
  expect([refused, ...shell.lines].join()).not.toContain('secret');
});

test('the request for the credentials of a role has the CA, the proxy and the retries', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  await using proxy = await startProxy(mock.port);
  const profiles = [
    '[profile role]\nrole_arn = arn:aws:iam::123456789012:role/backup\nsource_profile = user',
    '[profile user]\naws_access_key_id = user\naws_secret_access_key = test',
  ];
  writeFileSync(mock.file('config'), profiles.join('\n'));
  vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
  vi.stubEnv('AWS_PROFILE', 'role');
  vi.stubEnv('HTTPS_PROXY', `http://${proxy.address}`);
  const tokenService = `localhost:${proxy.address.split(':')[1]}`;
  vi.stubEnv('AWS_ENDPOINT_URL_STS', `https://${tokenService}`);
  mock.failFor(65_000, [{ status: 503 }]);

  expect(await (await s3Store(location, shell)).list()).toEqual([]);

  expect(proxy.asked).toContain(tokenService);
  expect(mock.seen.filter(({ method }) => method === 'POST').length).toBeGreaterThan(10);
  expect(shell.lines[0]).toContain('HTTP 503');
});
