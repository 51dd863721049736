import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { pack } from 'msgpackr';
import { expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { silentLogger } from '../../../base/logger.ts';
import { linkSecurity, makeNodeCredentials } from '../../../node/identity/node-credentials.ts';
import type { Message } from '../../../raft/core/messages.ts';
import { logIndex, type NodeId, term } from '../../../raft/core/types.ts';
import { FrameKind, frameOf } from '../../../raft/tcp/frame-reader.ts';
import type { TcpTransport } from '../../../raft/tcp/tcp-transport.ts';
import { encodeFrame } from '../../../raft/tcp/wire-codec.ts';
import { introduction, n1, n2, n3 } from '../shell-fakes.ts';
import { dialN1, openTransport, securityOf, type TransportOverrides } from './open-transport.ts';

// The Raft port accepts only nodes of the cluster, each under its own id. The tests use transports
// on loopback with real certificates, and check what n1 receives.

const clock = new SystemClock();
const cluster = { secret: 'secret', clusterId: '12345678' };

interface End extends AsyncDisposable {
  readonly transport: TcpTransport;
  readonly received: string[];
}

async function openEnd(self: NodeId, overrides: Partial<TransportOverrides>): Promise<End> {
  const received: string[] = [];
  const transport = await openTransport(
    self,
    { peers: [], ...overrides },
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

  two.transport.send(n1, takeOver);

  await until(() => one.received.length > 0);
  expect(one.received).toEqual(['n2 timeout-now']);
});

test.each([
  ['the secret of another cluster', { ...cluster, secret: 'other', node: n2 }],
  ['the id of another cluster', { ...cluster, clusterId: 'c2', node: n2 }],
])('a node with %s is refused, and gets the reason', async (_what, other) => {
  const credentials = await makeNodeCredentials(other);
  const security = linkSecurity(() => credentials);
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
    security: await securityOf(n3),
  });

  await until(() => two.transport.peers[0]?.lastRefusal !== null);
  expect(two.transport.peers[0]?.lastRefusal).toBe('refused: certificate, n3 says that it is n2');
});

test('nothing is sent to a node that presents the certificate of another', async () => {
  await using one = await openEnd(n1, { security: await securityOf(n3) });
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

/** Opens n1, whose peer n2 is this server. */
async function openBeside(old: Server): Promise<End> {
  await once(old.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void old.close());
  const { port } = old.address() as AddressInfo;
  return await openEnd(n1, { peers: [{ id: n2, host: '127.0.0.1', port }] });
}

/** A node n2 that accepts every hello with this answer. */
async function accepting(answer: readonly unknown[]): Promise<Server> {
  return createTlsServer((await securityOf(n2)).acceptOptions, (socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => socket.write(frameOf(FrameKind.answer, pack(answer))));
  });
}

const helloWithoutOrigin = ['binraft', 3, 'c1', 'f1', '', n2, n1, '', 0, 0, 'allowed'];
const tooOld = /^refused: wire-version, n2 runs a release .* docs\/operating\/upgrade.md/;

test('a node that answers without TLS is named, and is never called without TLS', async () => {
  const firstBytes: unknown[] = [];
  const old = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (bytes: Buffer) => {
      firstBytes.push(bytes[0]);
      socket.end(frameOf(FrameKind.ending, Buffer.from('malformed frame')));
    });
  });
  await using one = await openBeside(old);

  await until(() => firstBytes.length >= 3);
  expect(new Set(firstBytes)).toEqual(new Set([0x16]));
  expect(one.transport.peers[0]?.lastRefusal).toMatch(/no-tls, n2 .* docs\/operating\/upgrade.md/);
});

test('a hello without TLS gets no answer, and the log says what to do', async () => {
  const warnings: unknown[] = [];
  const warn = (event: string, fields?: object): void => void warnings.push({ event, ...fields });
  await using one = await openEnd(n1, { logger: { ...silentLogger, warn } });
  const socket = connect(one.transport.port, '127.0.0.1').on('error', () => undefined);

  socket.write(frameOf(FrameKind.hello, pack(helloWithoutOrigin.slice(0, -2))));

  expect(Buffer.concat(await socket.toArray()).includes('binraft')).toBe(false);
  expect(warnings).toMatchObject([
    { event: 'link-refused', reason: expect.stringMatching(/without TLS.*upgrade.md/) },
  ]);
  expect(one.transport.peers).toEqual([]);
});

test('a node with an older wire version is named, and gets no message', async () => {
  await using one = await openBeside(await accepting([true, 3]));

  await until(() => one.transport.peers[0]?.lastRefusal !== null);
  expect(one.transport.peers[0]?.lastRefusal).toMatch(tooOld);
  expect(one.transport.peers[0]?.isConnected).toBe(false);
});

test('a node whose hello has no origin is named, and gets no message until it is upgraded', async () => {
  await using one = await openBeside(await accepting([true, 4, 'allowed']));
  const { port } = one.transport;
  await until(() => one.transport.peers[0]?.isConnected === true);

  const old = connectTls({ host: '127.0.0.1', port, ...(await securityOf(n2)).dialOptions(n1) });
  old.write(frameOf(FrameKind.hello, pack(helloWithoutOrigin)));

  expect(String(Buffer.concat(await old.toArray()))).toContain('n2 runs a release');
  await until(() => one.transport.peers[0]?.lastRefusal !== null);
  expect(one.transport.peers[0]?.lastRefusal).toMatch(tooOld);
  expect(one.transport.peers[0]?.isConnected).toBe(false);

  await dialN1(port);
  await until(() => one.transport.peers[0]?.isConnected === true);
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

test.each(answers)('no connection sends its $kind before an introduction (H27)', async (answer) => {
  await using one = await openEnd(n1, {});
  await using two = await openEnd(n2, { peers: addressOf(n1, one) });
  await until(() => two.transport.peers[0]?.isConnected === true);

  for (const message of [answer, question, introduction, answer]) two.transport.send(n1, message);

  await until(() => one.received.length >= 3);
  expect(one.received).toEqual(['n2 pre-vote-request', 'n2 introduction', `n2 ${answer.kind}`]);
});

test.each(answers)(
  'a connection is ended if its $kind precedes its introduction (H27)',
  async (answer) => {
    await using one = await openEnd(n1, {});
    (await dialN1(one.transport.port)).write(encodeFrame([introduction, answer]));
    await until(() => one.received.length === 2);

    const emptied = await dialN1(one.transport.port);
    emptied.write(encodeFrame([answer, introduction]));

    expect(await emptied.ended).toContain('before it reported its disk');
    expect(one.received).toEqual(['n2 introduction', `n2 ${answer.kind}`]);
  },
);

test('nothing arrives on an earlier connection once a node has made a new one (H27)', async () => {
  await using one = await openEnd(n1, {});
  const earlier = await dialN1(one.transport.port);
  const later = await dialN1(one.transport.port);

  earlier.write(encodeFrame([introduction, ...answers]));
  await earlier.ended;
  later.write(encodeFrame([question]));

  await until(() => one.received.length > 0);
  expect(one.received).toEqual(['n2 pre-vote-request']);
});
