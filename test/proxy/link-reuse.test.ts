import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { NodeCredentials } from '../../base/node-tls.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { idleLinkMs } from '../../proxy/core/idle-links.ts';
import { heartbeatMs, windowBytes } from '../../proxy/core/wire/link-heartbeats.ts';
import { ConnectionSpread, createSpreadLinks } from '../../proxy/worker/connection-spread.ts';
import { answerDelayMs, answerMs } from '../../proxy/worker/link-reuse.ts';
import { NodeLinks } from '../../proxy/worker/node-links.ts';
import type { SessionSocket } from '../../proxy/worker/session-socket.ts';
import { nodeId } from '../../raft/core/types.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { waitFor } from '../support/wait-for.ts';

// The links from a worker of n2 to the workers of n1, with TLS over real sockets. They pass a
// relay, and the test moves the clocks.

const host = '127.0.0.1';
const noView = { readWrite: null, readOnly: null };
const credentials = new Map<string, NodeCredentials>();

beforeAll(async () => {
  for (const secret of ['old', 'new'])
    for (const node of ['n1', 'n2'])
      credentials.set(
        `${node} ${secret}`,
        await makeNodeCredentials({ secret, clusterId: '12345678', node }),
      );
});

function credentialsOf(node: string, secret: string): NodeCredentials {
  return credentials.get(`${node} ${secret}`) ?? expect.unreachable();
}

/** One end of a session, and all that has reached it. */
class End {
  readonly socket: SessionSocket;
  readonly closed: Promise<void>;
  text = '';

  constructor(socket: SessionSocket) {
    this.socket = socket;
    this.closed = new Promise((resolve) => socket.once('close', resolve));
    socket.on('error', () => undefined);
    socket.on('data', (bytes) => {
      this.text += Buffer.from(bytes).toString();
    });
  }

  say(text: string): void {
    this.socket.write(Buffer.from(text));
  }
}

interface Session {
  readonly near: End;
  readonly far: End;
  readonly worker: number;
}

class Nodes {
  readonly clocks = { near: new FakeClock(), far: new FakeClock() };
  readonly logged: string[] = [];
  readonly near = this.#links('n2', this.clocks.near);
  readonly workers: NodeLinks[] = [];
  /** The two sockets of each connection that was ever made. */
  readonly connections: (readonly [Socket, Socket])[] = [];
  /** By the port of the client. */
  readonly accepted = new Map<number, Omit<Session, 'near'>>();
  port = 0;
  #clients = 0;

