import { expect, test } from 'vitest';
import { addressText, isHost, ownAddress, plainHost } from '../../base/host.ts';

test('a host is an IP address or a name, with nothing around it', () => {
  const hosts = ['10.0.0.1', '::1', 'fe80::1%eth0', 'db-1.example.com', 'node_1'];
  const others = [
    '',
    'http://db-1',
    'db-1:7104',
    '[::1]',
    '10.0.0.300',
    'db 1',
    'a@b',
    'a/b',
    'bücher.test',
  ];
  expect(hosts.filter((host) => !isHost(host))).toEqual([]);
  expect(others.filter(isHost)).toEqual([]);
});

test('one address has one text, however it is written', () => {
  expect(plainHost('0:0:0:0:0:0:0:1')).toBe('::1');
  expect(plainHost('DB-1.Example.com')).toBe('db-1.example.com');
  expect(plainHost('FE80::1%eth0')).toBe('fe80::1%eth0');
});

test('a wildcard listener is reached on the loopback address of the same family', () => {
  expect(['0.0.0.0', '::', '0::0', '::1', 'db-1'].map(ownAddress)).toEqual([
    ...['127.0.0.1', '::1', '::1', '::1', 'db-1'],
  ]);
});

test('an IPv6 address is written in brackets before its port', () => {
  expect(addressText('::1', 7104)).toBe('[::1]:7104');
  expect(addressText('10.0.0.1', 7104)).toBe('10.0.0.1:7104');
});
