import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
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

/** Watches a port that does this with the first bytes, until it passes or has a fault. */
async function faultsBehind(
  onData: (socket: Socket) => void,
  waitMs = 60_000,
): Promise<readonly string[]> {
  await using server = createServer((socket) =>
    socket.on('error', () => undefined).on('data', () => onData(socket)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const decided = Promise.withResolvers<void>();
  const watch = new ForwardingWatch({
    members: [{ ...member, host: '127.0.0.1', forwardReadWritePort: port }],
    peers: () => [{ id: 'n2', kind: 'voter', isConnected: true } as RaftStatus['peers'][number]],
    dial: async (at, _timeoutMs, probe) => {
      if (at.port !== port) return { port: at.port, kind: 'open', reason: '' };
      const answer = await dialPort(at, waitMs, probe);
      if (answer.kind === 'open') decided.resolve();
      return answer;
    },
    onChange: decided.resolve,
    clock: new SystemClock(),
  });
  watch.check();
  await decided.promise;
  watch.close();
  return watch.faults.map(({ reason }) => reason);
}

test('a port that accepts connections and drops their data does not count as open', async () => {
  expect(await faultsBehind(() => undefined, 100)).toEqual(['no answer']);
});

test.each(['destroy', 'resetAndDestroy'] as const)(
  'a port that reacts with %s is open',
  async (how) => {
    expect(await faultsBehind((socket) => socket[how]())).toEqual([]);
  },
);