  static async start(workers = 1): Promise<Nodes> {
    const nodes = new Nodes();
    const [spread] = createSpreadLinks(workers).map((links, worker) => {
      for (const channel of links.channels) onTestFinished(() => channel?.close());
      const far = nodes.#links('n1', nodes.clocks.far);
      nodes.workers.push(far);
      return new ConnectionSpread(links, (socket, _port, count) =>
        far.accept(socket, count, (forwarded) => {
          if (forwarded.kind !== 'session') throw new Error(`no session: ${forwarded.kind}`);
          const session = { far: new End(forwarded.socket), worker };
          nodes.accepted.set(forwarded.origin.port, session);
        }),
      );
    });
    const options = { allowHalfOpen: true, noDelay: true };
    const port = await listen(
      createServer(options, (socket) => spread?.accept(socket, 'forwardReadWrite')),
    );
    const relay = createServer(options, (near) => {
      const far = connect({ ...options, host, port });
      nodes.connections.push([near, far]);
      for (const socket of [near, far]) socket.on('error', () => nodes.#destroy([near, far]));
      near.pipe(far).pipe(near);
    });
    nodes.port = await listen(relay);
    onTestFinished(() => nodes.#destroy(nodes.connections.flat()));
    return nodes;
  }

  get far(): NodeLinks {
    return this.workers[0] ?? expect.unreachable();
  }

  get openLinks(): number {
    return this.connections.filter((pair) => pair.some(({ destroyed }) => !destroyed)).length;
  }

  dial(): { readonly near: End; readonly port: number } {
    this.#clients += 1;
    const origin = { address: '10.0.0.7', port: this.#clients };
    const near = new End(this.near.dial({ host, port: this.port }, 'n1', origin));
    return { near, port: origin.port };
  }

  /** Each end has received exactly the number of the session, and nothing else. */
  async begin({ near, port } = this.dial()): Promise<Session> {
    const accepted = await waitFor(() => this.accepted.get(port) ?? expect.unreachable());
    accepted.far.say(`greeting ${port}`);
    await waitFor(() => expect(near.text).toBe(`greeting ${port}`));
    near.say(`answer ${port}`);
    await waitFor(() => expect(accepted.far.text).toBe(`answer ${port}`));
    return { near, ...accepted };
  }

  async untilIdle(): Promise<void> {
    await waitFor(() => expect([this.near.idleCount, this.far.idleCount]).toEqual([1, 1]));
  }

  async leaveIdle(length = 1): Promise<void> {
    await Promise.all((await Promise.all(Array.from({ length }, () => this.begin()))).map(quit));
  }

  #links(node: string, clock: FakeClock): NodeLinks {
    clock.wallAheadMs = Date.now();
    const log = (event: string): void => void this.logged.push(event);
    const limits = { linkSilenceMs: 15_000, workers: 1 };
    return new NodeLinks({ credentials: credentialsOf(node, 'old'), clock, log, ...limits });
  }

  #destroy(sockets: readonly Socket[]): void {
    for (const socket of sockets) socket.destroy();
  }
}

async function listen(server: Server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), 'listening');
  return (server.address() as AddressInfo).port;
}

async function quit({ near, far }: Session): Promise<void> {
  near.socket.end();
  await Promise.all([near.closed, far.closed]);
}

const flood = 'x'.repeat(3 * windowBytes);

test.each<[string, (session: Session) => unknown]>([
  ['the client leaves', ({ near }) => near.socket.destroy()],
  ['the client quits', ({ near }) => [near.say('quit'), near.socket.destroySoon()]],
  ['the server leaves', ({ far }) => far.socket.destroy()],
  ['the server sends a last error', ({ far }) => far.socket.end(Buffer.from('error'))],
  ['both leave at once', ({ near, far }) => [near.socket.destroy(), far.socket.destroy()]],
  [
    'the client leaves a result unread',
    ({ near, far }) => [
      near.socket.pause(),
      far.say(flood),
      far.say('more'),
      near.socket.destroy(),
    ],
  ],
  [
    'the server leaves a command unread',
    ({ near, far }) => [
      far.socket.pause(),
      near.say(flood),
      near.say('more'),
      far.socket.destroy(),
    ],
  ],
])('after %s, the link carries nothing of that session', async (_how, end) => {
  const nodes = await Nodes.start();
  const first = await nodes.begin();
  const [handle, ends] = [first.far.socket.link, [first.near, first.far]];
  end(first);
  await Promise.all(ends.map(({ closed }) => closed));
  const texts = ends.map(({ text }) => text);
  await nodes.untilIdle();

  const { near, far } = await nodes.begin();
  handle?.cut();
  for (const old of ends) old.say('late');
  for (const old of ends) old.socket.end();
  [near.text, far.text] = ['', ''];
  near.say(flood);
  far.say(flood);

  await waitFor(() => expect([near.text === flood, far.text === flood]).toEqual([true, true]));
  expect(ends.map(({ text }) => text)).toEqual(texts);
  expect(ends.map(({ socket }) => socket.errored)).toEqual([null, null]);
  expect(nodes.connections).toHaveLength(1);
});

test('a session that has not read its last bytes keeps them, while the link goes on', async () => {
  const nodes = await Nodes.start();
  const first = await nodes.begin();
  first.near.socket.pause();
  first.far.socket.end(Buffer.from(', last'));
  await nodes.untilIdle();
  const second = await nodes.begin();
  first.near.socket.resume();
  await first.near.closed;

  expect(first.near.text).toBe('greeting 1, last');
  second.far.say('!');
  await waitFor(() => expect(second.near.text).toBe('greeting 2!'));
  expect(nodes.connections).toHaveLength(1);
});

