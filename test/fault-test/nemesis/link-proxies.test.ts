import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { LinkProxies } from '../../../fault-test/nemesis/link-proxies.ts';
import type { ScratchNode } from '../../../tools/scratch/scratch-files.ts';
import { lowPort } from '../../support/low-port.ts';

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
