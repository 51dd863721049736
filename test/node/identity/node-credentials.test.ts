import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type ConnectionOptions, connect, createServer, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import {
  acceptOptions,
  dialOptions,
  makeNodeCredentials,
  type NodeCredentials,
  nodeOf,
} from '../../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../../node/identity/tls-identity.ts';
import type { LinkedNode } from '../../../raft/tcp/link-security.ts';

const cluster = { secret: 'secret', clusterId: '12345678' };
const n1 = await makeNodeCredentials({ ...cluster, node: 'n1' });
const n3 = await makeNodeCredentials({ ...cluster, node: 'n3' });
const isAnybody = (): boolean => true;

interface Meeting {
  /** How each side has identified the other; null if the handshake failed. */
  readonly caller: LinkedNode | null;
  readonly called: LinkedNode | null;
  readonly failure: string | null;
}

/** Connects with these options to a node on its own loopback port. */
async function meet(
  called: () => NodeCredentials,
  options: ConnectionOptions,
  isMember: (id: string) => boolean = isAnybody,
): Promise<Meeting> {
  const accepted = Promise.withResolvers<TLSSocket | null>();
  const server = createServer(acceptOptions(called), accepted.resolve);
  server.on('tlsClientError', () => accepted.resolve(null));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, ...options });
  const outcome = Promise.withResolvers<string | null>();
  socket.on('error', (error) => outcome.resolve(error.message));
  socket.once('secureConnect', () => outcome.resolve(null));
  try {
    const failure = await outcome.promise;
    const other = await accepted.promise;
    return {
      failure,
      caller: other && nodeOf(other, isMember),
      called: failure === null ? nodeOf(socket, isMember) : null,
    };
  } finally {
    socket.destroy();
    (await accepted.promise)?.destroy();
    server.close();
  }
}

test('two nodes of a cluster know each other by their ids, not by their hosts', async () => {
  expect(await meet(() => n1, dialOptions(n3, 'n1'))).toEqual({
    failure: null,
    caller: { kind: 'node', id: 'n3' },
    called: { kind: 'node', id: 'n1' },
  });
});

test('a connection to the wrong node fails', async () => {
  const { failure } = await meet(() => n3, dialOptions(n1, 'n2'));
  expect(failure).toBe('n2 was called and n3 answers');
});

test('a removed node is refused although its certificate is still valid', async () => {
  const { caller } = await meet(
    () => n1,
    dialOptions(n3, 'n1'),
    (id) => id !== 'n3',
  );
  expect(caller).toEqual({ kind: 'nobody', reason: 'n3 is not a member of this cluster' });
});

test('a node of another cluster gets no link, whichever side calls', async () => {
  const others = [
    await makeNodeCredentials({ ...cluster, secret: 'other', node: 'n1' }),
    await makeNodeCredentials({ ...cluster, clusterId: '87654321', node: 'n1' }),
  ];
  for (const other of others) {
    expect(await meet(() => n3, dialOptions(other, 'n3'))).toMatchObject({ caller: null });
    expect(await meet(() => other, dialOptions(n3, 'n1'))).toMatchObject({ called: null });
    // This caller does not verify the server.
    const careless = { ...dialOptions(other, 'n3'), rejectUnauthorized: false };
    expect(await meet(() => n3, careless)).toMatchObject({ caller: null });
  }
});

test('a caller with a client-facing certificate, or with none, is not accepted as a node', async () => {
  const authority = await clusterAuthority(cluster.secret, cluster.clusterId);
  const shown = tlsIdentity({ node: 'n1', tls: null, members: [] }, authority);
  const ca = [...n1.authorities];
  const base = { servername: 'n3', ca, checkServerIdentity: () => undefined };
  const forClients = { ...base, cert: shown.certificate, key: shown.key };
  for (const options of [forClients, base]) {
    expect(await meet(() => n3, options)).toMatchObject({ caller: null });
  }
  const own = { ...base, cert: n1.certificate, key: n1.key };
  expect(await meet(() => n3, own)).toMatchObject({ caller: { kind: 'node', id: 'n1' } });
  expect(await meet(() => n3, { ...own, maxVersion: 'TLSv1.2' })).toMatchObject({ caller: null });
  const { servername: _, ...unnamed } = own;
  expect(await meet(() => n3, unnamed)).toMatchObject({ caller: null });
});

test('credentials that were replaced count from the next link on', async () => {
  let current = n3;
  const other = await makeNodeCredentials({ ...cluster, secret: 'next', node: 'n3' });
  const calling = await makeNodeCredentials({ ...cluster, secret: 'next', node: 'n1' });
  const server = createServer(acceptOptions(() => current));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const dial = async (credentials: NodeCredentials): Promise<string> => {
    const socket = connect({ host: '127.0.0.1', port, ...dialOptions(credentials, 'n3') });
    socket.on('error', () => undefined);
    try {
      return await Promise.race([
        once(server, 'secureConnection').then(() => 'linked'),
        once(server, 'tlsClientError').then(() => 'refused'),
      ]);
    } finally {
      socket.destroy();
    }
  };
  expect([await dial(n1), await dial(calling)]).toEqual(['linked', 'refused']);
  current = other;
  expect([await dial(n1), await dial(calling)]).toEqual(['refused', 'linked']);
  server.close();
});

test('during a change of the secret, nodes connect with either the old or the new one', async () => {
  const { clusterId } = cluster;
  const older = await makeNodeCredentials({ ...cluster, node: 'n1' });
  const both = { secret: 'next', oldSecret: cluster.secret, clusterId };
  const [middle, middleToo] = [
    await makeNodeCredentials({ ...both, node: 'n2' }),
    await makeNodeCredentials({ ...both, node: 'n4' }),
  ];
  const newer = await makeNodeCredentials({ secret: 'next', clusterId, node: 'n3' });
  const pairs = [
    [older, 'n1', middle, 'n2'],
    [middle, 'n2', newer, 'n3'],
    [middle, 'n2', middleToo, 'n4'],
  ] as const;
  for (const [left, leftId, right, rightId] of pairs) {
    expect(await meet(() => left, dialOptions(right, leftId))).toMatchObject({ failure: null });
    expect(await meet(() => right, dialOptions(left, rightId))).toMatchObject({
      failure: null,
      caller: { kind: 'node', id: leftId },
    });
  }
  expect(await meet(() => older, dialOptions(newer, 'n1'))).toMatchObject({ caller: null });
});

test('renewed credentials repeat no slow derivation, which leaves 16 MiB in its thread', async () => {
  const identity = { secret: 'used only by this test', clusterId: 'shop', node: 'n1' };
  let derivations = 0;
  const hook = createHook({
    init: (_id, type) => {
      if (type === 'SCRYPTREQUEST') derivations += 1;
    },
  }).enable();
  using _hook = { [Symbol.dispose]: () => void hook.disable() };

  const [first] = await Promise.all([1, 2, 3].map(() => makeNodeCredentials(identity)));
  const renewed = await makeNodeCredentials({ ...identity, nowMs: Date.now() + 3_600_000 });

  expect(renewed.certificate).not.toBe(first?.certificate);
  expect(derivations).toBe(1);
  await makeNodeCredentials({ ...identity, secret: 'another secret of this test' });
  await makeNodeCredentials({ ...identity, clusterId: 'another cluster' });
  expect(derivations).toBe(3);
});
