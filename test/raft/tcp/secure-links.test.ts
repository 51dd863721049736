import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import {
  acceptOptions,
  dialOptions,
  makeNodeCredentials,
  type NodeCredentials,
  nodeOf,
} from '../../../node/identity/node-credentials.ts';
import { ruleAfter } from '../../../node/identity/plain-links.ts';
import type { Message } from '../../../raft/core/messages.ts';
import { logIndex, type NodeId, term } from '../../../raft/core/types.ts';
import { defaultTransportLimits } from '../../../raft/tcp/limits.ts';
import type {
  LinkSecurity,
  PlainLinkPolicy,
  PlainLinkRule,
} from '../../../raft/tcp/link-security.ts';
import { OutboundStream } from '../../../raft/tcp/outbound-stream.ts';
import type { TcpTransport } from '../../../raft/tcp/tcp-transport.ts';
import { encodeFrame, plainWireVersion } from '../../../raft/tcp/wire-codec.ts';
import { introduction, n1, n2, n3 } from '../shell-fakes.ts';
import { openTransport, type TransportOverrides } from './open-transport.ts';

// The Raft port accepts only nodes of the cluster, each under its own id. The tests use transports
// on loopback with real certificates, and check what n1 receives.

const clock = new SystemClock();
const cluster = { secret: 'secret', clusterId: 'c1' };
const certified = new Map(
  await Promise.all(
    [n1, n2, n3].map(
      async (node) => [node, await makeNodeCredentials({ ...cluster, node })] as const,
    ),
  ),
);

class KeptInMemory implements PlainLinkPolicy {
  rule: PlainLinkRule;

  constructor(rule: PlainLinkRule) {
    this.rule = rule;
  }

  receive(other: PlainLinkRule): void {
    this.rule = ruleAfter(this.rule, other);
  }

  refuse(): void {
    this.rule = 'refused';
  }
}

function securityOf(
  credentials: NodeCredentials | undefined,
  rule: PlainLinkRule = 'refused',
): LinkSecurity {
  if (credentials === undefined) throw new Error('a node of this test has credentials');
  return {
    dialOptions: (to) => dialOptions(credentials, to),
    acceptOptions: acceptOptions(() => credentials),
    nodeOf: (socket) => nodeOf(socket, () => true),
    plainLinks: new KeptInMemory(rule),
  };
}

interface End extends AsyncDisposable {
  readonly transport: TcpTransport;
  readonly received: string[];
}

async function openEnd(self: NodeId, overrides: Partial<TransportOverrides>): Promise<End> {
  const received: string[] = [];
  const security = securityOf(certified.get(self));
  const transport = await openTransport(
    self,
    { security, peers: [], ...overrides },
    {
      onMessage: (from, { kind }) => received.push(`${from} ${kind}`),
      onPeer: () => undefined,
    },
  );
  return { transport, received, [Symbol.asyncDispose]: () => transport.close() };
}

function addressOf(id: NodeId, { transport }: End): TransportOverrides['peers'] {
  return [{ id, host: '127.0.0.1', port: transport.port }];
}

async function until(condition: () => boolean): Promise<void> {
  const deadlineMs = clock.monotonicMs() + 60_000;
  while (!condition()) {
    if (clock.monotonicMs() > deadlineMs) throw new Error(`waited too long for ${condition}`);
    await clock.delay(2);
  }
}

const takeOver: Message = { kind: 'timeout-now', term: term(1) };
const question: Message = {
  kind: 'pre-vote-request',
  term: term(1),
  appliedIndex: logIndex(0),
  last: { term: term(0), index: logIndex(0) },
};

test('nodes of a cluster exchange messages over TLS', async () => {
  await using one = await openEnd(n1, {});
  await using two = await openEnd(n2, { peers: addressOf(n1, one) });
  await until(() => two.transport.peers[0]?.isConnected === true);
  expect(two.transport.peers[0]?.channel).toBe('tls');

  two.transport.send(n1, takeOver);

  await until(() => one.received.length > 0);
  expect(one.received).toEqual(['n2 timeout-now']);
});

test.each([
  ['the secret of another cluster', { ...cluster, secret: 'other', node: n2 }],
  ['the id of another cluster', { ...cluster, clusterId: 'c2', node: n2 }],
])('a node with %s is refused, and gets the reason', async (_what, other) => {
  const security = securityOf(await makeNodeCredentials(other));
  await using one = await openEnd(n1, {});
  await using two = await openEnd(n2, { peers: addressOf(n1, one), security });

  await until(() => two.transport.peers[0]?.lastRefusal !== null);
  expect(two.transport.peers[0]?.lastRefusal).toContain('refused: certificate');
  two.transport.send(n1, takeOver);
  expect(one.received).toEqual([]);
});

