import type { Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import type { Clock } from '../../base/clock.ts';
import { CoalescingClock } from '../../base/coalescing-clock.ts';
import { dialOutsideReserve } from '../../base/descriptors.ts';
import { bypassStreams } from '../../base/direct-socket.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { LogEvent } from '../../base/log-events.ts';
import { acceptOptions, dialOptions, type NodeCredentials } from '../../base/node-tls.ts';
import { SilentHosts } from '../../base/silent-hosts.ts';
import { beginsTls, TlsAcceptor } from '../../base/tls-acceptor.ts';
import type { HandshakeFacts } from '../core/idle-links.ts';
import { type ClientOrigin, writeProxyHeader } from '../core/login/proxy-header.ts';
import { sessionProtocol } from '../core/wire/link-heartbeats.ts';
import type { ProxyView } from '../proxy-api.ts';
import type { ConnectionCount } from './connection-spread.ts';
import { ForwardingLink } from './forwarding-link.ts';
import { readHeader } from './header-reader.ts';
import { LinkReuse } from './link-reuse.ts';
import { probeProtocol } from './probe-link.ts';
import { SessionLink } from './session-link.ts';
import type { ServerAddress, SessionSocket } from './session-socket.ts';

/** What a connection from another node brings. */
export type Forwarded =
  | { readonly kind: 'probes'; readonly socket: SessionSocket }
  | {
      /**
       * A `session` comes from a proxy, and reads the frames of `link-frames.ts`. A node that logs
       * in for a `consumer` of its binlog or gRPC port names no protocol, and reads MySQL's bytes.
       */
      readonly kind: 'session' | 'consumer';
      readonly socket: SessionSocket;
      readonly origin: ClientOrigin;
    };

/** Opens a worker's connections to other nodes. The simulation replaces it. */
export type NodeDialer = Pick<NodeLinks, 'dial' | 'dialForProbes'>;

export interface NodeLinksOptions {
  readonly credentials: NodeCredentials;
  readonly clock: Clock;
  /** See `ProxyLimits.linkSilenceMs`. */
  readonly linkSilenceMs: number;
  readonly workers: number;
  readonly log: (event: LogEvent<'warn'>, fields: Readonly<Record<string, string>>) => void;
}

/**
 * The connections that forward sessions between nodes. They use mutual TLS, and each session begins
 * with a PROXY protocol header that has the client's address.
 */
export class NodeLinks {
  readonly #options: NodeLinksOptions;
  readonly #acceptor: TlsAcceptor;
  readonly #clock: Clock;
  /** Watches the connections for consumers, which have no heartbeats. */
  readonly #silentHosts: SilentHosts;
  readonly #reuse: LinkReuse;
  #credentials: NodeCredentials;
  #removedNodes: readonly string[] = [];
  #disconnectedNodes = new Set<string>();
  readonly #returnedAtMs = new Map<string, number>();
  /** The links from other nodes, by the name in their certificate. */
  readonly #accepted = new Map<TLSSocket, string>();

  constructor(options: NodeLinksOptions) {
    this.#options = options;
    this.#credentials = options.credentials;
    this.#clock = new CoalescingClock(options.clock);
    this.#silentHosts = new SilentHosts(options.linkSilenceMs);
    this.#reuse = new LinkReuse(options.clock, options.workers);
    const ALPNProtocols = [probeProtocol, sessionProtocol];
    const tls = { ...acceptOptions(() => this.#credentials), ALPNProtocols };
    this.#acceptor = new TlsAcceptor(tls, (error, socket) => {
      socket.destroy();
      if (codeOf(error) !== 'ECONNRESET')
        options.log('forward-refused', { reason: messageOf(error) });
    });
  }

  get idleCount(): number {
    return this.#reuse.idle.links.length;
  }

  /** Applies to new sessions. */
  renew(credentials: NodeCredentials): void {
    this.#credentials = credentials;
    this.#reuse.idle.renew();
  }

  follow({ disconnectedNodes = [], removedNodes = [] }: ProxyView): void {
    const disconnected = new Set<string>(disconnectedNodes);
    for (const node of this.#disconnectedNodes.difference(disconnected))
      this.#returnedAtMs.set(node, this.#clock.monotonicMs());
    for (const node of disconnected.difference(this.#disconnectedNodes))
      this.#reuse.idle.distrust(node);
    this.#disconnectedNodes = disconnected;
    this.#shutOut(removedNodes);
  }

  /** Frees the descriptors of idle links. */
  closeIdle(): void {
    this.#reuse.idle.clear();
  }

  /** Links end with their sessions from now on. */
  close(): void {
    this.#reuse.idle.close();
  }

  /** Refuses and closes the links of removed nodes, whose certificates are still valid. */
  #shutOut(removedNodes: readonly string[]): void {
    this.#removedNodes = removedNodes;
    this.#reuse.idle.shutOut(removedNodes);
    for (const [socket, node] of this.#accepted) if (removedNodes.includes(node)) socket.destroy();
  }

  /** Begins a session for this client at another node, on an idle link if there is one. */
  dial(address: ServerAddress, nodeId: string, origin: ClientOrigin): SessionSocket {
    const session = new SessionLink();
    const header = writeProxyHeader(origin);
    const route = `${nodeId} ${address.host} ${address.port}`;
    const dialNew = (): void => {
      const link = this.#connect(address, nodeId, route);
      link.socket.write(header);
      link.carry(session);
    };
    if (!this.#reuse.open(route, session, { header, dialNew })) dialNew();
    return session;
  }

  #connect(address: ServerAddress, peer: string, route: string): ForwardingLink {
    const { generation } = this.#reuse.idle;
    const socket = this.#dial(address, peer, sessionProtocol);
    const link = this.#linkOn(dialOutsideReserve(socket), peer);
    socket.once('secureConnect', () => {
      const validUntilMs = socket.getPeerX509Certificate()?.validToDate.getTime() ?? 0;
      if (!socket.destroyed) this.#reuse.add({ link, peer, route, generation, validUntilMs }, null);
    });
    return link;
  }

  /** Connects to a voter for term probes. */
  dialForProbes(address: ServerAddress, nodeId: string): SessionSocket {
    return this.#dial(address, nodeId, probeProtocol);
  }

  #dial(address: ServerAddress, peer: string, protocol: string): TLSSocket {
    const tls = { ...dialOptions(this.#credentials, peer), ALPNProtocols: [protocol] };
    const socket = connect({ ...address, ...tls }, () => {
      if (socket.alpnProtocol === protocol) bypassStreams(socket);
      else socket.destroy();
    });
    return socket.setNoDelay(true);
  }

  /** Accepts a connection from another node, and calls back for each client that it brings. */
  accept(socket: Socket, count: ConnectionCount, onAccepted: (forwarded: Forwarded) => void): void {
    const { generation } = this.#reuse.idle;
    const destroy = (): void => void socket.destroy();
    const settle = (forwarded: Forwarded): void => {
      socket.off('end', destroy);
      onAccepted(forwarded);
    };
    const onSecured = (secured: TLSSocket): void => {
      secured.on('error', () => secured.destroy());
      const certificate = this.#admit(secured);
      if (certificate === null) return;
      bypassStreams(secured);
      if (secured.alpnProtocol === probeProtocol) settle({ kind: 'probes', socket: secured });
      else
        readHeader(secured, (origin) => {
          if (origin === null) secured.destroy();
          else if (secured.alpnProtocol !== sessionProtocol)
            settle(this.#consumer(secured, origin));
          else this.#serve(secured, { ...certificate, generation }, { count, origin, settle });
        });
    };
    // Other nodes test this port with one byte that is not TLS, and wait until it is closed.
    socket.once('data', (bytes: Buffer) => {
      socket.pause().unshift(bytes);
      if (beginsTls(bytes)) this.#acceptor.accept(socket, onSecured);
      else destroy();
    });
    socket.on('error', destroy).on('end', destroy);
  }

  #consumer(socket: TLSSocket, origin: ClientOrigin): Forwarded {
    this.#silentHosts.watch(socket);
    return { kind: 'consumer', socket, origin };
  }

  /** Begins the first session of a link, and those that follow it. */
  #serve(
    secured: TLSSocket,
    facts: Omit<HandshakeFacts, 'route'>,
    first: { count: ConnectionCount; origin: ClientOrigin; settle(forwarded: Forwarded): void },
  ): void {
    const { count, settle } = first;
    const link = this.#linkOn(secured, facts.peer);
    const onSession = (origin: ClientOrigin): void => {
      const socket = new SessionLink();
      link.carry(socket);
      settle({ kind: 'session', socket, origin });
    };
    this.#reuse.add({ ...facts, link, route: null }, { count, onSession });
    onSession(first.origin);
  }

  #linkOn(socket: Socket, peer: string): ForwardingLink {
    const { linkSilenceMs: silenceMs, log } = this.#options;
    const clock = this.#clock;
    return new ForwardingLink(socket, {
      peer,
      clock,
      silenceMs,
      hasOutageEnded: () =>
        clock.monotonicMs() - (this.#returnedAtMs.get(peer) ?? -Infinity) < silenceMs,
      onSilent: () => log('forwarded-session-silent', { peer }),
    });
  }

  /** Null if the node is refused. */
  #admit(secured: TLSSocket): Pick<HandshakeFacts, 'peer' | 'validUntilMs'> | null {
    const { subject, valid_to: validTo } = secured.getPeerCertificate();
    const node = String(subject.CN);
    if (this.#removedNodes.includes(node)) {
      this.#options.log('forward-refused', { reason: `${node} was removed from the cluster` });
      secured.destroy();
      return null;
    }
    this.#accepted.set(secured, node);
    secured.once('close', () => this.#accepted.delete(secured));
    return { peer: node, validUntilMs: Date.parse(validTo) };
  }
}
