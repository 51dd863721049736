import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { until } from '../support/eventually.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// The proxy binds its connections to MySQL to a source address. Linux gives such a connection no
// port that is in TIME_WAIT, so a few hundred of those a second would use up all ports.

const timeWait = '06';
const quit = Uint8Array.of(1, 0, 0, 0, 1);
const sessions = 50;

let server: TestMySql;
let proxy: TestProxy;
let clients = 0;

beforeAll(async () => {
  server = await startAppServer(1);
  proxy = await startProxy(server.logins);
  serve(proxy, server);
});

afterAll(async () => {
  await proxy[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
});

/** The states of the sockets that lead from 127.0.9.`host` to the server. */
function statesFrom(host: number): string[] {
  const hex = (value: number, digits: number) =>
    value.toString(16).toUpperCase().padStart(digits, '0');
  return readFileSync('/proc/net/tcp', 'latin1')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local]) => local?.startsWith(`${hex(host, 2)}09007F:`))
    .filter(([, , remote]) => remote?.endsWith(`:${hex(server.server.port, 4)}`))
    .map(([, , , state = '']) => state);
}

const endings: Record<string, (socket: Socket) => void> = {
  'quits and closes at once': (socket) => socket.end(quit),
  'closes without quitting': (socket) => socket.end(),
  'resets its connection': (socket) => socket.resetAndDestroy(),
};
const cases = (['readWrite', 'readOnly'] as const).flatMap((port) =>
  Object.entries(endings).map(([name, end]) => ({ port, name, end })),
);

test.each(cases)('a client at $port that $name leaves no port in use', async ({ port, end }) => {
  clients += 1;
  const address = { host: '127.0.0.1', localAddress: `127.0.9.${clients}` };
  for (let count = 0; count < sessions; count += 1) {
    const stream = connect({ ...address, port: proxy.proxy.ports[port] });
    const session = await createConnection({ stream, user: 'app', password: 'secret' });
    session.on('error', () => undefined);
    await session.query('SELECT 1');
    if (count === 0) expect(statesFrom(clients)).toEqual(['01']);
    end(stream);
    await once(stream, 'close');
  }
  const haveEnded = () => statesFrom(clients).every((state) => state === timeWait);
  await until(haveEnded, 'the end of the connections');
  expect(statesFrom(clients)).toEqual([]);
});

test.each(['readWrite', 'readOnly'] as const)(
  'a client at %s that leaves in the middle of COM_QUIT leaves no connection',
  async (port) => {
    clients += 1;
    const localAddress = `127.0.9.${clients}`;
    const stream = connect({ host: '127.0.0.1', localAddress, port: proxy.proxy.ports[port] });
    const session = await createConnection({ stream, user: 'app', password: 'secret' });
    session.on('error', () => undefined);
    expect(statesFrom(clients)).toEqual(['01']);
    stream.end(Buffer.concat([Uint8Array.of(0, 0, 1, 0, 1), Buffer.alloc(20_000)]));
    await until(() => !statesFrom(clients).includes('01'), 'the end of the connection');
  },
);
