import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import tls from 'node:tls';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { bypassStreams, enableDirectSockets } from '../../base/direct-socket.ts';
import { TlsAcceptor } from '../../base/tls-acceptor.ts';
import { authorityCertificate, newAuthority, pemOf } from '../../base/x509.ts';

/** Dials and accepts over TCP, as a node does. */
async function connectedPair(kind: 'plain' | 'tls') {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const dialed = connect((server.address() as AddressInfo).port, '127.0.0.1');
  if (kind === 'plain') bypassStreams(dialed);
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(dialed, 'connect')]);
  server.close();
  // The port of clients bypasses the streams before it knows whether they want TLS.
  bypassStreams(accepted);
  const [sender, receiver] = kind === 'tls' ? await secure(dialed, accepted) : [dialed, accepted];
  onTestFinished(() => {
    sender.destroy();
    receiver.destroy();
  });
  return { sender: sender as Socket, receiver: receiver as Socket, dialed };
}

async function secure(dialed: Socket, accepted: Socket): Promise<[Socket, Socket]> {
  const authority = newAuthority('test');
  const cert = authorityCertificate(authority);
  const acceptor = new TlsAcceptor({ cert, key: pemOf(authority.privateKey) }, () => undefined);
  const sender = tls.connect({ socket: dialed, rejectUnauthorized: false });
  const [receiver] = await Promise.all([
    new Promise<Socket>((resolve) => acceptor.accept(accepted, resolve)),
    once(sender, 'secureConnect'),
  ]);
  for (const socket of [sender, receiver]) bypassStreams(socket);
  return [sender, receiver];
}

async function warningsOfTrial(): Promise<unknown[]> {
  const warnings: unknown[] = [];
  await enableDirectSockets({ warn: (event, fields) => warnings.push({ event, ...fields }) });
  return warnings;
}

test('if the trial fails only under TLS, that is logged, and every socket stays a stream', async () => {
  const { DEFAULT_MAX_VERSION } = tls;
  tls.DEFAULT_MAX_VERSION = 'TLSv1.1';
  const warnings = await warningsOfTrial();
  tls.DEFAULT_MAX_VERSION = DEFAULT_MAX_VERSION;

  expect(warnings).toMatchObject([
    { event: 'direct-sockets-off', reason: expect.stringMatching(/^tls: /) },
  ]);
  const { sender, receiver } = await connectedPair('plain');
  sender.write(Uint8Array.of(7));
  expect(await once(receiver, 'data')).toEqual([Buffer.of(7)]);
  expect(sender.bytesWritten).toBe(1);
});

describe.each(['plain', 'tls'] as const)('a %s socket that bypasses the streams', (kind) => {
  beforeAll(async () => expect(await warningsOfTrial()).toEqual([]));

  test('keeps all bytes in order through pauses, corks and full buffers', async () => {
    const { sender, receiver } = await connectedPair(kind);
    const sizes = [1, 700, 5000, 3, 70_000, 40, 3_000_000];
    const sent = Array.from({ length: 70 }, (_, nth) => randomBytes(sizes[nth % 7] ?? 0));
    const received: Uint8Array[] = [];
    receiver.on('data', (bytes: Buffer) => {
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
    if (kind === 'plain') expect(sender.bytesWritten).toBeLessThan(Buffer.concat(sent).length);
  });

  test('holds little while it is paused, and makes its sender wait', async () => {
    const { sender, receiver } = await connectedPair(kind);
    receiver.on('data', () => undefined).pause();
    while (sender.write(new Uint8Array(16 * 1024))) await setImmediate();
    expect(receiver.readableLength).toBeLessThanOrEqual(128 * 1024);
    expect(sender.writableLength).toBeLessThanOrEqual(128 * 1024);
    receiver.resume();
    await once(sender, 'drain');
  });

  test('notices a reset while it is paused', async () => {
    const { dialed, receiver } = await connectedPair(kind);
    receiver.on('data', () => undefined).pause();
    const errors: Error[] = [];
    receiver.on('error', (error) => errors.push(error));
    dialed.resetAndDestroy();
    await new Promise((resolve) => receiver.once('close', resolve));
    // Under TLS, Node's own streams may report such a reset as an end.
    if (kind === 'plain') expect(errors).toMatchObject([{ code: 'ECONNRESET' }]);
    expect(receiver.destroyed).toBe(true);
  });

  test('never writes to its descriptor once another socket may have it', async () => {
    const old = await connectedPair(kind);
    await Promise.all([old.sender, old.receiver].map((socket) => once(socket.destroy(), 'close')));
    const { sender, receiver } = await connectedPair(kind);
    expect(old.sender.write(Uint8Array.of(1))).toBe(false);
    sender.write(Uint8Array.of(2));
    expect(await once(receiver, 'data')).toEqual([Uint8Array.of(2)]);
  });
});
