import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { dialPort } from '../../../base/dial-port.ts';
import { ForwardingWatch } from '../../../node/status/forwarding-watch.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const member = {
  id: 'n2',
  host: 'db2',
  raftPort: 4,
  adminPort: 5,
  forwardReadWritePort: 8,
  forwardReadOnlyPort: 9,
};

/** The number of faults after each attempt. Only the read-write port is ever blocked. */
async function faultsAfter(states: readonly ('open' | 'blocked' | 'down')[]): Promise<number[]> {
  const clock = new FakeClock();
  const counts: number[] = [];
  const watch = new ForwardingWatch({
    members: [member],
    peers: () => [
      {
        id: 'n2',
        kind: 'voter',
        isConnected: states[counts.length] !== 'down',
      } as RaftStatus['peers'][number],
    ],
    dial: ({ port }) => {
      const isOpen = port === 9 || states[counts.length] === 'open';
      return Promise.resolve({ port, kind: isOpen ? 'open' : 'silent', reason: '' });
    },
    onChange: () => undefined,
    clock,
  });
  while (counts.length < states.length) {
    clock.advance(500);
    watch.check();
    await turn();
    counts.push(watch.faults.length);
  }
  return counts;
}

test('failures that do not follow each other are not a fault', async () => {
  expect(await faultsAfter(['blocked', 'blocked', 'open', 'blocked'])).toEqual([0, 0, 0, 0]);
});

test.each(['open', 'down'] as const)('a fault ends as soon as the peer is %s', async (last) => {
  expect(await faultsAfter(['blocked', 'blocked', 'blocked', last])).toEqual([0, 0, 1, 0]);
});

// docs/known-issues.md, "Networks".
test.fails('a port that accepts connections and drops their data does not count as open', async () => {
  await using server = createServer((socket) => socket.on('error', () => undefined).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;

  expect((await dialPort({ host: '127.0.0.1', port }, 60_000)).kind).not.toBe('open');
});
