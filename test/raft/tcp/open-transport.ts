import { SystemClock } from '../../../base/clock.ts';
import { silentLogger } from '../../../base/logger.ts';
import { SeededRandom } from '../../../base/random.ts';
import { linkSecurity } from '../../../node/identity/node-credentials.ts';
import { logIndex, type NodeId } from '../../../raft/core/types.ts';
import type { Hello } from '../../../raft/tcp/handshake.ts';
import { defaultTransportLimits } from '../../../raft/tcp/limits.ts';
import type { LinkSecurity } from '../../../raft/tcp/link-security.ts';
import { OutboundStream } from '../../../raft/tcp/outbound-stream.ts';
import { TcpTransport, type TcpTransportOptions } from '../../../raft/tcp/tcp-transport.ts';
import type { TransportEvents } from '../../../raft/transport.ts';
import { testCredentials } from '../../support/node-credentials.ts';
import { n1, n2 } from '../shell-fakes.ts';

export type TransportOverrides = Pick<TcpTransportOptions, 'peers'> & Partial<TcpTransportOptions>;

export async function securityOf(node: NodeId): Promise<LinkSecurity> {
  const credentials = await testCredentials(node);
  return linkSecurity(() => credentials);
}

/** Greets n1 as n2, and then sends only what the test writes. */
export async function dialN1(port: number, change: Partial<Hello> = {}): Promise<OutboundStream> {
  const hello: Hello = {
    clusterId: 'c1',
    fingerprint: 'f1',
    initialMembers: '',
    from: n2,
    to: n1,
    address: null,
    membershipIndex: logIndex(0),
    origin: null,
    ...change,
  };
  const stream = new OutboundStream({
    host: '127.0.0.1',
    port,
    security: await securityOf(hello.from),
    hello,
    clock: new SystemClock(),
    limits: defaultTransportLimits,
  });
  await stream.answer;
  return stream;
}

/** An open transport of `self` on loopback, on a port that the kernel chooses. */
export async function openTransport(
  self: NodeId,
  options: TransportOverrides,
  events: TransportEvents = { onMessage: () => {}, onPeer: () => {} },
): Promise<TcpTransport> {
  const transport = new TcpTransport({
    self,
    listen: { host: '127.0.0.1', port: 0 },
    clusterId: 'c1',
    fingerprint: 'f1',
    security: await securityOf(self),
    logger: silentLogger,
    random: new SeededRandom(1),
    clock: new SystemClock(),
    ...options,
    // A hello is late only where a test says so.
    limits: {
      handshakeTimeoutMs: 60_000,
      reconnectMsMin: 5,
      reconnectMsMax: 20,
      ...options.limits,
    },
  });
  await transport.open(events);
  return transport;
}
