import * as fc from 'fast-check';
import { pack } from 'msgpackr';
import { expect, test } from 'vitest';
import { logIndex, type NodeId } from '../../../raft/core/types.ts';
import {
  decodeAnswer,
  encodeAnswer,
  encodeHello,
  type Hello,
  type HelloVerdict,
  validateHello,
} from '../../../raft/tcp/handshake.ts';
import type { Channel } from '../../../raft/tcp/link-security.ts';
import { plainWireVersion, wireVersion } from '../../../raft/tcp/wire-codec.ts';
import { anyBytes } from '../../support/any-bytes.ts';
import { mustReach } from '../../support/must-reach.ts';
import { n1, n2, n3 } from '../shell-fakes.ts';

const cluster = { clusterId: 'c1', fingerprint: 'f1', initialMembers: 'm1' };
const here = { ...cluster, self: n1 };
const membershipIndex = logIndex(7);
const address = { host: '10.0.0.2', port: 7204 };
const hello: Hello = {
  wireVersion: plainWireVersion,
  ...cluster,
  from: n2,
  to: n1,
  address,
  membershipIndex,
  plainLinks: 'refused',
  origin: 'unsaid',
};
const plain: Channel = { kind: 'plain', isAllowed: true };

/** Validates a plaintext hello at a node that still allows plaintext. */
function validated(called: Hello, at: Parameters<typeof validateHello>[1] = here): HelloVerdict {
  return validateHello(encodeHello(called, 'plain'), at, plain);
}

test('a node of the same cluster and settings is accepted, and says where it is', () => {
  expect(validated(hello)).toEqual({
    kind: 'accepted',
    from: n2,
    address,
    membershipIndex: null,
    plainLinks: null,
    origin: 'unsaid',
  });
  expect(validated({ ...hello, address: null })).toEqual({
    kind: 'accepted',
    from: n2,
    address: null,
    membershipIndex: null,
    plainLinks: null,
    origin: 'unsaid',
  });
});

test('initial members are compared only while neither side has a newer configuration', () => {
  const other = { ...hello, initialMembers: 'm2' };

  expect(validated(other)).toMatchObject({ reason: 'initial-members' });
  expect(validated(other, { ...here, initialMembers: '' }).kind).toBe('accepted');
  expect(validated({ ...hello, initialMembers: '' }).kind).toBe('accepted');
});

test('a node that calls itself is refused', () => {
  expect(validated({ ...hello, from: n1 })).toMatchObject({
    reason: 'wrong-node',
  });
});

test.each([
  ['wire-version', { ...hello, wireVersion: plainWireVersion + 1 }],
  ['cluster-id', { ...hello, clusterId: 'c2' }],
  ['config-fingerprint', { ...hello, fingerprint: 'f2' }],
  ['wrong-node', { ...hello, to: n3 }],
] as const)('a hello is refused for its %s (I12, R3)', (reason, wrong) => {
  expect(validated(wrong)).toMatchObject({ kind: 'refused', reason });
});

test('over TLS the node id must match the certificate', () => {
  const overTls = (caller: NodeId): HelloVerdict =>
    validateHello(encodeHello(hello, 'tls'), here, { kind: 'tls', caller });

  expect(overTls(n2)).toEqual({
    kind: 'accepted',
    from: n2,
    address,
    membershipIndex,
    plainLinks: 'refused',
    origin: 'unsaid',
  });
  expect(overTls(n3)).toEqual({
    kind: 'refused',
    reason: 'certificate',
    detail: 'n3 says that it is n2',
  });
});

test('a plaintext hello is refused once TLS is required', () => {
  const bytes = encodeHello(hello, 'plain');
  const strict: Channel = { kind: 'plain', isAllowed: false };

  expect(validateHello(bytes, here, strict)).toMatchObject({ kind: 'refused', reason: 'no-tls' });
});

test('a hello of a later version is refused for the version, whatever else it holds', () => {
  expect(validateHello(pack(['binraft', plainWireVersion + 1, null]), here, plain)).toMatchObject({
    reason: 'wire-version',
  });
});

test('a damaged hello or answer is accepted or refused, never a throw (S1)', async () => {
  const hellos = anyBytes(fc.constant(encodeHello(hello, 'plain')), 100);
  const answers = anyBytes(
    fc.constant(
      encodeAnswer({ kind: 'refused', reason: 'malformed', detail: 'a detail' }, 'allowed'),
    ),
    100,
  );
  const reach = mustReach({ accepted: 20, refused: 100 });
  await fc.assert(
    fc.property(hellos, answers, (said, answered) => {
      const { kind } = validateHello(said, here, plain);
      expect(kind).toMatch(/accepted|refused/);
      expect(decodeAnswer(answered).kind).toMatch(/accepted|refused/);
      reach(kind);
    }),
    { numRuns: 1000 },
  );
});

test('no input makes the validation of a hello throw (S1)', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 5000 }), (bytes) => {
      expect(validateHello(bytes, here, plain)).toMatchObject({
        kind: 'refused',
        reason: 'malformed',
      });
      expect(decodeAnswer(bytes).kind).toMatch(/accepted|refused/);
    }),
  );
});

test('answers come back as they were given', () => {
  const refusal = { kind: 'refused', reason: 'cluster-id', detail: 'c2 called c1' } as const;

  expect(decodeAnswer(encodeAnswer(refusal, 'allowed'))).toEqual(refusal);
  expect(decodeAnswer(encodeAnswer(validated(hello), 'allowed'))).toEqual({
    kind: 'accepted',
    wireVersion,
    plainLinks: 'allowed',
  });
});

test('an answer without a version, as from version 0.1.0a, means the oldest protocol', () => {
  expect(decodeAnswer(pack([true]))).toEqual({
    kind: 'accepted',
    wireVersion: plainWireVersion,
    plainLinks: null,
  });
});
