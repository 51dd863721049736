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
import type { LinkSecurity } from './link-security.ts';
import type { LinkFault } from './refusal-reason.ts';
import { decodeFrame } from './wire-codec.ts';

export interface InboundServerOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly here: () => Cluster & { readonly self: NodeId };
  readonly security: LinkSecurity;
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
  /** Called when a hello is refused, because the two releases cannot work together. */
  readonly onOtherVersion: (from: NodeId, fault: LinkFault) => void;
  /** Called when a peer's new connection replaces one that still seemed to be open. */
  readonly onReplaced: (peer: NodeId) => void;
  /** The peer has closed its connection, and not reset it. */
  readonly onClosedBy: (peer: NodeId) => void;
}

/** What an accepted hello says about the messages that follow it. */
interface Greeted {
  readonly membershipIndex: LogIndex;
  readonly filter: MessageFilter;
}

type FilteredVerdict =
  | Extract<HelloVerdict, { kind: 'refused' }>
  | (Extract<HelloVerdict, { kind: 'accepted' }> & { readonly filter: MessageFilter });

interface Accepted {
  readonly socket: Socket;
  readonly connection: FrameConnection;
  /** The node that the certificate names. */
  readonly from: NodeId;
  readonly gate: IntroductionGate;
  greeted: Greeted | null;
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
  readonly #callerCheck: CallerCheck;
  readonly #pending: PendingLogins;
  readonly #sockets = new Set<Socket>();
  readonly #streams = new Map<
    NodeId,
    { readonly connection: FrameConnection; readonly address: MemberAddress | null }
  >();

  constructor(options: InboundServerOptions) {
    this.#options = options;
    const { limits, security, clock, logger } = options;
    this.#callerCheck = new CallerCheck({ security, logger });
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
    this.#callerCheck.admit(socket, (secured, from) => this.#accept(secured, from));
  }

  #accept(socket: Socket, from: NodeId): void {
    const { clock } = this.#options;
    const accepted: Accepted = {
      socket,
      connection: new FrameConnection({
        socket,
        clock,
        contentBytesMax: helloBytesMax,
        onFrame: (kind, content) => this.#take(accepted, kind, content),
        onClosedByPeer: () => {
          if (accepted.greeted !== null) this.#options.onClosedBy(from);
        },
        onEnd: () => this.#ended(accepted),
      }),
      from,
      gate: new IntroductionGate(),
      greeted: null,
    };
  }

  #take(accepted: Accepted, kind: number, content: Uint8Array): void {
    const { greeted, connection } = accepted;
    if (greeted !== null && kind === FrameKind.messages) this.#receive(greeted, accepted, content);
    else if (greeted === null && kind === FrameKind.hello) this.#greet(accepted, content);
    else connection.refuse(`malformed frame: kind ${kind} at this place`);
  }

  #greet(accepted: Accepted, content: Uint8Array): void {
    const { here, limits, logger, onHello, onOtherVersion } = this.#options;
    const { connection, from } = accepted;
    const verdict = this.#withFilter(validateHello(content, here(), from));
    connection.write(FrameKind.answer, encodeAnswer(verdict));
    if (verdict.kind === 'refused') {
      const { reason, detail } = verdict;
      logger.warn('hello-refused', { peer: connection.peer, reason, detail });
      connection.finish();
      if (reason === 'wire-version') onOtherVersion(from, verdict);
      return;
    }
    accepted.greeted = verdict;
    this.#pending.loggedIn(accepted.socket);
    connection.allow(limits.frameBytesMax);
    connection.keepAlive(limits.keepaliveMs, { inReply: true });
    const older = this.#streams.get(verdict.from);
    this.#streams.set(verdict.from, { connection, address: verdict.address });
    older?.connection.refuse('a newer stream of this node took over');
    if (older !== undefined) this.#options.onReplaced(verdict.from);
    onHello(verdict.from, verdict.address);
  }

  #withFilter(verdict: HelloVerdict): FilteredVerdict {
    if (verdict.kind === 'refused') return verdict;
    const { origins } = this.#options;
    const filter = origins === undefined ? deliverAll : origins.admit(verdict.from, verdict.origin);
    return filter === null ? { kind: 'refused', ...foreignLog } : { ...verdict, filter };
  }

  #receive(
    { membershipIndex, filter }: Greeted,
    { connection, from, gate }: Accepted,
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
    if (!isAlwaysAllowed && this.#options.hasLeft(from, membershipIndex)) {
      // It dials again, and may then know of a newer configuration that names it.
      connection.refuse(removedText);
      return;
    }
    if (!frame.messages.every((message) => gate.admits(message))) {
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

  #ended({ connection, from }: Accepted): void {
    if (this.#streams.get(from)?.connection === connection) this.#streams.delete(from);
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