test('the certificate of n3 cannot speak for n2', async () => {
  await using one = await openEnd(n1, {});
  await using two = await openEnd(n2, {
    peers: addressOf(n1, one),
    security: securityOf(certified.get(n3)),
  });

  await until(() => two.transport.peers[0]?.lastRefusal !== null);
  expect(two.transport.peers[0]?.lastRefusal).toBe('refused: certificate, n3 says that it is n2');
});

test('nothing is sent to a node that presents the certificate of another', async () => {
  await using one = await openEnd(n1, { security: securityOf(certified.get(n3)) });
  await using two = await openEnd(n2, { peers: addressOf(n1, one) });

  await until(() => two.transport.peers[0]?.lastRefusal !== null);
  expect(two.transport.peers[0]?.lastRefusal).toContain('n1 was called and n3 answers');
});

test('a removed node may only ask about its removal, until it has a newer configuration', async () => {
  await using one = await openEnd(n1, { hasLeft: (id) => id === n2 });
  one.transport.setMembers([{ id: n3, address: null }], logIndex(7));
  await using two = await openEnd(n2, { peers: addressOf(n1, one) });
  const isUp = (): boolean => two.transport.peers[0]?.isConnected === true;
  await until(isUp);

  two.transport.send(n1, question);
  await until(() => one.received.length === 1);
  two.transport.send(n1, takeOver);
  await until(() => !isUp());
  expect(one.received).toEqual(['n2 pre-vote-request']);

  const [address = null] = addressOf(n1, one);
  two.transport.setMembers([{ id: n1, address }], logIndex(8));
  await until(() => {
    two.transport.send(n1, takeOver);
    return one.received.length > 1;
  });
  expect(one.received[1]).toBe('n2 timeout-now');
});

test('plaintext links work in both directions while they are allowed', async () => {
  const security = securityOf(certified.get(n1), 'allowed');
  await using old = await openEnd(n2, { security: null });
  await using one = await openEnd(n1, { security, peers: addressOf(n2, old) });
  old.transport.setMembers(
    addressOf(n1, one).map(({ id, ...address }) => ({ id, address })),
    logIndex(1),
  );
  await until(() => one.transport.peers[0]?.isConnected === true);
  expect(one.transport.peers[0]?.channel).toBe('plain');
  await until(() => old.transport.peers[0]?.isConnected === true);

  one.transport.send(n2, takeOver);
  old.transport.send(n1, takeOver);

  await until(() => one.received.length > 0 && old.received.length > 0);
});

test('once TLS is required, plaintext links are refused in both directions, with the reason', async () => {
  await using old = await openEnd(n2, { security: null });
  await using one = await openEnd(n1, { peers: addressOf(n2, old) });
  old.transport.setMembers(
    addressOf(n1, one).map(({ id, ...address }) => ({ id, address })),
    logIndex(1),
  );

  for (const { transport } of [old, one]) {
    await until(() => transport.peers[0]?.lastRefusal !== null);
    expect(transport.peers[0]?.lastRefusal).toContain('refused: no-tls');
  }
  expect([...one.received, ...old.received]).toEqual([]);
});

test('one request makes all members require TLS, and is refused while one of them has none', async () => {
  const rules = new Map([n1, n2, n3].map((id) => [id, securityOf(certified.get(id), 'allowed')]));
  const security = (id: NodeId): LinkSecurity | null => rules.get(id) ?? null;
  const ruleOf = (id: NodeId): PlainLinkRule | undefined => security(id)?.plainLinks.rule;
  await using two = await openEnd(n2, { security: security(n2) });
  const old = await openEnd(n3, { security: null });
  const { port } = old.transport;
  await using one = await openEnd(n1, {
    peers: [...addressOf(n2, two), ...addressOf(n3, old)],
    security: security(n1),
  });
  await until(() => one.transport.peers.every(({ isConnected }) => isConnected));

  expect(await one.transport.requireTls()).toEqual({
    outcome: 'refused',
    reason: 'n3 does not use TLS: install this release there, with the same cluster secret',
  });
  await old.transport.close();
  await until(() => one.transport.peers.some(({ isConnected }) => !isConnected));
  expect(await one.transport.requireTls()).toEqual({
    outcome: 'refused',
    reason: 'n3 is not connected',
  });
  expect([ruleOf(n1), ruleOf(n2)]).toEqual(['allowed', 'allowed']);

  await using _three = await openEnd(n3, {
    listen: { host: '127.0.0.1', port },
    security: security(n3),
  });
  await until(() => one.transport.peers.every(({ channel }) => channel === 'tls'));
  expect(await one.transport.requireTls()).toEqual({ outcome: 'required', reason: 'by 3 nodes' });
  expect([n1, n2, n3].map(ruleOf)).toEqual(['refused', 'refused', 'refused']);
});

