import type { LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { HostResolver, lookupBy } from '../../base/host-resolver.ts';
import { FakeClock } from '../support/fake-clock.ts';

const first = [{ address: '127.0.0.1', family: 4 }];
const second = [{ address: '127.0.0.2', family: 4 }];
const notFound = Object.assign(new Error('not found'), { code: 'ENOTFOUND' });

test('a name gets its newest address, and keeps it when DNS fails', async () => {
  const answers = [first, second];
  const resolver = new HostResolver(
    async () => answers.shift() ?? Promise.reject(notFound),
    new FakeClock(),
  );

  expect(await resolver.resolve('db')).toEqual({ addresses: first, fault: null });
  expect(await resolver.resolve('db')).toEqual({ addresses: second, fault: null });
  expect(await resolver.resolve('db')).toEqual({ addresses: second, fault: 'ENOTFOUND' });
});

test('a silent DNS delays only the first connection, and gets one query for a name', async () => {
  const clock = new FakeClock();
  const answer = Promise.withResolvers<LookupAddress[]>();
  let queries = 0;
  const resolver = new HostResolver(() => {
    queries += 1;
    return answer.promise;
  }, clock);
  resolver.remember('db', first);

  const waiting = resolver.resolve('db');
  clock.advance(200);

  expect(await waiting).toEqual({ addresses: first, fault: 'no answer' });
  expect(await resolver.resolve('db')).toEqual({ addresses: first, fault: 'no answer' });
  const patient = resolver.resolveWithin('db', 3000);
  answer.resolve(second);
  expect([await patient, queries]).toEqual([{ addresses: second, fault: null }, 1]);
});

test('a socket connects to the last good address, and without one its error names DNS', async () => {
  await using server = createServer((socket) => socket.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const resolver = new HostResolver(() => Promise.reject(notFound), new FakeClock());
  const lookup = lookupBy((host) => resolver.resolve(host));
  resolver.remember('known', first);

  for (const autoSelectFamily of [true, false])
    await once(connect({ host: 'known', port, lookup, autoSelectFamily }).resume(), 'end');
  await expect(once(connect({ host: 'new', port, lookup }), 'connect')).rejects.toThrow(
    'DNS does not resolve new (ENOTFOUND)',
  );
});
