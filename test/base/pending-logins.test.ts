import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { PendingLogins } from '../../base/pending-logins.ts';
import { FakeClock } from '../support/fake-clock.ts';

test('the busiest client loses a connection at the limit, and a login ends the deadline', async () => {
  const clock = new FakeClock();
  const pending = new PendingLogins(clock, { connectionsMax: 4, deadlineMs: 1000 });
  await using server = createServer((socket) => pending.add(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  using stack = new DisposableStack();
  const accepted: Socket[] = [];
  const arrive = async (localAddress: string): Promise<Socket> => {
    const { port } = server.address() as AddressInfo;
    stack.adopt(connect({ host: '127.0.0.1', port, localAddress }), (one) => void one.destroy());
    const [socket] = await once(server, 'connection');
    accepted.push(socket);
    return socket;
  };
  const stillOpen = (): number[] => accepted.flatMap(({ destroyed }, at) => (destroyed ? [] : at));

  pending.loggedIn(await arrive('127.0.0.3'));
  pending.suspendDeadline(await arrive('127.0.0.3'));
  await arrive('127.0.0.2');
  for (let count = 0; count < 4; count += 1) await arrive('127.0.0.3');
  expect(stillOpen()).toEqual([0, 1, 2, 5, 6]);

  clock.advance(1000);
  expect(stillOpen()).toEqual([0, 1]);
});
