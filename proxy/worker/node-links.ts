import type { Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { type Clock, SystemClock } from '../../base/clock.ts';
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
import { framedLinkProtocol } from '../core/wire/link-frames.ts';
import {
  heartbeatLinkProtocol,
  readerFramesProtocol,
  reusableLinkProtocol,
} from '../core/wire/link-heartbeats.ts';
import type { ProxyView } from '../proxy-api.ts';
import type { ConnectionCount } from './connection-spread.ts';
import { ForwardingLink } from './forwarding-link.ts';
import { readHeader } from './header-reader.ts';
import { LinkReuse } from './link-reuse.ts';
import { probeProtocol } from './probe-link.ts';
import { SessionLink } from './session-link.ts';
import type { ServerAddress, SessionSocket } from './session-socket.ts';
import type { WorkerSettings } from './worker-messages.ts';

/**
 * Version 0.1.0a has no TLS between nodes, and waits silently for a greeting. Newer nodes send
 * first. One that takes longer than this is mistaken for an old node, and connects again.
 */
const silenceMs = 100;
const readerProtocols = [reusableLinkProtocol, readerFramesProtocol];
const heartbeatProtocols = [...readerProtocols, heartbeatLinkProtocol];
const protocols = { ALPNProtocols: [...heartbeatProtocols, framedLinkProtocol] };
/** Version 0.3.0 would log a failed handshake if it were offered no protocol that it knows. */
const allProtocols = { ALPNProtocols: [probeProtocol, ...protocols.ALPNProtocols] };

export interface Forwarded {
  readonly socket: SessionSocket;
  /** Null if the node does not send the client's address. */
  readonly origin: ClientOrigin | null;
  /** See `link-frames.ts`. Version 0.1.0 reads no frames. */
  readonly readsFrames?: boolean;
  /** The same for a read-only session. Version 0.5.0 reads no frames for it. */
  readonly readsReaderFrames?: boolean;
  /** The connection carries term probes instead of a session. */
  readonly isForProbes?: boolean;
}

export interface NodeLinksOptions {
  readonly credentials: NodeCredentials;
  readonly clock: Clock;
  /** See `ProxyLimits.linkSilenceMs`. */
  readonly linkSilenceMs: number;
  readonly workers: number;
  readonly log: (event: LogEvent<'warn'>, fields: Readonly<Record<string, string>>) => void;
}

export interface AcceptOptions {
  readonly count: ConnectionCount;
  /** True while the cluster has nodes without TLS. */
  isPlainAllowed(): boolean;
}

/**
 * The connections that forward sessions between nodes. They use mutual TLS, and each session begins
 * with a PROXY protocol header that has the client's address.
 */
export class NodeLinks {
  readonly #options: NodeLinksOptions;
  readonly #acceptor: TlsAcceptor;
  readonly #clock: Clock;
  /** Watches the links with nodes up to version 0.4.0, which have no heartbeats. */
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
    const tls = { ...acceptOptions(() => this.#credentials), ...allProtocols };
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
    const socket = connect({ ...address, ...dialOptions(this.#credentials, peer), ...protocols });
    const link = new ForwardingLink(dialOutsideReserve(socket).setNoDelay(true));
    socket.once('secureConnect', () => {
      bypassStreams(socket);
      this.#watch(link, socket, peer);
      if (socket.alpnProtocol !== reusableLinkProtocol) return;
      const validUntilMs = socket.getPeerX509Certificate()?.validToDate.getTime() ?? 0;
      this.#reuse.add({ link, peer, route, generation, validUntilMs }, null);
    });
    return link;
  }

  /** Connects to a voter for term probes. The connection closes if that node knows none. */
  dialForProbes(address: ServerAddress, nodeId: string): SessionSocket {
    const tls = { ...dialOptions(this.#credentials, nodeId), ...allProtocols };
    const socket = connect({ ...address, ...tls }, () => {
      if (socket.alpnProtocol !== probeProtocol) socket.end();
      else bypassStreams(socket);
    });
    return socket.setNoDelay(true);
  }

  /** Accepts a connection from another node, and calls back for each client that it brings. */
  accept(
    socket: Socket,
    { count, isPlainAllowed }: AcceptOptions,
    onAccepted: (forwarded: Forwarded) => void,
  ): void {
    const { generation } = this.#reuse.idle;
    const destroy = (): void => void socket.destroy();
    const silence = setInterval(() => {
      if (isPlainAllowed()) settle({ socket, origin: null });
    }, silenceMs);
    const forget = (): void => clearInterval(silence);
    const settle = (forwarded: Forwarded): void => {
      forget();
      socket.off('data', onFirst).off('end', destroy);
      onAccepted(forwarded);
    };
    const onFirst = (bytes: Buffer): void => {
      clearInterval(silence);
      socket.off('data', onFirst).pause();
      socket.unshift(bytes);
      if (!beginsTls(bytes)) {
        destroy();
        return;
      }
      this.#acceptor.accept(socket, (secured) => {
        secured.on('error', () => secured.destroy());
        const certificate = this.#admit(secured);
        if (certificate === null) return;
        bypassStreams(secured);
        const serving = { count, onAccepted };
        if (secured.alpnProtocol === probeProtocol)
          settle({ socket: secured, origin: null, isForProbes: true });
        else
          readHeader(secured, (origin) =>
            settle(this.#serve(secured, { ...certificate, generation }, serving)(origin)),
          );
      });
    };
    socket.on('data', onFirst).on('error', destroy).on('end', destroy).once('close', forget);
  }

  /** Returns the function that begins a session on this link. */
  #serve(
    secured: TLSSocket,
    facts: Omit<HandshakeFacts, 'route'>,
    { count, onAccepted }: { count: ConnectionCount; onAccepted(forwarded: Forwarded): void },
  ): (origin: ClientOrigin | null) => Forwarded {
    const protocol = secured.alpnProtocol || '';
    const readsFrames = protocols.ALPNProtocols.includes(protocol);
    const readsReaderFrames = readerProtocols.includes(protocol);
    const link = new ForwardingLink(secured);
    const begin = (origin: ClientOrigin | null): Forwarded => {
      const socket = new SessionLink();
      link.carry(socket);
      return { socket, origin, readsFrames, readsReaderFrames };
    };
    this.#watch(link, secured, facts.peer);
    const onSession = (origin: ClientOrigin): void => onAccepted(begin(origin));
    if (protocol === reusableLinkProtocol)
      this.#reuse.add({ ...facts, link, route: null }, { count, onSession });
    return begin;
  }

  #watch(link: ForwardingLink, socket: TLSSocket, peer: string): void {
    const { linkSilenceMs, log } = this.#options;
    const hasOutageEnded = (): boolean =>
      this.#clock.monotonicMs() - (this.#returnedAtMs.get(peer) ?? -Infinity) < linkSilenceMs;
    const onSilent = (): void => log('forwarded-session-silent', { peer });
    if (heartbeatProtocols.includes(socket.alpnProtocol || ''))
      link.startHeartbeats({
        peer,
        clock: this.#clock,
        silenceMs: linkSilenceMs,
        hasOutageEnded,
        onSilent,
      });
    else this.#silentHosts.watch(socket);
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

/** Null if nodes forward without TLS. */
export function nodeLinks(
  { nodeCredentials, limits: { linkSilenceMs }, workers }: WorkerSettings,
  log: NodeLinksOptions['log'],
): NodeLinks | null {
  if (nodeCredentials === null) return null;
  const clock = new SystemClock();
  return new NodeLinks({ credentials: nodeCredentials, clock, linkSilenceMs, workers, log });
}
