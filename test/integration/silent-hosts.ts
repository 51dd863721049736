import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { SystemClock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { PendingLogins } from '../../base/pending-logins.ts';
import { silentHosts } from '../../base/silent-hosts.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { connectToCluster, hasLostConnection } from '../../cli/import/cluster-connection.ts';
import { AdminListener } from '../../node/admin/admin-listener.ts';
import { sendHttp } from '../../node/admin/client/http-request.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../node/identity/tls-identity.ts';
import { nodeId } from '../../raft/core/types.ts';
import { dropPackets } from '../support/firewall.ts';
import { lowPort } from '../support/low-port.ts';
import { testAccess } from '../support/node-credentials.ts';
import { serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// Runs in an isolated network. Drops the packets of connections without heartbeats, all at once,
// and prints what becomes of each.

const host = '10.77.0.1';
const clock = new SystemClock();
const cluster = { secret: 'secret', clusterId: '12345678' };
const authority = await clusterAuthority(cluster.secret, cluster.clusterId);
await using stack = new AsyncDisposableStack();
const server = stack.use(await startAppServer(1));

// TCP alone would end these connections too, but only after 15 minutes.
const deadline = AbortSignal.timeout(240_000);
const cases = {
  'an idle connection': lostSocket(host, ''),
  'data over IPv4': lostSocket(host, 'data'),
  'data over IPv6': lostSocket('fd77::1', 'data'),
  'a slow reader and a short cut': disturbedSocket(),
  'a stream of the admin port': lostStream(),
  "an import's statement": lostImport(),
};
for (const [name, outcome] of Object.entries(cases))
  process.stdout.write(`${name}: ${await unlessAborted(deadline, outcome)}\n`);

function silence(port: number | undefined): Disposable {
  const rules = new DisposableStack();
  for (const side of ['sport', 'dport']) rules.use(dropPackets(`tcp ${side} ${port}`));
  return rules;
}

/** The first socket is watched. Its listener sees IPv4 addresses in the form of IPv6. */
async function socketPair(address: string): Promise<readonly [Socket, Socket]> {
  const listener = createServer().listen(0);
  await once(listener, 'listening');
  const other = connect((listener.address() as AddressInfo).port, address);
  const [watched] = await once(listener, 'connection');
  listener.close();
  stack.defer(() => void other.destroy());
  silentHosts.watch(watched);
  return [watched, other];
}

async function lostSocket(address: string, data: string): Promise<unknown> {
  const [socket] = await socketPair(address);
  silence(socket.localPort);
  socket.write(data);
  return codeOf((await once(socket, 'error'))[0]);
}

async function disturbedSocket(): Promise<string> {
  const [socket, reader] = await socketPair(host);
  const cut = silence(socket.localPort);
  socket.end(Buffer.alloc(30_000_000));
  await clock.delay(4000);
  cut[Symbol.dispose]();
  await lostSocket(host, 'This takes as long as a peer may be silent.');
  return `${(await text(reader)).length} bytes`;
}

async function lostStream(): Promise<string> {
  const port = await lowPort();
  const closed = Promise.withResolvers<void>();
  const listener = new AdminListener(
    (_request, response) => {
      response.once(
        'close',
        clock.every(100, () => response.write('entry')),
      );
      response.once('close', closed.resolve);
    },
    (await testAccess('n1')).tls,
    new PendingLogins(clock, { deadlineMs: 3_600_000 }),
  );
  await listener.open({ host, port });
  stack.defer(() => listener.close());
  const stream = await sendHttp({ host, port, path: '/', tls: null });
  silence(port);
  await Promise.all([closed.promise, text(stream).catch(messageOf)]);
  return 'closed at both ends';
}

async function startNode(node: string): Promise<TestProxy> {
  const any = { host: '0.0.0.0', port: 0 };
  const proxy = await startProxy({
    ...server.logins,
    addresses: { readWrite: any, readOnly: any, forwardReadWrite: any, forwardReadOnly: any },
    workers: 1,
    tls: tlsIdentity({ node, tls: null, members: [] }, authority),
    nodeCredentials: await makeNodeCredentials({ ...cluster, node: nodeId(node) }),
  });
  serve(proxy, server);
  return stack.use(proxy);
}

async function lostImport(): Promise<string> {
  const port = (await startNode('n1')).proxy.ports.readWrite;
  const session = await connectToCluster({
    host,
    port,
    user: 'app',
    password: 'secret',
    authority: null,
  });
  silence(port);
  return (await session.query('DO 1').catch(hasLostConnection)) === true ? 'lost' : 'answered';
}
