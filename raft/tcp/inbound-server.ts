import { createServer, type Server, type Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { closeIfInReserve } from '../../base/descriptors.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { addressText } from '../../base/host.ts';
import type { Logger } from '../../base/logger.ts';
import { PendingLogins } from '../../base/pending-logins.ts';
import type { MemberAddress } from '../core/membership.ts';
import type { Message } from '../core/messages.ts';
import { isPing } from '../core/ping.ts';
import type { LogIndex, NodeId } from '../core/types.ts';
import { foreignLog, type MessageFilter, type OriginGuard } from '../origin/origin-guard.ts';
import { CallerCheck } from './caller-check.ts';
import { FrameConnection } from './frame-connection.ts';
import { FrameKind } from './frame-reader.ts';
import { type Cluster, encodeAnswer, type HelloVerdict, validateHello } from './handshake.ts';
import { IntroductionGate } from './introduction-gate.ts';
import { helloBytesMax, type TransportLimits } from './limits.ts';
import type { Channel, LinkSecurity, PlainLinkRule } from './link-security.ts';
import { decodeFrame } from './wire-codec.ts';

export interface InboundServerOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly here: () => Cluster & { readonly self: NodeId };
  /** If null, callers are not authenticated: a valid hello is enough. */
  readonly security: LinkSecurity | null;
  /** Whether the node was removed, given that its newest configuration is at this index. */
  readonly hasLeft: (id: NodeId, membershipIndex: LogIndex) => boolean;
  /** Without it, the logs of all callers count as this cluster's. */
  readonly origins: Pick<OriginGuard, 'admit'> | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: TransportLimits;
  readonly onMessage: (from: NodeId, message: Message) => void;
  /** Called for an accepted hello, with the address that the peer advertises. */
  readonly onHello: (from: NodeId, address: MemberAddress | null) => void;
  /** Called when a peer's new connection replaces one that still seemed to be open. */
  readonly onReplaced: (peer: NodeId) => void;
  /** The peer has closed its connection, and not reset it. */
  readonly onClosedBy: (peer: NodeId) => void;
}

/** A connection is `unknown` before its hello, and `done` after a `requireTls` request. */
type Caller =
  | { readonly kind: 'unknown' }
  | {
      readonly kind: 'peer';
      readonly id: NodeId;
      readonly membershipIndex: LogIndex | null;
      readonly filter: MessageFilter;
    }
  | { readonly kind: 'done' };

type FilteredVerdict =
  | Extract<HelloVerdict, { kind: 'refused' }>
  | (Extract<HelloVerdict, { kind: 'accepted' }> & { readonly filter: MessageFilter });

interface Accepted {
  readonly socket: Socket;
  readonly connection: FrameConnection;
  readonly channel: Channel;
  /** Null without TLS: the caller may run version 0.1.0a, which sends no introduction. */
  readonly gate: IntroductionGate | null;
  caller: Caller;
}

/** The messages that a removed node may still send, so that it can learn of its removal. */
const allowedAfterRemoval: ReadonlySet<Message['kind']> = new Set([
  'introduction',
  'pre-vote-request',
  'append-response',
]);
const deliverAll: MessageFilter = () => 'deliver';
const removedText = 'removed: this node is not a member of the cluster';

/**
 * Accepts the connections of other nodes. No message reaches Raft before its connection's hello is
 * accepted. A peer's new connection replaces its old one, which a restart may have left open.
 */
export class InboundServer {
  readonly #options: InboundServerOptions;
  readonly #listener: Server;
  readonly #callerCheck: CallerCheck | null;
  readonly #pending: PendingLogins;
  readonly #sockets = new Set<Socket>();
  readonly #streams = new Map<
    NodeId,
    { readonly connection: FrameConnection; readonly address: MemberAddress | null }
  >();

