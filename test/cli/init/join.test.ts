import { expect, test } from 'vitest';
import { memberHere } from '../../../cli/init/join.ts';

const ports = { raftPort: 1, adminPort: 2, forwardReadWritePort: 3, forwardReadOnlyPort: 4 };

/** Which member a machine with these addresses is, where db1 invites. */
function here(own: readonly string[], addresses: readonly string[]): string {
  const members = addresses.map((address, at) => ({
    member: { id: `n${at + 1}`, host: `db${at + 1}`, ...ports },
    addresses: [address],
  }));
  return memberHere(members, { own, inviter: 'n1' });
}

test('a host is the member that has its address, also where its own name is loopback', () => {
  expect(here(['127.0.0.1', '10.0.0.2'], ['10.0.0.1', '10.0.0.2', '10.0.0.3'])).toBe('n2');
  expect(here(['127.0.0.1', '10.0.0.3'], ['10.0.0.1', '10.0.0.2', '127.0.1.1'])).toBe('n3');
});

test('the wrong host, a host that is not a member, and an ambiguous host each get their own error', () => {
  const three = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
  expect(() => here(['10.0.0.1'], three)).toThrow('this is the inviting host n1');
  expect(() => here(['10.0.0.9'], three)).toThrow('no member has an address of this machine');
  expect(() => here(['10.0.0.2', '10.0.0.3'], three)).toThrow('n2 and n3 have an address');
  expect(() => here([], ['127.0.0.1', '127.0.0.1'])).toThrow("name this host's node with --node");
});
