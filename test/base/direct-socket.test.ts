import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { bypassStreams, enableDirectSockets } from '../../base/direct-socket.ts';

async function connectedPair() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const sender = connect((server.address() as AddressInfo).port, '127.0.0.1');
  bypassStreams(sender);
  const [accepted] = await Promise.all([once(server, 'connection'), once(sender, 'connect')]);
  const receiver: Socket = accepted[0];
  bypassStreams(receiver);
  server.close();
  onTestFinished(() => {
    sender.destroy();
    receiver.destroy();
  });
  return { sender, receiver };
}

test('before the trial, a socket stays a stream', async () => {
  const { sender, receiver } = await connectedPair();
  sender.write(Uint8Array.of(7));
  expect(await once(receiver, 'data')).toEqual([Buffer.of(7)]);
  expect(sender.bytesWritten).toBe(1);
});

describe('a socket that bypasses the streams', () => {
  beforeAll(async () => expect(await enableDirectSockets()).toBe(true));

  test('keeps all bytes in order through pauses, corks and full buffers', async () => {
    const { sender, receiver } = await connectedPair();
    const sizes = [1, 700, 5000, 3, 70_000, 40, 3_000_000];
    const sent = Array.from({ length: 70 }, (_, nth) => randomBytes(sizes[nth % 7] ?? 0));
    const received: Uint8Array[] = [];
    receiver.on('data', (bytes) => {
      if (received.push(bytes) % 3 > 0) return;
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
    expect(sender.bytesWritten).toBeLessThan(Buffer.concat(sent).length);
  });

  test('holds little while it is paused, and makes its sender wait', async () => {
    const { sender, receiver } = await connectedPair();
    receiver.on('data', () => undefined).pause();
    while (sender.write(new Uint8Array(16 * 1024))) await setImmediate();
    expect(receiver.readableLength).toBeLessThanOrEqual(128 * 1024);
    expect(sender.writableLength).toBeLessThanOrEqual(128 * 1024);
    receiver.resume();
    await once(sender, 'drain');
  });

  test('notices a reset while it is paused', async () => {
    const { sender, receiver } = await connectedPair();
    receiver.on('data', () => undefined).pause();
    sender.resetAndDestroy();
    expect(await once(receiver, 'error')).toMatchObject([{ code: 'ECONNRESET' }]);
  });

  test('never writes to its descriptor once another socket may have it', async () => {
    const old = await connectedPair();
    await Promise.all(Object.values(old).map((socket) => once(socket.destroy(), 'close')));
    const { sender, receiver } = await connectedPair();
    expect(old.sender.write(Uint8Array.of(1))).toBe(false);
    sender.write(Uint8Array.of(2));
    expect(await once(receiver, 'data')).toEqual([Uint8Array.of(2)]);
  });
});
