import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { lowPort } from '../../support/low-port.ts';
import type { SiteNode } from '../../faults/site/cluster-files.ts';
import { LinkProxies } from '../../../fault-test/nemesis/link-proxies.ts';

test('a slow reader gets everything that was sent before the connection closed', async () => {
  const sent = Buffer.alloc(32 * 1024 * 1024);
  const port = await lowPort();
  await using server = createServer((socket) => socket.end(sent)).listen(port, '127.0.0.1');
  await once(server, 'listening');
  const ports = { admin: port, raft: 0, forwardReadWrite: 0, forwardReadOnly: 0 };
  const node = { id: 'n1', peerHost: '127.0.1.1', ports } as SiteNode;
  await using proxies = new LinkProxies([node], () => null);
  await proxies.open();

  let bytes = 0;
  for await (const chunk of connect(port, node.peerHost)) {
    bytes += chunk.length;
    await setImmediate();
  }

  expect(bytes).toBe(sent.length);
});
