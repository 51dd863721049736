import { expect, test } from 'vitest';
import type { PortAnswer } from '../../../base/dial-port.ts';
import { OutageWatch } from '../../../raft/tcp/outage-watch.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** A watch whose peer's host answers probes as `port` says. It leaves out the sockets. */
class Link {
  port: PortAnswer['kind'] = 'open';
  roundTripMs = 1;
  probes = 0;
  redials = 0;
  readonly #clock = new FakeClock();
  readonly watch = new OutageWatch({
    clock: this.#clock,
    probe: async (timeoutMs) => {
      const kind = this.port;
      this.probes += 1;
      await this.#clock.delay(kind === 'silent' ? timeoutMs : this.roundTripMs);
      return { kind };
    },
    onOver: () => {
      this.redials += 1;
    },
  });

  /** Sends a heartbeat every 100 ms. */
  async beat(ms: number, { isHeard = false } = {}): Promise<void> {
    for (let passed = 0; passed < ms; passed += 100) {
      this.watch.sent();
      if (isHeard) this.watch.heard();
      this.#clock.advance(100);
      await new Promise(setImmediate);
    }
  }
}

async function afterOutage(ms: number): Promise<Link> {
  const link = new Link();
  link.port = 'silent';
  await link.beat(ms);
  link.port = 'open';
  return link;
}

test('a peer that answers is never probed', async () => {
  const link = new Link();

  await link.beat(3000, { isHeard: true });

  expect(link.probes).toBe(0);
});

test.each([false, true])(
  'the end of an outage is reported once, within 200 ms (the peer is heard first: %s)',
  async (isHeard) => {
    const link = await afterOutage(2100);
    expect(link.redials).toBe(0);

    await link.beat(200, { isHeard });
    expect(link.redials).toBe(1);
    await link.beat(3000, { isHeard });

    expect(link.redials).toBe(1);
  },
);

test.each([1, 500])('a stalled peer, %i ms away, keeps its connection', async (roundTripMs) => {
  const link = new Link();
  link.roundTripMs = roundTripMs;

  await link.beat(10_000);

  expect([link.probes, link.redials]).toEqual([Math.ceil(roundTripMs / 200), 0]);
});

test('a connection that was made after the outage is kept', async () => {
  const link = await afterOutage(2000);

  link.watch.connected();
  await link.beat(1000);

  expect(link.redials).toBe(0);
});

test('a host that stays away is probed for 15 s only', async () => {
  expect((await afterOutage(60_000)).probes).toBe(75);
});
