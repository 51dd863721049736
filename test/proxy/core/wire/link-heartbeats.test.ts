import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type LinkEvent,
  LinkHeartbeats,
  windowBytes,
} from '../../../../proxy/core/wire/link-heartbeats.ts';

const silenceMs = 3000;

function heartbeat(): Uint8Array {
  return new LinkHeartbeats(silenceMs).tick() as Uint8Array;
}

function eventsOf(link: LinkHeartbeats, bytes: Uint8Array | null): readonly LinkEvent[] {
  const events: LinkEvent[] = [];
  link.receive(bytes ?? new Uint8Array());
  for (let event = link.next(); event; event = link.next()) events.push(event);
  return events;
}

function dataOf(events: readonly LinkEvent[]): Buffer {
  return Buffer.concat(events.flatMap((event) => (event.kind === 'data' ? [event.bytes] : [])));
}

function idlePair(): readonly [LinkHeartbeats, LinkHeartbeats] {
  const [dialer, acceptor] = [new LinkHeartbeats(silenceMs), new LinkHeartbeats(silenceMs)];
  eventsOf(acceptor, dialer.goodbye());
  eventsOf(dialer, acceptor.goodbye());
  return [dialer, acceptor];
}

test('bytes arrive unchanged between heartbeats, however the frames are cut', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array()), fc.integer({ min: 1, max: 20 }), (writes, size) => {
      const [sender, receiver] = [new LinkHeartbeats(silenceMs), new LinkHeartbeats(silenceMs)];
      const frames = writes.flatMap((bytes) => [...sender.send(bytes), heartbeat()]);
      const wire = Buffer.concat([...frames, sender.goodbye() ?? Buffer.of()]);
      const received: LinkEvent[] = [];
      for (let at = 0; at < wire.length; at += size)
        received.push(...eventsOf(receiver, wire.subarray(at, at + size)));

      expect(dataOf(received)).toEqual(Buffer.concat(writes));
      expect(received.at(-1)).toEqual({ kind: 'goodbye' });
    }),
  );
});