test('a node that missed the request learns the rule at its next link, and drops plaintext links', async () => {
  const missed = securityOf(certified.get(n2), 'allowed');
  await using old = await openEnd(n3, { security: null });
  await using two = await openEnd(n2, { security: missed, peers: addressOf(n3, old) });
  await until(() => two.transport.peers[0]?.channel === 'plain');

  await using one = await openEnd(n1, { peers: addressOf(n2, two) });
  await until(() => one.transport.peers[0]?.isConnected === true);
  expect(missed.plainLinks.rule).toBe('refused');
  two.transport.send(n3, takeOver);

  await until(() => two.transport.peers[0]?.lastRefusal !== null);
  expect(two.transport.peers[0]?.lastRefusal).toContain('refused: no-tls');
  expect(old.received).toEqual([]);
});

test('garbage that begins like TLS, or says nothing, disturbs nobody (S1, S6)', async () => {
  await using one = await openEnd(n1, { limits: { handshakeTimeoutMs: 500 } });
  for (const garbage of [[0x16], [0x16, 3, 1, 2, 0, 1, 0, 9, 9, 9], []]) {
    const socket = connect(one.transport.port, '127.0.0.1');
    socket.on('error', () => undefined);
    socket.resume();
    socket.write(Uint8Array.from(garbage));
    await once(socket, 'close');
  }

  await using two = await openEnd(n2, { peers: addressOf(n1, one) });
  await until(() => two.transport.peers[0]?.isConnected === true);
  two.transport.send(n1, takeOver);
  await until(() => one.received.length > 0);
  expect(one.received).toEqual(['n2 timeout-now']);
});

const answers: readonly Message[] = [
  { kind: 'pre-vote-response', term: term(1), granted: true },
  { kind: 'vote-response', term: term(1), granted: true },
  { kind: 'read-index-response', term: term(1), readId: 0, incarnation: 0, index: null },
  {
    kind: 'append-response',
    term: term(1),
    readRound: 1,
    appliedIndex: logIndex(0),
    result: { kind: 'matched', matchIndex: logIndex(1) },
  },
];

/** Connects as n2 of version 0.4.0, which sends its messages in any order. */
async function dialUngated({ transport }: End): Promise<OutboundStream> {
  const stream = new OutboundStream({
    host: '127.0.0.1',
    port: transport.port,
    security: securityOf(certified.get(n2)),
    hello: {
      wireVersion: plainWireVersion,
      clusterId: 'c1',
      fingerprint: 'f1',
      initialMembers: '',
      from: n2,
      to: n1,
      address: null,
      membershipIndex: logIndex(0),
      plainLinks: 'refused',
      origin: 'unsaid',
    },
    clock,
    limits: defaultTransportLimits,
  });
  await stream.answer;
  return stream;
}

test.each(answers)('no connection sends its $kind before an introduction (H27)', async (answer) => {
  await using two = await openEnd(n2, { security: securityOf(certified.get(n2), 'allowed') });
  // A receiver without TLS accepts any order, as version 0.4.0 does.
  for (const overrides of [{ security: null }, {}]) {
    await using one = await openEnd(n1, overrides);
    const [address = null] = addressOf(n1, one);
    two.transport.setMembers([{ id: n1, address }], logIndex(1));
    await until(() => two.transport.peers[0]?.isConnected === true);

    for (const message of [answer, question, introduction, answer]) two.transport.send(n1, message);

    await until(() => one.received.length >= 3);
    expect(one.received).toEqual(['n2 pre-vote-request', 'n2 introduction', `n2 ${answer.kind}`]);
  }
});

test.each(answers)(
  'a connection is ended if its $kind precedes its introduction (H27)',
  async (answer) => {
    await using one = await openEnd(n1, {});
    (await dialUngated(one)).write(encodeFrame([introduction, answer]));
    await until(() => one.received.length === 2);

    const emptied = await dialUngated(one);
    emptied.write(encodeFrame([answer, introduction]));

    expect(await emptied.ended).toContain('before it reported its disk');
    expect(one.received).toEqual(['n2 introduction', `n2 ${answer.kind}`]);
  },
);

test('nothing arrives on an earlier connection once a node has made a new one (H27)', async () => {
  await using one = await openEnd(n1, {});
  const earlier = await dialUngated(one);
  const later = await dialUngated(one);

  earlier.write(encodeFrame([introduction, ...answers]));
  await earlier.ended;
  later.write(encodeFrame([question]));

  await until(() => one.received.length > 0);
  expect(one.received).toEqual(['n2 pre-vote-request']);
});