test('a link is not used again before the other node has said goodbye', async () => {
  const nodes = await Nodes.start();
  (await nodes.begin()).near.socket.destroy();
  await nodes.begin();
  expect(nodes.connections).toHaveLength(2);
});

test('a client that leaves before the answer leaves an idle link', async () => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle();
  nodes.dial().near.socket.destroy();
  await nodes.untilIdle();
  await nodes.begin();
  expect(nodes.connections).toHaveLength(1);
});

test.each<[string, (socket: Socket) => unknown]>([
  ['closed', (socket) => socket.destroy()],
  ['reset', (socket) => socket.resetAndDestroy()],
])('a session whose idle link was just %s gets a new one at once', async (_how, strike) => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle();
  for (const socket of nodes.connections.flat()) strike(socket);
  await nodes.begin();
  expect(nodes.connections).toHaveLength(2);
});

test.each([
  ['towards the server', 0],
  ['towards the client', 1],
])('idle links that are silent %s cost one short wait', async (_where, from) => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle(3);
  for (const pair of nodes.connections) pair[from]?.unpipe();
  const dialed = nodes.dial();
  if (from === 1) await waitFor(() => expect(nodes.accepted.delete(dialed.port)).toBe(true));
  nodes.clocks.near.advance(answerMs);

  await nodes.begin(dialed);
  await nodes.begin();
  expect(nodes.connections).toHaveLength(5);
  expect(nodes.logged).toEqual([]);
});

test.each<[string, (session: Omit<Session, 'worker'>) => Promise<unknown>]>([
  ['has sent', ({ near }) => Promise.resolve(near.say('early'))],
  [
    'has received',
    ({ near, far }) => {
      far.say('greeting');
      return waitFor(() => expect(near.text).toBe('greeting'));
    },
  ],
])('a session that %s a byte is never begun again', async (_what, act) => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle();
  const { near, port } = nodes.dial();
  const { far } = await waitFor(() => nodes.accepted.get(port) ?? expect.unreachable());
  await act({ near, far });
  for (const socket of nodes.connections.flat()) socket.destroy();
  await Promise.all([near.closed, far.closed]);

  expect([near.socket.errored, far.socket.errored]).toEqual([expect.any(Error), expect.any(Error)]);
  expect(nodes.connections).toHaveLength(1);
});

test('a session that waits for a server keeps its link', async () => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle();
  const dialed = nodes.dial();
  await waitFor(() => expect(nodes.accepted.has(dialed.port)).toBe(true));
  const relayed = once(nodes.connections[0]?.[1] ?? expect.unreachable(), 'data');
  nodes.clocks.far.advance(answerDelayMs);
  await relayed;
  await setImmediate();
  nodes.clocks.near.advance(answerMs);

  await nodes.begin(dialed);
  expect(nodes.connections).toHaveLength(1);
});

const sides = ['near', 'far'] as const;
const otherNode = { near: nodeId('n1'), far: nodeId('n2') };

