import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import type { Message } from '../../../raft/core/messages.ts';
import { logIndex, type NodeId, term } from '../../../raft/core/types.ts';
import type { TcpTransport, TcpTransportOptions } from '../../../raft/tcp/tcp-transport.ts';
import { lowPort } from '../../support/low-port.ts';
import { entries, n1, n2, n3 } from '../shell-fakes.ts';
import { dialN1, openTransport, type TransportOverrides } from './open-transport.ts';

// Two transports on loopback. Nothing here waits for longer than a condition takes.

const clock = new SystemClock();

interface End {
  readonly transport: TcpTransport;
  readonly received: Message[];
  readonly states: string[];
  readonly signs: string[];
}

async function openEnd(self: NodeId, options: TransportOverrides): Promise<End & AsyncDisposable> {
  const received: Message[] = [];
  const states: string[] = [];
  const signs: string[] = [];
  const transport = await openTransport(self, options, {
    onMessage: (_from, message) => received.push(message),
    onPeer: (_peer, state) => states.push(state),
    onPort: (_peer, sign) => signs.push(sign),
  });
  return { transport, received, states, signs, [Symbol.asyncDispose]: () => transport.close() };
}

function at(port: number): { readonly host: string; readonly port: number } {
  return { host: '127.0.0.1', port };
}

async function until(condition: () => boolean): Promise<void> {
  const deadlineMs = clock.monotonicMs() + 60_000;
  while (!condition()) {
    if (clock.monotonicMs() > deadlineMs) throw new Error(`waited too long for ${condition}`);
    await clock.delay(2);
  }
}

function takeOver(ofTerm: number): Message {
  return { kind: 'timeout-now', term: term(ofTerm) };
}

/** A listener whose peer n2 never answers, and a client that claims to be n2. */
async function listener(
  limits: TcpTransportOptions['limits'] = {},
): Promise<End & AsyncDisposable> {
  return await openEnd(n1, { peers: [{ id: n2, ...at(1) }], limits });
}

test('messages arrive in order, thousands of small ones and a large one', async () => {
  await using one = await listener();
  await using two = await openEnd(n2, { peers: [{ id: n1, ...at(one.transport.port) }] });
  await until(() => two.states.length === 1);
  const large: Message = {
    kind: 'append-request',
    term: term(1),
    previous: { term: term(0), index: logIndex(0) },
    entries: entries(1, 1, { bytes: 8 * 1024 * 1024 }),
    commitIndex: logIndex(0),
    readRound: 0,
  };

  const sent = [
    ...Array.from({ length: 2000 }, (_, position) => takeOver(position)),
    large,
    takeOver(2000),
  ];
  for (const message of sent) two.transport.send(n1, message);

  await until(() => one.received.length === sent.length);
  expect(one.received.map(({ kind, term: ofTerm }) => `${kind} ${ofTerm}`)).toEqual(
    sent.map(({ kind, term: ofTerm }) => `${kind} ${ofTerm}`),
  );
  expect(two.transport.peers).toEqual([{ id: n1, isConnected: true, lastRefusal: null }]);
});

test.each([
  ['cluster-id', { clusterId: 'c2' }],
  ['config-fingerprint', { fingerprint: 'f2' }],
])(
  'a peer with another %s is refused with the reason, and its messages are not delivered',
  async (reason, wrong) => {
    await using one = await listener();
    await using two = await openEnd(n2, {
      peers: [{ id: n1, ...at(one.transport.port) }],
      ...wrong,
    });

    await until(() => two.transport.peers[0]?.lastRefusal !== null);
    two.transport.send(n1, takeOver(1));

    expect(two.transport.peers[0]?.lastRefusal).toContain(`refused: ${reason}`);
    expect(two.states).toEqual([]);
    expect(one.received).toEqual([]);
  },
);

test('a link comes back when the peer does, and says when it was down', async () => {
  await using two = await openEnd(n2, { peers: [], fingerprint: 'f2' });
  const { port } = two.transport;
  await using one = await openEnd(n1, { peers: [{ id: n2, ...at(port) }] });
  await until(() => one.transport.peers[0]?.lastRefusal !== null);
  await two.transport.close();

  await using again = await openEnd(n2, {
    listen: at(port),
    peers: [{ id: n1, ...at(one.transport.port) }],
  });
  await until(() => one.states.includes('up') && again.states.includes('up'));
  expect(one.transport.peers[0]?.lastRefusal).toBeNull();
  await again.transport.close();

  await until(() => one.states.join() === 'up,down');
});

