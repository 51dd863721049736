import { expect, test } from 'vitest';
import { Bridge } from '../../../../mysql-bridge/replication/role/bridge.ts';
import { FakeWorld, fakeOptions, settle } from './bridge-fakes.ts';

test.each(['follow', 'lead'] as const)(
  'the connection for events is closed before MySQL shuts down, which would wait for it: %s',
  async (role) => {
    const world = new FakeWorld();
    const manager = {
      prepare: () => Promise.resolve(),
      start: () => Promise.resolve(),
      stop: () => world.calls.record('close-events'),
    };
    const bridge = new Bridge({ ...world.parts, createEventManager: () => manager }, fakeOptions);
    await bridge.open();
    world.follow(2);
    await settle();
    world[role](3);
    await settle();
    world.calls.taken();

    await bridge.close();

    const stops = world.calls.taken().filter((call) => /close-events|graceful-stop/.test(call));
    expect(stops.slice(0, 2)).toEqual(['close-events', 'graceful-stop']);
  },
);
