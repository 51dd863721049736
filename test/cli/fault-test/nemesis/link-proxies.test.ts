import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { LinkProxies } from '../../../../cli/fault-test/nemesis/link-proxies.ts';
import type { ScratchNode } from '../../../../cli/scratch/scratch-files.ts';
import { lowPort } from '../../../support/low-port.ts';

test('a slow reader gets everything that was sent before the connection closed', async () => {
  const sent = Buffer.alloc(32 * 1024 * 1024);
  const port = await lowPort();
  await using server = createServer((socket) => socket.end(sent)).listen(port, '127.0.0.1');
  await once(server, 'listening');
  const ports = { admin: port, raft: 0, forwardReadWrite: 0, forwardReadOnly: 0 };
  const node = { id: 'n1', peerHost: '127.0.1.1', ports } as ScratchNode;
  await using proxies = new LinkProxies();
  await proxies.open([node], () => null);

  let bytes = 0;
  for await (const chunk of connect(port, node.peerHost)) {
    bytes += chunk.length;
    await setImmediate();
  }

  expect(bytes).toBe(sent.length);
});

test('a cut holds back only its own sender, whose connections are found in one scan', async () => {
  const port = await lowPort();
  await using server = createServer((socket) => socket.pipe(socket)).listen(port, '127.0.0.1');
  await once(server, 'listening');
  const nodes = [port, 0, 0].map((raft, at) => {
    const ports = { raft, admin: 0, forwardReadWrite: 0, forwardReadOnly: 0 };
    return { id: `n${at + 1}`, peerHost: `127.0.1.${at + 1}`, ports } as ScratchNode;
  });
  let scans = 0;
  await using proxies = new LinkProxies();
  await proxies.open(nodes, (id) => {
    scans += Number(id === 'n2');
    return id === 'n2' ? process.pid : null;
  });
  const sockets = Array.from({ length: 50 }, () => connect(port, '127.0.1.1'));
  const echo = (): Promise<unknown> =>
    Promise.all(sockets.map((socket) => socket.write('x') && once(socket, 'data')));
  const cut = { to: 'n1', traffic: 'everything', lostPermille: 1000, delayMs: 0 } as const;
  await echo();

  await proxies.apply([{ ...cut, from: 'n3' }]);
  await echo();
  // A second scan follows if the kernel's table skipped a connection.
  expect(scans).toBeLessThanOrEqual(2);

  await proxies.apply([{ ...cut, from: 'n2' }]);
  const held = echo();
  expect(await proxies.prove()).toMatchObject([{ confirmed: true }]);
  expect(await Promise.race([held, 'held'])).toBe('held');
  await proxies.apply([]);
  await held;
});