test.each([
  ['closes its connection', (socket: Socket) => socket.end(), ['closed', 'refused']],
  ['resets its connection', (socket: Socket) => socket.resetAndDestroy(), ['refused']],
])('a host that %s, refuses and then accepts is reported as such', async (_, end, signs) => {
  await using two = await openEnd(n2, { peers: [] });
  const sockets: Socket[] = [];
  const relay = createServer((near) => {
    const far = connect(at(two.transport.port));
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined));
    near.pipe(far).pipe(near);
  });
  const port = await lowPort();
  await once(relay.listen(at(port)), 'listening');
  await using one = await openEnd(n1, { peers: [{ id: n2, ...at(port) }] });
  await until(() => one.states.includes('up'));

  relay.close();
  for (const socket of sockets) end(socket);
  await until(() => one.signs.includes('refused'));
  relay.listen(at(port));
  await until(() => one.states.length === 3);
  relay.close();

  const changes = one.signs.filter((sign, index) => sign !== one.signs[index - 1]);
  expect(changes).toEqual(['accepted', ...signs, 'accepted']);
});

test('a peer that calls from another address than the one that is dialled in vain has moved', async () => {
  await using one = await listener();
  const advertise = at(await lowPort());
  const peers = [{ id: n1, ...at(one.transport.port) }];
  await using two = await openEnd(n2, { listen: advertise, advertise, peers });

  await until(() => two.states.includes('up'));
  expect(one.transport.peers).toMatchObject([{ isConnected: false, movedTo: advertise }]);
  await two.transport.close();

  await until(() => one.transport.peers[0]?.movedTo === undefined);
});

test('a node replaces its own connection when a peer replaces one that seemed to be open', async () => {
  await using two = await openEnd(n2, { peers: [] });
  await using one = await openEnd(n1, { peers: [{ id: n2, ...at(two.transport.port) }] });
  await until(() => one.states.includes('up'));
  await dialN1(one.transport.port);
  expect(one.states).toEqual(['up']);

  await dialN1(one.transport.port);

  await until(() => one.states.join() === 'up,down,up');
});

test('a taken port is a clear refusal to start', async () => {
  const taken = createServer().listen(0, '127.0.0.1');
  await once(taken, 'listening');
  const address = taken.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;

  await expect(openEnd(n1, { listen: at(port), peers: [] })).rejects.toMatchObject({
    code: 'PORT_TAKEN',
    exitStatus: 11,
    message: expect.stringContaining(`127.0.0.1:${port}`),
  });
  taken.close();
});

test('a malformed frame is not delivered, and ends the stream (S1)', async () => {
  await using one = await listener();
  const stream = await dialN1(one.transport.port);
  expect(await stream.answer).toMatchObject({ kind: 'accepted' });

  stream.write([Uint8Array.from([0x91, 0xff])]);

  expect(await stream.ended).toContain('malformed frame');
  expect(one.received).toEqual([]);
});

test('a second connection of a peer replaces its first (R3)', async () => {
  await using one = await listener();
  const older = await dialN1(one.transport.port);
  const newer = await dialN1(one.transport.port);

  expect(await older.ended).toContain('newer stream');
  newer.close('done');
});

test('a connection without a hello is closed (S6)', async () => {
  await using one = await listener({ handshakeTimeoutMs: 100 });
  const socket = connect(one.transport.port, '127.0.0.1');
  await once(socket, 'connect');
  socket.resume();

  await once(socket, 'close');
  expect(socket.bytesRead).toBe(0);
  expect(one.states).toEqual([]);
});