describe.each(sides)('at the %s end', (side) => {
  const ownNode = side === 'near' ? 'n2' : 'n1';
  const endings: [string, (nodes: Nodes) => unknown][] = [
    ['the secret changes', (nodes) => nodes[side].renew(credentialsOf(ownNode, 'new'))],
    [
      'the other node is removed',
      (nodes) => nodes[side].follow({ ...noView, removedNodes: [otherNode[side]] }),
    ],
    ['the node stops', (nodes) => nodes[side].close()],
  ];

  test.each(endings)('idle links end when %s, and busy ones are not kept', async (_when, act) => {
    const nodes = await Nodes.start();
    const busy = await nodes.begin();
    await nodes.leaveIdle(2);
    act(nodes);
    await waitFor(() => expect(nodes.openLinks).toBeLessThanOrEqual(1));
    await quit(busy);
    await waitFor(() => expect(nodes.openLinks).toBe(0));
  });

  test('no session begins under a secret that was given up', async () => {
    const nodes = await Nodes.start();
    await nodes.leaveIdle();
    nodes[side].renew(credentialsOf(ownNode, 'new'));
    await nodes.dial().near.closed;
    expect(nodes.accepted.size).toBe(1);
  });

  test('a link is not used again after the certificate has expired', async () => {
    const nodes = await Nodes.start();
    await nodes.leaveIdle();
    nodes.clocks[side].wallAheadMs += 100 * 24 * 3600 * 1000;
    await nodes.begin();
    expect(nodes.connections).toHaveLength(2);
  });

  test('an idle link ends when Raft loses the other node', async () => {
    const nodes = await Nodes.start();
    await nodes.leaveIdle();
    nodes[side].follow({ ...noView, disconnectedNodes: [otherNode[side]] });
    await waitFor(() => expect(nodes.openLinks).toBe(0));
  });

  test('an idle link that falls silent ends without a warning, and leaves no timer', async () => {
    const nodes = await Nodes.start();
    await nodes.leaveIdle();
    nodes.clocks[side].advance(4 * heartbeatMs);
    await waitFor(() => expect(nodes.openLinks).toBe(0));
    nodes.clocks[side].advance(heartbeatMs);
    expect(nodes.clocks[side].timers).toBe(0);
    expect(nodes.logged).toEqual([]);
  });

  test('an idle link ends when it is not needed', async () => {
    const nodes = await Nodes.start();
    await nodes.leaveIdle();
    nodes.clocks[side].jump(idleLinkMs);
    await waitFor(() => expect(nodes.openLinks).toBe(0));
  });
});

test('a removed node begins no session on a link that was idle', async () => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle();
  const { near } = nodes.dial();
  nodes.far.follow({ ...noView, removedNodes: [otherNode.far] });
  await near.closed;
  expect(nodes.accepted.size).toBe(1);
});

test('sessions are spread over the workers, although the latest idle links lead to one', async () => {
  const nodes = await Nodes.start(2);
  const first = await Promise.all(Array.from({ length: 12 }, () => nodes.begin()));
  for (const session of first.toSorted((one, other) => one.worker - other.worker))
    await quit(session);

  const counts = [0, 0];
  for (let count = 0; count < 6; count += 1) {
    const { worker } = await nodes.begin();
    counts[worker] = (counts[worker] ?? 0) + 1;
  }
  expect(Math.max(...counts)).toBeLessThanOrEqual(4);
});

test('idle links do not count for their worker', async () => {
  const nodes = await Nodes.start(2);
  const first = await Promise.all(Array.from({ length: 6 }, () => nodes.begin()));
  await Promise.all(first.filter(({ worker }) => worker === 1).map(quit));
  for (const pair of nodes.connections) for (const socket of pair) socket.unpipe();
  nodes.near.closeIdle();

  const next = await Promise.all(Array.from({ length: 3 }, () => nodes.begin()));
  expect(next.map(({ worker }) => worker)).toEqual([1, 1, 1]);
});

test('idle links give up their descriptors when only the reserve is left', async () => {
  const nodes = await Nodes.start();
  await nodes.leaveIdle(2);
  const limit = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
  const setLimit = (soft: unknown): unknown =>
    execFileSync('prlimit', [`--pid=${process.pid}`, `--nofile=${soft}:`], { stdio: 'ignore' });
  const forRestoring = Array.from({ length: 8 }, () => openSync('/dev/null', 'r'));
  const lowestFree = openSync('/dev/null', 'r');
  closeSync(lowestFree);

  setLimit(lowestFree + 24);
  try {
    nodes.clocks.near.advance(1000);
  } finally {
    for (const descriptor of forRestoring) closeSync(descriptor);
    setLimit(limit);
  }

  expect(nodes.near.idleCount).toBe(0);
});
