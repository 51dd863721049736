import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, utf8 } from '../../../../base/bytes.ts';
import {
  balancedOrigin,
  readProxyHeader,
  writeProxyHeader,
} from '../../../../proxy/core/login/proxy-header.ts';
import { mustReach } from '../../../support/must-reach.ts';

// The forms of the PROXY protocol, as its specification has them.

test.each([
  ['PROXY TCP4 192.168.0.1 192.168.0.11 56324 443\r\n', '192.168.0.1', 56324],
  ['PROXY TCP6 2001:DB8::1 ::1 65535 65535\r\n', '2001:db8::1', 65535],
  ['PROXY TCP6 ::ffff:10.0.0.5 ::1 1 1\r\n', '10.0.0.5', 1],
])('%j names the client', (text, address, port) => {
  const header = { kind: 'client', origin: { address, port }, bytes: text.length };
  expect(readProxyHeader(utf8(`${text}and more`))).toEqual(header);
  for (let length = 0; length < text.length; length += 1) {
    expect(readProxyHeader(utf8(text.slice(0, length)))).toEqual({ kind: 'incomplete' });
  }
});

test.each(['PROXY UNKNOWN\r\n', 'PROXY UNKNOWN ffff:f...f:ffff ffff:f...f:ffff 65535 65535\r\n'])(
  "%j marks the connection as the sender's own",
  (text) => {
    expect(readProxyHeader(utf8(text))).toEqual({ kind: 'sender', bytes: text.length });
  },
);

test.each([
  'GET / HTTP/1.1\r\n',
  'PROXY TCP4 192.168.0.256 192.168.0.11 1 1\r\n',
  'PROXY TCP4 2001:db8::1 ::1 1 1\r\n',
  'PROXY TCP6 10.0.0.1 10.0.0.1 1 1\r\n',
  'PROXY TCP4 192.168.0.1 192.168.0.11 65536 1\r\n',
  'PROXY TCP4 192.168.0.1\r\n',
  `PROXY ${'x'.repeat(200)}`,
  '\r\n\r\n\0\r\nQUIT\n\x31\x11\0\x0c            ',
  '\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x04    ',
  '\r\n\r\n\0\r\nQUIT\n\x21\x31\0\x0c            ',
])('%j is not a valid header', (text) => {
  expect(readProxyHeader(utf8(text))).toEqual({ kind: 'invalid' });
});

test('the header of a health check names no client', () => {
  const local = utf8('\r\n\r\n\0\r\nQUIT\n\x20\0\0\0');
  expect(readProxyHeader(local)).toEqual({ kind: 'sender', bytes: 16 });
});

test("the client's address in a header that one node writes is read by another", async () => {
  const address = fc.oneof(
    fc.ipV4(),
    fc.ipV6().map((text) => new URL(`http://[${text}]`).hostname.slice(1, -1)),
  );
  const reach = mustReach({ ipv4: 20, ipv6: 20 });
  await fc.assert(
    fc.property(address, fc.nat(65_535), (text, port) => {
      const written = writeProxyHeader({ address: text, port });
      const read = readProxyHeader(concatBytes([written, utf8('more')]));
      expect(read).toMatchObject({ kind: 'client', bytes: written.length });
      if (read.kind !== 'client' || text.startsWith('::ffff:')) return;
      reach(text.includes(':') ? 'ipv6' : 'ipv4');
      expect(read.origin).toEqual({ address: text, port });
    }),
  );
});

test.for([
  '127.0.0.1',
  '127.000.0.01',
  '127.8.9.1',
  '::1',
  '0:0:0:0:0:0:0:1',
  '::0.0.0.1',
  '::ffff:7f00:1',
  '0::ffff:127.0.0.1',
])("the client %s is local only if its load balancer is on the node's loopback", (address) => {
  const [client, remote] = [
    { address, port: 1 },
    { address: '10.0.0.9', port: 2 },
  ];
  expect(balancedOrigin(client, remote)).toEqual(remote);
  expect(balancedOrigin(client, { address: '127.0.0.7', port: 2 })).toEqual(client);
});

test.for(['10.0.0.127', '2001:db8::1', '::10'])('the client %s keeps its address', (address) => {
  expect(balancedOrigin({ address, port: 1 }, { address: '10.0.0.9', port: 2 }).address).toBe(
    address,
  );
});

test('a header says whether a binlog port relays the session', () => {
  const origin = { address: '10.0.0.7', port: 4242 };
  const written = writeProxyHeader(origin, { isRelayed: true });
  expect(readProxyHeader(written)).toEqual({
    kind: 'client',
    origin: { ...origin, isRelayed: true },
    bytes: written.length,
  });
});