test.each([windowBytes, 20_000_000])(
  'after %i bytes, a sender waits until they are read',
  (length) => {
    const [sender, receiver] = [new LinkHeartbeats(silenceMs), new LinkHeartbeats(silenceMs)];
    const received = sender
      .send(new Uint8Array(length))
      .flatMap((piece) => eventsOf(receiver, piece));
    expect(dataOf(received).length).toBe(length);
    eventsOf(sender, heartbeat());
    expect(sender.maySend).toBe(false);

    for (let frame = receiver.credit(); frame; frame = receiver.credit()) eventsOf(sender, frame);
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

test('an idle link is silent sooner than a session', () => {
  const [link] = idlePair();
  expect([link.tick(), link.tick(), link.tick()].indexOf('silent')).toBe(2);
});

test('no session begins before both goodbyes, and no byte passes between two sessions', () => {
  const header = Uint8Array.of(1);
  const [busy, leaving] = [new LinkHeartbeats(silenceMs), new LinkHeartbeats(silenceMs)];
  leaving.goodbye();
  for (const link of [busy, leaving]) {
    expect(() => link.open(header)).toThrow();
    expect(eventsOf(link, idlePair()[0].open(header))[0]).toEqual({ kind: 'invalid' });
  }
  const stray = Buffer.concat(new LinkHeartbeats(silenceMs).send(header));
  expect(eventsOf(idlePair()[0], stray)[0]).toEqual({ kind: 'invalid' });
  const [dialer, acceptor] = idlePair();
  expect(eventsOf(acceptor, dialer.open(new Uint8Array(2000)))[0]).toEqual({ kind: 'invalid' });
});

test.each<[string, boolean, (dialer: LinkHeartbeats, acceptor: LinkHeartbeats) => unknown]>([
  ['only a heartbeat has arrived', true, (dialer) => eventsOf(dialer, heartbeat())],
  ['it has sent a byte', false, (dialer) => dialer.send(Uint8Array.of(1))],
  ['it has ended', false, (dialer) => dialer.goodbye()],
  ['it was answered', false, (dialer, acceptor) => eventsOf(dialer, acceptor.answer())],
  ['it was refused', false, (dialer, acceptor) => eventsOf(dialer, acceptor.goodbye())],
  [
    'it was greeted',
    false,
    (dialer, acceptor) => eventsOf(dialer, Buffer.concat(acceptor.send(Uint8Array.of(1)))),
  ],
])('whether a session may begin again on another link after %s: %s', (_what, mayBegin, act) => {
  const [dialer, acceptor] = idlePair();
  eventsOf(acceptor, dialer.open(Uint8Array.of(1)));
  act(dialer, acceptor);
  expect(dialer.mayBeginAgain).toBe(mayBegin);
});

/** One end of a link. Each byte that it sends, and each header, is the number of its session. */
class End {
  readonly link = new LinkHeartbeats(Number.POSITIVE_INFINITY);
  session = 0;
  /** Bytes by session. */
  readonly sent = [0];
  readonly received = [0];
  wire: Buffer = Buffer.of();
  #hasLeft = false;

  write(frame: Uint8Array | 'silent' | null): void {
    if (frame instanceof Uint8Array) this.wire = Buffer.concat([this.wire, frame]);
  }

  send(length: number): void {
    for (const piece of this.link.send(Buffer.alloc(length, this.session))) this.write(piece);
    if (!this.#hasLeft) this.sent[this.session] = (this.sent[this.session] ?? 0) + length;
  }

  /** Credit that follows the goodbye could arrive in the next session. */
  giveCredit(): void {
    const frame = this.link.credit();
    if (this.#hasLeft) expect(frame).toBeNull();
    this.write(frame);
  }

  leave(): void {
    this.#hasLeft = true;
    this.write(this.link.goodbye());
  }

  open(): void {
    if (!this.link.isIdle) return;
    this.#begin();
    this.write(this.link.open(Buffer.alloc(28, this.session)));
  }

  read(from: End, length: number): void {
    this.link.receive(from.wire.subarray(0, length));
    from.wire = from.wire.subarray(length);
    for (let event = this.link.next(); event; event = this.link.next()) this.#take(event);
  }

  #take(event: LinkEvent): void {
    expect(event.kind).not.toBe('invalid');
    if (event.kind === 'goodbye') this.leave();
    if (event.kind === 'open') {
      this.#begin();
      expect(Buffer.alloc(28, this.session).equals(event.header)).toBe(true);
    }
    if (event.kind === 'data') {
      expect(Buffer.alloc(event.bytes.length, this.session).equals(event.bytes)).toBe(true);
      this.received[this.session] = (this.received[this.session] ?? 0) + event.bytes.length;
    }
  }

  #begin(): void {
    this.session += 1;
    this.#hasLeft = false;
    this.sent.push(0);
    this.received.push(0);
  }
}

const acts = {
  send: (end: End, _other: End, size: number) => end.send(size),
  read: (end: End, other: End, size: number) => end.read(other, size),
  readAll: (end: End, other: End) => end.read(other, Number.POSITIVE_INFINITY),
  credit: (end: End) => end.giveCredit(),
  tick: (end: End) => end.write(end.link.tick()),
  answer: (end: End) => end.write(end.link.answer()),
  leave: (end: End) => end.leave(),
};

test('no byte and no credit of one session reaches the next, in any order of events', async () => {
  const step = fc.record({
    isDialer: fc.boolean(),
    act: fc.constantFrom(...Object.values(acts), acts.readAll, null),
    size: fc.constantFrom(1, 2, 3, 5, 30, 70_000),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
      const [dialer, acceptor] = [new End(), new End()];
      const settle = (): void => {
        for (const end of [acceptor, dialer, acceptor])
          acts.readAll(end, end === dialer ? acceptor : dialer);
      };
      for (const { act, isDialer, size } of steps)
        if (act === null) dialer.open();
        else if (isDialer) act(dialer, acceptor, size);
        else act(acceptor, dialer, size);
      dialer.leave();
      settle();
      dialer.open();
      settle();

      expect([dialer.received, acceptor.received]).toEqual([acceptor.sent, dialer.sent]);
      for (const { link } of [dialer, acceptor]) {
        expect(link.credit()).toBeNull();
        link.send(new Uint8Array(windowBytes - 1));
        expect(link.maySend).toBe(true);
        link.send(new Uint8Array(1));
        expect(link.maySend).toBe(false);
      }
    }),
    { seed: 103, numRuns: 200 },
  );
});
