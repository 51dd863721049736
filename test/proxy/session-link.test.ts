import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { windowBytes } from '../../proxy/core/wire/link-heartbeats.ts';
import { ForwardingLink } from '../../proxy/worker/forwarding-link.ts';
import { SessionLink } from '../../proxy/worker/session-link.ts';
import { FakeClock } from '../support/fake-clock.ts';

function linkOn(socket: Socket): SessionLink {
  const session = new SessionLink();
  const link = new ForwardingLink(socket.setNoDelay(), {
    peer: 'n2',
    clock: new FakeClock(),
    silenceMs: 1000,
    hasOutageEnded: () => false,
    onSilent: () => undefined,
  });
  link.carry(session);
  onTestFinished(() => void session.destroy());
  return session;
}

async function linkedPair() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const sender = linkOn(connect((server.address() as AddressInfo).port, '127.0.0.1'));
  const [accepted] = await once(server, 'connection');
  server.close();
  return { sender, receiver: linkOn(accepted) };
}

test.each([1, 3, Infinity])(
  'all bytes arrive in order, with a pause after %d reads',
  async (reads) => {
    const { sender, receiver } = await linkedPair();
    const sizes = [1, 700, 5000, 3, 70_000, 40, 3_000_000];
    const sent = Array.from({ length: 50 }, (_, nth) => randomBytes(sizes[nth % 7] ?? 0));
    const received: Uint8Array[] = [];
    receiver.on('data', (bytes) => {
      if (received.push(bytes) % reads > 0) return;
      receiver.pause();
      void setImmediate().then(() => receiver.resume());
    });
    for (const [nth, bytes] of sent.entries()) {
      if (nth % 10 === 3) sender.cork();
      sender.write(bytes);
      if (nth % 10 === 5) sender.uncork();
      if (nth % 10 === 9 && sender.writableNeedDrain) await once(sender, 'drain');
      await setImmediate();
    }
    sender.end();
    await once(receiver, 'end');
    expect(Buffer.concat(received).equals(Buffer.concat(sent))).toBe(true);
  },
);

test('a paused reader makes its sender wait after one window, within the 1 MiB of a session', async () => {
  const { sender, receiver } = await linkedPair();
  receiver.once('data', () => receiver.pause());
  const piece = new Uint8Array(16 * 1024);
  let written = 0;
  for (; written < 2 * windowBytes && sender.write(piece); written += piece.length)
    await setImmediate();
  // The stream at each end buffers 64 KiB. The sockets of a session take the rest of its 1 MiB.
  expect(written).toBeLessThanOrEqual(windowBytes + 128 * 1024);
  expect(written).toBeLessThanOrEqual(640 * 1024);
  receiver.resume();
  await once(sender, 'drain');
});
