import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { ConnectionSpread, createSpreadLinks } from '../../proxy/worker/connection-spread.ts';
import { waitFor } from '../support/wait-for.ts';
import { startFakeServer } from './fake-server.ts';
import { ask, TestProxy } from './test-proxy.ts';

/** Four workers that answer with their number, of which the kernel always chooses the first. */
async function workers({ canTransfer = true } = {}) {
  const links = createSpreadLinks(4);
  const open = new Set<Socket>();
  const [first] = links.map(
    (own, worker) =>
      new ConnectionSpread(own, (socket) => {
        open.add(socket.once('close', () => open.delete(socket)));
        socket.on('data', (bytes) => socket.write(`${bytes}${worker}`));
      }),
  );
  for (const channel of links.flatMap(({ channels }) => channels)) {
    onTestFinished(() => channel?.close());
    if (channel !== null && !canTransfer) channel.postMessage = () => structuredClone(Symbol());
  }
  const server = createServer((socket) => first?.accept(socket, 'readWrite')).listen(
    0,
    '127.0.0.1',
  );
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const client = async () => {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    onTestFinished(() => void socket.end());
    socket.write('worker ');
    return { socket, answer: String(await once(socket, 'data')) };
  };
  return { open, clients: (length: number) => Promise.all(Array.from({ length }, client)) };
}

test('each worker gets as many connections, and new ones fill the gaps', async () => {
  const { clients, open } = await workers();
  const byWorker = Map.groupBy(await clients(12), ({ answer }) => answer);
  expect([...byWorker.values()].map(({ length }) => length)).toEqual([3, 3, 3, 3]);

  for (const { socket } of byWorker.get('worker 2') ?? []) socket.end();
  await waitFor(() => expect(open.size).toBe(9));

  expect((await clients(3)).map(({ answer }) => answer)).toEqual(Array(3).fill('worker 2'));
});

test('a worker serves the connections that Node.js cannot transfer', async () => {
  const { clients } = await workers({ canTransfer: false });
  expect((await clients(3)).map(({ answer }) => answer)).toEqual(Array(3).fill('worker 0'));
});

test('real workers survive clients that reset their connection while it is passed on', async () => {
  await using server = await startFakeServer();
  await using proxy = await TestProxy.open({ workers: 4 });
  proxy.serve(server);
  const sessions = await Promise.all(Array.from({ length: 9 }, () => proxy.login()));

  for (let count = 0; count < 200; count += 1) {
    const { socket } = proxy.client();
    await once(socket, 'connect');
    socket.resetAndDestroy();
  }

  for (const session of sessions) expect((await ask(session, 'SELECT 1'))?.[0]).toBe(0);
  await waitFor(() => expect(proxy.proxy.counts().readWriteSessions).toBe(9));
});
