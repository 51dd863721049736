import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  goodbyeFrame,
  LinkHeartbeats,
  windowBytes,
} from '../../../../proxy/core/wire/link-heartbeats.ts';

const silenceMs = 3000;

function heartbeat(): Uint8Array {
  return new LinkHeartbeats(silenceMs).tick() as Uint8Array;
}

test('bytes arrive unchanged between heartbeats, however the frames are cut', () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array()), fc.integer({ min: 1, max: 20 }), (writes, size) => {
      const [sender, receiver] = [new LinkHeartbeats(silenceMs), new LinkHeartbeats(silenceMs)];
      const frames = writes.flatMap((bytes) => [...sender.send(bytes), heartbeat()]);
      const wire = Buffer.concat([...frames, goodbyeFrame]);
      const received: Uint8Array[] = [];
      for (let at = 0; at < wire.length; at += size)
        received.push(...receiver.receive(wire.subarray(at, at + size)));

      expect(Buffer.concat(received)).toEqual(Buffer.concat(writes));
      expect(receiver.hasPeerLeft).toBe(true);
    }),
  );
});

test.each([windowBytes, 20_000_000])(
  'after %i bytes, a sender waits until they are read',
  (length) => {
    const [sender, receiver] = [new LinkHeartbeats(silenceMs), new LinkHeartbeats(silenceMs)];
    const received = sender
      .send(new Uint8Array(length))
      .flatMap((piece) => receiver.receive(piece));
    expect(received.reduce((sum, part) => sum + part.length, 0)).toBe(length);
    sender.receive(heartbeat());
    expect(sender.maySend).toBe(false);

    for (let frame = receiver.credit(); frame; frame = receiver.credit()) sender.receive(frame);
    expect(sender.maySend).toBe(true);
  },
);

test('a link is silent only after the whole time without a byte', () => {
  const link = new LinkHeartbeats(silenceMs);
  expect([link.tick(), link.tick(), link.tick()]).not.toContain('silent');
  link.receive(heartbeat().subarray(0, 1));
  expect([link.tick(), link.tick(), link.tick()]).not.toContain('silent');
  expect(link.tick()).toBe('silent');
});

test('after an outage of ten seconds, a link waits for a retransmission that takes as long again', () => {
  const link = new LinkHeartbeats(15_000);
  const ticks = Array.from({ length: 30 }, (_, second) => link.tick(second >= 10));
  expect(ticks.indexOf('silent')).toBe(22);
});
