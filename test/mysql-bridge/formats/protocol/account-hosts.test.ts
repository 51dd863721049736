import { expect, test } from 'vitest';
import {
  accountsFor,
  matchesHost,
} from '../../../../mysql-bridge/formats/protocol/account-hosts.ts';

// Examples of MySQL's manual ("Specifying Account Names", "Access Control, Stage 1"), and what
// MySQL 9.7 answered where the manual is silent.

test.each([
  ['%', '198.51.100.177', true],
  ['', '198.51.100.177', true],
  ['198.51.100.177', '198.51.100.177', true],
  ['198.51.100.177', '198.51.100.17', false],
  ['198.51.100.%', '198.51.100.177', true],
  ['198.51.100.%', '198.51.101.177', false],
  ['198.51.100.0/255.255.255.0', '198.51.100.255', true],
  ['198.51.100.0/255.255.255.0', '198.51.101.0', false],
  ['198.51.100.2', '198.51.100.2', true],
  ['198.0.0.0/255.0.0.0', '198.9.9.9', true],
  ['198.51.0.0/255.255.0.0', '198.52.0.1', false],
  ['198.51.100.0/24', '198.51.100.1', true],
  ['198.51.100.0/24', '198.51.0.1', false],
  ['198.51.100.4/30', '198.51.100.7', true],
  ['198.51.100.4/30', '198.51.100.8', false],
  // A network with host bits set matches no address.
  ['198.51.100.1/24', '198.51.100.1', false],
  ['198.51.100.1/255.255.255.0', '198.51.100.1', false],
  ['198.51.0.0/255.0.255.0', '198.51.0.1', false],
  // MySQL 8.4 admits this client.
  ['0.0.0.0/0', '198.51.100.1', true],
  ['198.51.100.1/0', '198.51.100.1', false],
  ['0.0.0.0/1', '10.0.0.1', true],
  ['0.0.0.0/128.0.0.0', '10.0.0.1', true],
  ['0.0.0.0/1', '198.51.100.1', false],
  ['0.0.0.0/0.0.0.0', '10.0.0.1', false],
  ['198.051.0100.0/+024', '198.51.100.1', true],
  ['198.51.100.0/24/24', '198.51.100.1', false],
  ['198.51.100.0/33', '198.51.100.1', false],
  ['198.51.100._', '198.51.100.7', true],
  ['198.51.100._', '198.51.100.77', false],
  ['198.51.100.%_7', '198.51.100.7', true],
  ['198.51.100.7%_', '198.51.100.7', false],
  ['%.7', '198.51.100.7', true],
  ['%1%1%0%', '198.51.100.1', true],
  ['%1%1%2%', '198.51.100.1', false],
  ['198\\_51', '198_51', true],
  ['198\\_51', '198.51', false],
  ['2001:db8::1', '2001:db8::1', true],
  ['2001:DB8::%', '2001:db8::17', true],
  ['2001:db8::1', '2001:db8::17', false],
  ['localhost', '127.0.0.1', false],
  ['%.example.com', '198.51.100.1', false],
])('the host part %j and the address %s: %s', (host, address, isMatch) => {
  expect(matchesHost(host, address)).toBe(isMatch);
});

test('a pattern with many wildcards is matched without exponential backtracking', () => {
  // Trying every combination would never finish.
  expect(matchesHost(`${'%1'.repeat(120)}x`, '1'.repeat(45))).toBe(false);
});

test('of several accounts the most specific host is taken, then the named user', () => {
  const order = [
    '127.0.0.5',
    '127.0.0.5%',
    '127.0.0.5/32',
    '127.0.0.0/24',
    '127.0.0.0/8',
    '127.0.0.0/255.255.255.0',
    '127.0.0.0/255.0.0.0',
    '0.0.0.0/1',
    '127.0.0.%',
    '127.0.%.5',
    '127.%',
    '%.5',
    '%',
    '',
  ];
  let left = order.toReversed().flatMap((host) => [
    { user: '', host },
    { user: 'app', host },
  ]);
  const taken: string[] = [];
  while (left.length > 0) {
    const [best, ...others] = accountsFor(left, { user: 'app', address: '127.0.0.5' });
    expect(others).toEqual([]);
    taken.push(`${best?.user}@${best?.host}`);
    left = left.filter((account) => account !== best);
  }
  expect(taken).toEqual(order.flatMap((host) => [`app@${host}`, `@${host}`]));
});

test.each([
  ['10.1.2.0/24', '10.0.0.0/8'],
  ['%', '0.0.0.0/0'],
])('%s comes before %s, which MySQL 8 may choose all the same', (...hosts) => {
  const accounts = hosts.map((host) => ({ user: 'app', host }));
  const client = { user: 'app', address: '10.1.2.3' };

  expect(accountsFor(accounts, client)).toEqual(accounts.slice(0, 1));
  expect(accountsFor(accounts, client, true)).toEqual(accounts);
});

test("another user's account is never taken", () => {
  const accounts = [{ user: 'other', host: '%' }];
  expect(accountsFor(accounts, { user: 'app', address: '127.0.0.5' })).toEqual([]);
});
