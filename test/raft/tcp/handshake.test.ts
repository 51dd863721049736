import * as fc from 'fast-check';
import { pack, unpack } from 'msgpackr';
import { expect, test } from 'vitest';
import { logIndex } from '../../../raft/core/types.ts';
import {
  decodeAnswer,
  encodeAnswer,
  encodeHello,
  type Hello,
  type HelloVerdict,
  validateHello,
} from '../../../raft/tcp/handshake.ts';
import { wireVersion } from '../../../raft/tcp/wire-codec.ts';
import { anyBytes } from '../../support/any-bytes.ts';
import { mustReach } from '../../support/must-reach.ts';
import { n1, n2, n3 } from '../shell-fakes.ts';

const cluster = { clusterId: 'c1', fingerprint: 'f1', initialMembers: 'm1' };
const here = { ...cluster, self: n1 };
const membershipIndex = logIndex(7);
const address = { host: '10.0.0.2', port: 7204 };
const hello: Hello = {
  ...cluster,
  from: n2,
  to: n1,
  address,
  membershipIndex,
  origin: null,
};

function validated(called: Hello, at: Parameters<typeof validateHello>[1] = here): HelloVerdict {
  return validateHello(encodeHello(called), at, n2);
}

test('a node of the same cluster and settings is accepted, and says where it is', () => {
  const accepted = { kind: 'accepted', from: n2, address, membershipIndex, origin: null };

  expect(validated(hello)).toEqual(accepted);
  expect(validated({ ...hello, address: null })).toEqual({ ...accepted, address: null });
});

const fields = ['binraft', 3, 'c1', 'f1', 'm1', 'n2', 'n1', '10.0.0.2', 7204, 7];

test('the hello and its answer have the fields that version 0.7.0 reads, in its order', () => {
  expect(unpack(encodeHello(hello))).toEqual([...fields, 'refused', '']);
  expect(unpack(encodeAnswer(validated(hello)))).toEqual([true, 4, 'refused']);
});

test.each(['allowed', 'refused', 'unknown'])(
  'a node of version 0.7.0 is accepted if its rule for links without TLS is "%s"',
  (rule) => {
    expect(validateHello(pack([...fields, rule, '']), here, n2).kind).toBe('accepted');
    expect(decodeAnswer(pack([true, 4, rule]))).toEqual({ kind: 'accepted', wireVersion: 4 });
  },
);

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
  ['cluster-id', { ...hello, clusterId: 'c2' }],
  ['config-fingerprint', { ...hello, fingerprint: 'f2' }],
  ['wrong-node', { ...hello, to: n3 }],
] as const)('a hello is refused for its %s (I12, R3)', (reason, wrong) => {
  expect(validated(wrong)).toMatchObject({ kind: 'refused', reason });
});

test('the node id must match the certificate', () => {
  expect(validateHello(encodeHello(hello), here, n3)).toEqual({
    kind: 'refused',
    reason: 'certificate',
    detail: 'n3 says that it is n2',
  });
});

test.each([
  ['no origin', [...fields, 'refused'], n2],
  ['an earlier layout', ['binraft', 2, null], n2],
  ['a later layout', ['binraft', 4, null], n1],
])('a hello with %s is refused, and the older node is named', (_, values, older) => {
  expect(validateHello(pack(values), here, n2)).toMatchObject({
    reason: 'wire-version',
    detail: expect.stringMatching(`^${older} runs a release .* docs/operating/upgrade.md`),
  });
});

test('a damaged hello or answer is accepted or refused, never a throw (S1)', async () => {
  const hellos = anyBytes(fc.constant(encodeHello(hello)), 100);
  const answers = anyBytes(
    fc.constant(encodeAnswer({ kind: 'refused', reason: 'malformed', detail: 'a detail' })),
    100,
  );
  const reach = mustReach({ accepted: 20, refused: 100 });
  await fc.assert(
    fc.property(hellos, answers, (said, answered) => {
      const { kind } = validateHello(said, here, n2);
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
      expect(validateHello(bytes, here, n2)).toMatchObject({
        kind: 'refused',
        reason: 'malformed',
      });
      expect(decodeAnswer(bytes).kind).toMatch(/accepted|refused/);
    }),
  );
});

test('answers come back as they were given', () => {
  const refusal = { kind: 'refused', reason: 'cluster-id', detail: 'c2 called c1' } as const;

  expect(decodeAnswer(encodeAnswer(refusal))).toEqual(refusal);
  expect(decodeAnswer(encodeAnswer(validated(hello)))).toEqual({ kind: 'accepted', wireVersion });
});