test('garbage on the port disturbs nobody (S1)', async () => {
  await using one = await listener();
  await using two = await openEnd(n2, { peers: [{ id: n1, ...at(one.transport.port) }] });
  await until(() => two.states.length === 1);

  const socket = connect(one.transport.port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.resume();
  socket.write(new Uint8Array(100_000).fill(0x47));
  await until(() => socket.closed);

  two.transport.send(n1, takeOver(3));
  await until(() => one.received.length === 1);
  expect(one.received).toEqual([takeOver(3)]);
  expect(two.states).toEqual(['up']);
});

test('a peer that does not answer its hello is given up, dialled again, and leaves no connection behind', async () => {
  let dials = 0;
  let connections = 0;
  const mute = createServer((socket) => {
    dials += 1;
    connections += 1;
    socket.resume().on('error', () => undefined);
    socket.on('close', () => {
      connections -= 1;
    });
  });
  mute.listen(0, '127.0.0.1');
  await once(mute, 'listening');
  const address = mute.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;

  const one = await openEnd(n1, {
    peers: [{ id: n2, ...at(port) }],
    limits: { handshakeTimeoutMs: 50 },
  });
  await until(() => dials >= 4 && connections <= 1);
  await one.transport.close();

  expect(one.states).toEqual([]);
  await until(() => connections === 0);
  mute.close();
});

test('a new node responds to an unknown caller at the address in its hello', async () => {
  await using fresh = await openEnd(n2, { peers: [] });
  const port = await lowPort();
  await using leader = await openEnd(n1, {
    listen: at(port),
    advertise: at(port),
    peers: [],
  });
  leader.transport.setMembers([{ id: n2, address: at(fresh.transport.port) }], logIndex(7));

  await until(() => leader.states.includes('up') && fresh.states.includes('up'));
  leader.transport.send(n2, takeOver(1));
  fresh.transport.send(n1, takeOver(2));

  await until(() => leader.received.length === 1 && fresh.received.length === 1);
  expect(fresh.received).toEqual([takeOver(1)]);
  expect(leader.received).toEqual([takeOver(2)]);
});

test('links follow the members: a new one is dialled, one that moved too, one that left is not dialled again', async () => {
  await using two = await openEnd(n2, { peers: [] });
  await using one = await openEnd(n1, { peers: [] });
  one.transport.setMembers(
    [n2, n3].map((id) => ({ id, address: at(1) })),
    logIndex(2),
  );
  expect(one.transport.peers.map(({ id }) => id)).toEqual([n2, n3]);

  one.transport.setMembers([{ id: n2, address: at(two.transport.port) }], logIndex(3));
  await until(() => one.states.join() === 'up');
  expect(one.transport.peers.map(({ id }) => id)).toEqual([n2]);

  // An open link stays, so that the peer can learn of its removal.
  one.transport.setMembers([], logIndex(4));
  one.transport.send(n2, takeOver(5));
  await until(() => two.received.length === 1);
  await two.transport.close();
  await until(() => one.transport.peers.length === 0);
});

test('a member is dialled where the settings say, whatever address the log has of it', async () => {
  await using two = await openEnd(n2, { peers: [] });
  await using one = await openEnd(n1, { peers: [{ id: n2, ...at(two.transport.port) }] });
  await until(() => one.states.join() === 'up');

  one.transport.setMembers([{ id: n2, address: at(1) }], logIndex(3));

  one.transport.send(n2, takeOver(5));
  await until(() => two.received.length === 1);
  expect(one.states).toEqual(['up']);
});

test('nodes that would begin with different members refuse each other until one has a newer configuration', async () => {
  await using one = await openEnd(n1, { peers: [], initialMembers: 'n1 n2' });
  const toOne = { id: n1, ...at(one.transport.port) };
  await using two = await openEnd(n2, { peers: [toOne], initialMembers: 'n1 n2 n3' });
  await until(() => two.transport.peers[0]?.lastRefusal !== null);
  expect(two.transport.peers[0]?.lastRefusal).toContain('refused: initial-members');

  two.transport.setMembers([{ id: n1, address: null }], logIndex(5));
  await until(() => two.states.includes('up'));
});

test('links to non-members are limited in number and in connection attempts', async () => {
  await using one = await openEnd(n1, {
    peers: [],
    limits: { strangersMax: 1, strangerDialsMax: 2 },
  });
  // Until it is closed, this port accepts and says nothing: no dial fails before the test says so.
  const dialled: Socket[] = [];
  const silent = createServer((socket) => dialled.push(socket.on('error', () => undefined)));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const { port } = silent.address() as AddressInfo;
  const callFrom = (from: NodeId) => dialN1(one.transport.port, { from, address: at(port) });
  const first = await callFrom(n2);
  expect(one.transport.peers.map(({ id }) => id)).toEqual([n2]);
  const second = await callFrom(n3);
  expect(one.transport.peers.map(({ id }) => id)).toEqual([n2]);

  silent.close();
  for (const socket of dialled) socket.destroy();
  await until(() => one.transport.peers.length === 0);
  first.close('done');
  second.close('done');
});
