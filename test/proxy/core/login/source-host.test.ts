import { expect, test } from 'vitest';
import { plainAddress } from '../../../../base/ip-address.ts';
import { mayKeep, routeLogin } from '../../../../proxy/core/login/login-route.ts';
import {
  addressAtServer,
  isOutOfReach,
  sourceHostsFor,
  strangerAddress,
} from '../../../../proxy/core/login/source-host.ts';

const alone = { ownAddresses: [], accountHosts: [] };

test('clients on this machine keep their address, all others share one', () => {
  expect(addressAtServer('127.0.0.9', alone)).toBe('127.0.0.9');
  expect(addressAtServer('10.0.0.9', alone)).toBe(strangerAddress);
  expect(addressAtServer('::1', alone)).toBe(strangerAddress);
  expect(addressAtServer(plainAddress('::ffff:127.0.0.9'), alone)).toBe('127.0.0.9');
  expect(plainAddress('FE80::1%eth0')).toBe('fe80::1');
});

test.each([
  ['10.0.0.5', [], '10.0.0.1'],
  ['10.0.0.5', ['%', '10.%', '10.0.0.0/24'], '10.0.0.1'],
  ['10.7.0.5', ['%', '10.%'], '10.7.0.1'],
  ['10.0.0.1', ['%', '10.0.0.1'], '10.0.0.1'],
  // An account for only this machine must not match its neighbours.
  ['10.0.0.5', ['%', '10.0.0.1'], '10.7.0.1'],
  ['10.0.0.5', ['%', '10.0.0.1', '10.7.%'], strangerAddress],
  ['10.9.0.5', ['%', '10.0.%', '10.7.%'], strangerAddress],
  // No local address matches the same accounts, so the one with the fewest differences is chosen.
  ['10.9.0.5', ['%', '10.%', '10.%.5', '10.0.%', '10.7.%'], '10.0.0.1'],
  ['192.168.0.9', ['%', '10.%'], strangerAddress],
  ['2001:db8::9', ['%', '10.%'], strangerAddress],
])(
  'the client %s, with accounts for %j, appears to the server as %s',
  (client, accountHosts, expected) => {
    const ownAddresses = ['10.7.0.1', '10.0.0.1'];
    expect(addressAtServer(client, { ownAddresses, accountHosts })).toBe(expected);
  },
);

const caller = { user: 'app', address: '10.0.0.5' };

/** Whether `app` may log in from 10.0.0.5 when it has accounts with these hosts. */
function mayLogIn(seenAddress: string, ...hosts: readonly string[]): boolean {
  const accounts = hosts.map((host) => ({ user: 'app', host, isSocketOnly: false }));
  return routeLogin(accounts, caller, [seenAddress]).sourceHost !== null;
}

test('a client gets the account that is for its own address, or none', () => {
  expect(mayLogIn(strangerAddress, '%')).toBe(true);
  expect(mayLogIn(strangerAddress, '%', '127.0.0.1', 'localhost', '10.0.0.6')).toBe(true);
  // The server would take another account than this client's own.
  expect(mayLogIn(strangerAddress, '%', '10.%')).toBe(false);
  expect(mayLogIn(strangerAddress, '%', '127.%')).toBe(false);
  expect(mayLogIn(strangerAddress, '127.0.0.0/8')).toBe(false);
  // A login that the server refuses anyway is passed on.
  expect(mayLogIn(strangerAddress, '10.%')).toBe(true);
  expect(mayLogIn(strangerAddress)).toBe(true);

  expect(mayLogIn('10.0.0.1', '%', '10.%')).toBe(true);
  expect(mayLogIn('10.0.0.1', '%', '10.0.0.1')).toBe(false);
  expect(mayLogIn('10.0.0.1', '%', '10.0.0.5')).toBe(false);
});

test('a client keeps only an account that is for its own name and address', () => {
  const chosen = { user: 'app', host: '10.%', loginName: 'app' };
  expect(mayKeep(chosen, [], caller)).toBe(true);
  expect(mayKeep({ ...chosen, host: '10.0.0.1' }, [], caller)).toBe(false);
  expect(mayKeep({ ...chosen, loginName: 'other' }, [], caller)).toBe(false);

  const local = { ...chosen, host: 'localhost' };
  const near = { user: 'app', address: '127.0.0.1' };
  expect(mayKeep(local, [{ ...local, isSocketOnly: false }], near)).toBe(true);
  expect(mayKeep(local, [{ ...local, isSocketOnly: false }], caller)).toBe(false);
  expect(mayKeep(local, [{ ...local, isSocketOnly: true }], near)).toBe(false);
  expect(mayKeep(local, [], near)).toBe(false);
});

test('the socket is for loopback clients, and comes first if no account needs their address', () => {
  const sourceHosts = (client: string, ...accountHosts: string[]) =>
    sourceHostsFor(client, { ownAddresses: [], accountHosts });
  expect(sourceHosts('10.0.0.5', '%', 'localhost')).not.toContain('localhost');
  expect(sourceHosts('127.0.0.1', '%', 'localhost')[0]).toBe('localhost');
  expect(sourceHosts('127.0.0.1', '%').at(-1)).toBe('localhost');
  expect(sourceHosts('127.0.0.1', '127.%', 'localhost')[0]).toBe('127.0.0.1');
});

test.each([
  ['%', false],
  ['', false],
  ['127.0.0.1', false],
  ['127.0.0.0/8', false],
  ['1%', false],
  ['10.%', false],
  ['10.0.0.0/8', false],
  ['10.9.%', true],
  ['192.168.1.7', true],
  ['2001:db8::1', true],
  ['localhost', false],
  ['%.example.com', true],
])('nobody can reach an account with the host %j: %s', (host, isLost) => {
  expect(isOutOfReach(host, ['10.0.0.1'])).toBe(isLost);
});
