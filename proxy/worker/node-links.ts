import type { Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { SystemClock } from '../../base/clock.ts';
import { CoalescingClock } from '../../base/coalescing-clock.ts';
import { dialOutsideReserve } from '../../base/descriptors.ts';
import { bypassStreams } from '../../base/direct-socket.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { LogEvent } from '../../base/log-events.ts';
import { acceptOptions, dialOptions, type NodeCredentials } from '../../base/node-tls.ts';
import { SilentHosts } from '../../base/silent-hosts.ts';
import { beginsTls, TlsAcceptor } from '../../base/tls-acceptor.ts';
import { type ClientOrigin, writeProxyHeader } from '../core/login/proxy-header.ts';
import { framedLinkProtocol } from '../core/wire/link-frames.ts';
import { heartbeatLinkProtocol, readerFramesProtocol } from '../core/wire/link-heartbeats.ts';
import type { ProxyView } from '../proxy-api.ts';
import { readHeader } from './header-reader.ts';
import { probeProtocol } from './probe-link.ts';
import { SessionLink } from './session-link.ts';
import type { ServerAddress, SessionSocket } from './session-socket.ts';
import type { WorkerSettings } from './worker-messages.ts';

/**
 * Version 0.1.0a has no TLS between nodes, and waits silently for a greeting. Newer nodes send
 * first. One that takes longer than this is mistaken for an old node, and connects again.
 */
const silenceMs = 100;
const heartbeatProtocols = [readerFramesProtocol, heartbeatLinkProtocol];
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
  /** See `ProxyLimits.linkSilenceMs`. */
  readonly linkSilenceMs: number;
  readonly log: (event: LogEvent<'warn'>, fields: Readonly<Record<string, string>>) => void;
}

/**
 * The connections that forward sessions between nodes. They use mutual TLS, and begin with a PROXY
 * protocol header that has the client's address.
 */
export class NodeLinks {
  readonly #options: NodeLinksOptions;
  readonly #acceptor: TlsAcceptor;
  readonly #clock = new CoalescingClock(new SystemClock());
  /** Watches the links with nodes up to version 0.4.0, which have no heartbeats. */
  readonly #silentHosts: SilentHosts;
  #credentials: NodeCredentials;
  #removedNodes: readonly string[] = [];
  #disconnectedNodes = new Set<string>();
  readonly #returnedAtMs = new Map<string, number>();
  /** The links from other nodes, by the name in their certificate. */
  readonly #accepted = new Map<TLSSocket, string>();

  constructor(options: NodeLinksOptions) {
    this.#options = options;
    this.#credentials = options.credentials;
    this.#silentHosts = new SilentHosts(options.linkSilenceMs);
    const tls = { ...acceptOptions(() => this.#credentials), ...allProtocols };
    this.#acceptor = new TlsAcceptor(tls, (error, socket) => {
      socket.destroy();
      if (codeOf(error) !== 'ECONNRESET')
        options.log('forward-refused', { reason: messageOf(error) });
    });
  }

  /** Applies to new links. */
  renew(credentials: NodeCredentials): void {
    this.#credentials = credentials;
  }

  follow({ disconnectedNodes = [], removedNodes = [] }: ProxyView): void {
    for (const node of this.#disconnectedNodes.difference(new Set(disconnectedNodes)))
      this.#returnedAtMs.set(node, this.#clock.monotonicMs());
    this.#disconnectedNodes = new Set(disconnectedNodes);
    this.#shutOut(removedNodes);
  }

  /** Refuses and closes the links of removed nodes, whose certificates are still valid. */
  #shutOut(removedNodes: readonly string[]): void {
    this.#removedNodes = removedNodes;
    for (const [socket, node] of this.#accepted) if (removedNodes.includes(node)) socket.destroy();
  }

  /** Connects to another node for this client. */
  dial(address: ServerAddress, nodeId: string, origin: ClientOrigin): SessionSocket {
    const socket = connect({ ...address, ...dialOptions(this.#credentials, nodeId), ...protocols });
    dialOutsideReserve(socket).setNoDelay(true);
    socket.write(writeProxyHeader(origin));
    const link = new SessionLink(socket);
    socket.once('secureConnect', () => {
      bypassStreams(socket);
      this.#watch(link, socket, nodeId);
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

  /**
   * Accepts a connection from another node, and calls back once its client is known.
   * `isPlainAllowed` is true while the cluster has nodes without TLS.
   */
  accept(
    socket: Socket,
    isPlainAllowed: () => boolean,
    onAccepted: (forwarded: Forwarded) => void,
  ): void {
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
        if (!this.#admit(secured)) return;
        bypassStreams(secured);
        if (secured.alpnProtocol === probeProtocol)
          settle({ socket: secured, origin: null, isForProbes: true });
        else readHeader(secured, (origin) => settle(this.#sessionOn(secured, origin)));
      });
    };
    socket.on('data', onFirst).on('error', destroy).on('end', destroy).once('close', forget);
  }

  #sessionOn(secured: TLSSocket, origin: ClientOrigin | null): Forwarded {
    const link = new SessionLink(secured);
    this.#watch(link, secured, this.#accepted.get(secured) ?? '');
    const readsFrames = protocols.ALPNProtocols.includes(secured.alpnProtocol || '');
    const readsReaderFrames = secured.alpnProtocol === readerFramesProtocol;
    return { socket: link, origin, readsFrames, readsReaderFrames };
  }

  #watch(link: SessionLink, socket: TLSSocket, peer: string): void {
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

  #admit(secured: TLSSocket): boolean {
    const node = String(secured.getPeerCertificate().subject.CN);
    if (this.#removedNodes.includes(node)) {
      this.#options.log('forward-refused', { reason: `${node} was removed from the cluster` });
      secured.destroy();
      return false;
    }
    this.#accepted.set(secured, node);
    secured.once('close', () => this.#accepted.delete(secured));
    return true;
  }
}

/** Null if nodes forward without TLS. */
export function nodeLinks(
  { nodeCredentials, limits: { linkSilenceMs } }: WorkerSettings,
  log: NodeLinksOptions['log'],
): NodeLinks | null {
  if (nodeCredentials === null) return null;
  return new NodeLinks({ credentials: nodeCredentials, linkSilenceMs, log });
}