  constructor(options: InboundServerOptions) {
    this.#options = options;
    const { limits, security, clock, logger } = options;
    this.#callerCheck = security === null ? null : new CallerCheck({ security, logger });
    this.#listener = createServer({ noDelay: true }, (socket) => this.#connected(socket));
    this.#pending = new PendingLogins(clock, {
      deadlineMs: limits.handshakeTimeoutMs,
      connectionsMax: Math.ceil(limits.connectionsMax / 2),
    });
    this.#listener.maxConnections = limits.connectionsMax;
  }

  /** The port in use, once open. */
  get port(): number {
    const address = this.#listener.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  /** Rejects with FatalError PORT_TAKEN, or with the system's error. */
  async open(): Promise<void> {
    const { host, port } = this.#options.listen;
    await new Promise<void>((resolve, reject) => {
      this.#listener.once('error', (error) => reject(listenError(error, { host, port })));
      this.#listener.listen({ host, port }, resolve);
    });
    this.#listener.on('error', (error) => {
      this.#options.logger.error('raft-listener-failed', { error: messageOf(error) });
    });
  }

  /** Stops listening and cuts every connection. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#listener.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  /** The address that a peer has advertised, as long as its connection is open. */
  addressOfCaller(id: NodeId): MemberAddress | null {
    return this.#streams.get(id)?.address ?? null;
  }

  /** Ends the connections of all peers, which then dial again. */
  hangUp(reason: string): void {
    for (const { connection } of this.#streams.values()) connection.refuse(reason);
  }

  #connected(socket: Socket): void {
    if (closeIfInReserve(socket, 'node')) return;
    this.#pending.add(socket);
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    if (this.#callerCheck === null) this.#accept(socket, { kind: 'plain', isAllowed: true });
    else this.#callerCheck.admit(socket, (admitted, channel) => this.#accept(admitted, channel));
  }

  #accept(socket: Socket, channel: Channel): void {
    const { clock } = this.#options;
    const accepted: Accepted = {
      socket,
      connection: new FrameConnection({
        socket,
        clock,
        contentBytesMax: helloBytesMax,
        onFrame: (kind, content) => this.#take(accepted, kind, content),
        onClosedByPeer: () => {
          if (accepted.caller.kind === 'peer') this.#options.onClosedBy(accepted.caller.id);
        },
        onEnd: () => this.#ended(accepted),
      }),
      channel,
      gate: channel.kind === 'tls' ? new IntroductionGate() : null,
      caller: { kind: 'unknown' },
    };
  }

  #take(accepted: Accepted, kind: number, content: Uint8Array): void {
    const { caller, connection, channel } = accepted;
    if (caller.kind === 'peer' && channel.kind === 'plain' && !this.#arePlainLinksAllowed) {
      connection.refuse('no-tls: nodes accept only TLS');
    } else if (caller.kind === 'peer' && kind === FrameKind.messages) {
      this.#receive(caller, accepted, content);
    } else if (caller.kind === 'unknown' && kind === FrameKind.hello) {
      this.#greet(accepted, content);
    } else if (caller.kind === 'unknown' && kind === FrameKind.requireTls) {
      accepted.caller = { kind: 'done' };
      void this.#requireTls(accepted, content);
    } else {
      connection.refuse(`malformed frame: kind ${kind} at this place`);
    }
  }

  #greet(accepted: Accepted, content: Uint8Array): void {
    const { here, limits, logger, onHello } = this.#options;
    const { connection, channel } = accepted;
    const verdict = this.#withFilter(validateHello(content, here(), channel), channel);
    this.#adoptPlainLinkRule(verdict);
    connection.write(FrameKind.answer, encodeAnswer(verdict, this.#plainLinks));
    if (verdict.kind === 'refused') {
      const { reason, detail } = verdict;
      logger.warn('hello-refused', { peer: connection.peer, reason, detail });
      connection.finish();
      return;
    }
    const { filter, membershipIndex } = verdict;
    accepted.caller = { kind: 'peer', id: verdict.from, membershipIndex, filter };
    this.#pending.loggedIn(accepted.socket);
    connection.allow(limits.frameBytesMax);
    connection.keepAlive(limits.keepaliveMs, { inReply: true });
    const older = this.#streams.get(verdict.from);
    this.#streams.set(verdict.from, { connection, address: verdict.address });
    older?.connection.refuse('a newer stream of this node took over');
    if (older !== undefined) this.#options.onReplaced(verdict.from);
    onHello(verdict.from, verdict.address);
  }

  /** A caller without TLS may run version 0.1.0a, which says nothing about its log. */
  #withFilter(verdict: HelloVerdict, channel: Channel): FilteredVerdict {
    if (verdict.kind === 'refused') return verdict;
    const { origins } = this.#options;
    const isChecked = origins !== undefined && channel.kind === 'tls';
    const filter = isChecked ? origins.admit(verdict.from, verdict.origin) : deliverAll;
    if (filter !== null) return { ...verdict, filter };
    return { kind: 'refused', ...foreignLog };
  }

  /** Handles a request to refuse plaintext links. The answer is sent once the rule is durable. */
  async #requireTls({ connection, channel }: Accepted, content: Uint8Array): Promise<void> {
    const { security, logger } = this.#options;
    let verdict = this.#validateRequest(content, channel);
    if (verdict.kind === 'accepted') {
      try {
        if (channel.kind === 'tls') await security?.plainLinks.refuse();
        else verdict = { kind: 'refused', reason: 'no-tls', detail: 'this request needs TLS' };
      } catch (thrown) {
        verdict = { kind: 'refused', reason: 'not-kept', detail: messageOf(thrown) };
      }
    }
    if (verdict.kind === 'refused') logger.warn('order-refused', { ...verdict });
    connection.write(FrameKind.answer, encodeAnswer(verdict, this.#plainLinks));
    connection.finish();
  }

  #adoptPlainLinkRule(verdict: HelloVerdict): void {
    if (verdict.kind === 'refused' || verdict.plainLinks === null) return;
    if (this.#isRemoved(verdict.from, verdict.membershipIndex)) return;
    this.#options.security?.plainLinks.receive(verdict.plainLinks);
  }

  get #plainLinks(): PlainLinkRule {
    return this.#options.security?.plainLinks.rule ?? 'allowed';
  }

  get #arePlainLinksAllowed(): boolean {
    return this.#plainLinks === 'allowed';
  }

  /** Validates the hello of a `requireTls` request, which a removed node may not send. */
  #validateRequest(hello: Uint8Array, channel: Channel): HelloVerdict {
    const verdict = validateHello(hello, this.#options.here(), channel);
    return verdict.kind === 'accepted' && this.#isRemoved(verdict.from, verdict.membershipIndex)
      ? { kind: 'refused', reason: 'removed', detail: removedText }
      : verdict;
  }

  /** Without TLS the caller is not authenticated, so only Raft filters its messages. */
  #isRemoved(id: NodeId, membershipIndex: LogIndex | null): boolean {
    return membershipIndex !== null && this.#options.hasLeft(id, membershipIndex);
  }

  #receive(
    { id: from, membershipIndex, filter }: Extract<Caller, { kind: 'peer' }>,
    { connection, gate }: Accepted,
    content: Uint8Array,
  ): void {
    const frame = decodeFrame(content);
    if (frame.kind === 'malformed') {
      this.#options.logger.error('frame-refused', { peer: from, reason: frame.reason });
      connection.refuse(`malformed frame: ${frame.reason}`);
      return;
    }
    const isAlwaysAllowed = frame.messages.every(
      (message) => allowedAfterRemoval.has(message.kind) || isPing(message),
    );
    if (!isAlwaysAllowed && this.#isRemoved(from, membershipIndex)) {
      // It dials again, and may then know of a newer configuration that names it.
      connection.refuse(removedText);
      return;
    }
    if (gate !== null && !frame.messages.every((message) => gate.admits(message))) {
      // The caller may have dropped its introduction. It sends another on its next connection.
      connection.refuse('this node answered before it reported its disk');
      return;
    }
    for (const message of frame.messages) {
      const verdict = filter(message);
      if (verdict === 'reconnect') {
        connection.refuse('what is known about this log has changed');
        return;
      }
      if (verdict === 'deliver') this.#options.onMessage(from, message);
    }
  }

  #ended({ connection, caller }: Accepted): void {
    if (caller.kind === 'peer' && this.#streams.get(caller.id)?.connection === connection) {
      this.#streams.delete(caller.id);
    }
  }
}

function listenError(error: Error, { host, port }: { host: string; port: number }): Error {
  if (codeOf(error) !== 'EADDRINUSE') return error;
  return new FatalError(
    'PORT_TAKEN',
    `the raft port ${addressText(host, port)} is taken by another process: stop it or choose another port`,
    { cause: error },
  );
}
