import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { scaledDeadline } from '../../base/deadline.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { defaultProxyLimits } from '../../proxy/options.ts';
import { accountBy, scalarOf, serve, startAppServer, startProxy } from './proxy-support.ts';

const balancer = '127.0.0.7';

/** A connection that begins with these bytes. */
function dial(port: number, from: string, first: string): Socket {
  const socket = connect({ host: '127.0.0.1', port, localAddress: from });
  socket.on('error', () => undefined);
  if (first !== '') socket.write(first);
  return socket;
}

async function accountOf(stream: Socket, user: string): Promise<string> {
  return await accountBy(() => createConnection({ stream, user, password: 'p' }));
}

test('only a trusted load balancer may report the address of a client', async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({
    ...server.logins,
    balancers: [`${balancer}/32`],
    limits: { ...defaultProxyLimits, loginTimeoutMs: scaledDeadline(1000) },
  });
  serve(proxy, server);
  const root = await server.connect();
  await root.query("CREATE USER anyone IDENTIFIED BY 'p'");
  await root.query("CREATE USER near@'127.0.0.7' IDENTIFIED BY 'p'");
  const { readWrite: port } = proxy.proxy.ports;
  const far = 'PROXY TCP4 10.0.0.5 10.0.0.1 1234 3306\r\n';

  expect(await accountOf(dial(port, balancer, far), 'anyone')).toBe('anyone@%');
  const stream = dial(port, balancer, far);
  const connection = await createConnection({ stream, user: 'anyone', password: 'p' });
  connection.on('error', () => undefined);
  const connectionId = await scalarOf(connection, 'SELECT CONNECTION_ID()');
  const listed = { client: '10.0.0.5:1234', connectionId, isSecure: false, port: 'read-write' };
  expect((await proxy.proxy.sessions()).sessions).toContainEqual(expect.objectContaining(listed));
  connection.destroy();
  expect(await accountOf(dial(port, balancer, far), 'near')).toContain(
    "Access denied for user 'near'@'10.0.0.5'",
  );
  expect(await accountOf(dial(port, balancer, 'PROXY UNKNOWN\r\n'), 'near')).toBe('near@127.0.0.7');

  for (const [from, first] of [
    ['127.0.0.1', far],
    [balancer, 'GET / HTTP/1.1\r\n'],
    [balancer, ''],
  ] as const) {
    const socket = dial(port, from, first);
    socket.resume();
    await once(socket, 'close');
  }
});
