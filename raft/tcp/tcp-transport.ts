import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { Random } from '../../base/random.ts';
import type { MemberAddress } from '../core/membership.ts';
import type { Message } from '../core/messages.ts';
import { type LogIndex, logIndex, type NodeId } from '../core/types.ts';
import { foreignLog, type OriginGuard } from '../origin/origin-guard.ts';
import type { Transport, TransportEvents, TransportMember } from '../transport.ts';
import type { Cluster, Hello } from './handshake.ts';
import { InboundServer } from './inbound-server.ts';
import { defaultTransportLimits, type TransportLimits } from './limits.ts';
import type { LinkSecurity } from './link-security.ts';
import type { PeerLinkStatus } from './link-status.ts';
import { type PeerAddress, PeerLink, type PeerLinkOptions } from './peer-link.ts';
import { PeerLinks } from './peer-links.ts';

export interface TcpTransportOptions {
  readonly self: NodeId;
  readonly listen: { readonly host: string; readonly port: number };
  /** The other nodes in the settings. They count as the members until `setMembers` is called. */
  readonly peers: readonly PeerAddress[];
  /** The address that this node advertises. If null, peers use their own settings. */
  readonly advertise?: MemberAddress | null;
  /** Names the cluster; nodes of another are refused. */
  readonly clusterId: string;
  /** A hash of the settings that must be equal on all nodes. */
  readonly fingerprint: string;
  /** A fingerprint of the initial members; empty on a node that waits to be added. */
  readonly initialMembers?: string;
  readonly security: LinkSecurity;
  /** Whether a committed configuration has left this node out, as far as is known here. */
  readonly hasLeft?: (id: NodeId) => boolean;
  /** Without it, the logs of all nodes count as this cluster's. */
  readonly origins?: OriginGuard;
  readonly logger: Logger;
  /** The source of the reconnection jitter. It must not be the state machine's random source. */
  readonly random: Random;
  readonly clock: Clock;
  readonly limits?: Partial<TransportLimits>;
}

/** Messages over TLS: one connection per peer and direction, each opened by the side that sends. */
export class TcpTransport implements Transport {
  readonly #options: TcpTransportOptions;
  readonly #limits: TransportLimits;
  #links: PeerLinks | null = null;
  #membershipIndex: LogIndex = logIndex(0);
  #server: InboundServer | null = null;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
    this.#limits = { ...defaultTransportLimits, ...options.limits };
  }

  /** The port in use, which the system chooses if `listen.port` is 0. */
  get port(): number {
    return this.#server?.port ?? 0;
  }

  /** Members in the order of the configuration, then others that called. */
  get peers(): readonly PeerLinkStatus[] {
    const links = this.#links;
    if (links === null) return [];
    return links.ids.map((id) => {
      const link = links.get(id);
      const movedTo = this.#server?.addressOfCaller(id) ?? null;
      const hasMoved =
        link?.isConnected === false &&
        movedTo !== null &&
        !isDeepStrictEqual(movedTo, links.addressOf(id));
      return {
        id,
        isConnected: link?.isConnected ?? false,
        lastRefusal: link?.lastRefusal ?? null,
        ...(hasMoved && { movedTo }),
      };
    });
  }

  /** Rejects with FatalError PORT_TAKEN when another process listens there. */
  async open(events: TransportEvents): Promise<void> {
    assert(this.#server === null, 'a transport is opened once');
    const { self, listen, peers, security, clock, logger } = this.#options;
    const links = new PeerLinks({
      known: peers,
      limits: this.#limits,
      build: (peer, callbacks) => this.#buildLink(peer, { events, ...callbacks }),
    });
    this.#links = links;
    this.#server = new InboundServer({
      listen,
      here: () => ({ self, ...this.#cluster }),
      security,
      hasLeft: (id, membershipIndex) => this.#hasLeft(id, membershipIndex),
      origins: this.#options.origins,
      clock,
      logger,
      limits: this.#limits,
      onMessage: (from, message) => {
        links.get(from)?.heard();
        events.onMessage(from, message);
      },
      onHello: (from, address) => links.called(from, address),
      onOtherVersion: (from, fault) => links.get(from)?.refusedForVersion(fault),
      // What has broken that connection unnoticed has probably broken this node's too.
      onReplaced: (peer) => links.get(peer)?.dialNow('the peer has lost its connection'),
      onClosedBy: (peer) => events.onPort?.(peer, 'closed'),
    });
    await this.#server.open();
    links.open();
  }

  /** The Raft address of a member, or of another node that has connected. */
  addressOf(id: NodeId): MemberAddress | null {
    return this.#links?.addressOf(id) ?? null;
  }

  setMembers(members: readonly TransportMember[], membershipIndex: LogIndex): void {
    this.#membershipIndex = membershipIndex;
    this.#links?.setMembers(members);
  }

  send(to: NodeId, message: Message): void {
    this.#links?.send(to, message);
  }

  /** See `OriginGuardOptions.reconnect`. */
  reconnect(peer: NodeId | null): void {
    const reason = peer === null ? 'this node has begun a log' : foreignLog.detail;
    for (const id of peer === null ? (this.#links?.ids ?? []) : [peer])
      this.#links?.get(id)?.redial(reason);
    if (peer === null) this.#server?.hangUp(reason);
  }

  flush(): void {
    this.#links?.flush();
  }

  async close(): Promise<void> {
    await this.#links?.close();
    await this.#server?.close();
  }

  /** The initial members are compared only until the log has a configuration. */
  get #cluster(): Cluster {
    const { clusterId, fingerprint, initialMembers = '' } = this.#options;
    const isInitial = this.#membershipIndex === 0;
    return { clusterId, fingerprint, initialMembers: isInitial ? initialMembers : '' };
  }

  #helloTo(to: NodeId): Hello {
    const { self, advertise = null, origins } = this.#options;
    return {
      ...this.#cluster,
      from: self,
      to,
      address: advertise,
      membershipIndex: this.#membershipIndex,
      origin: origins?.origin ?? null,
    };
  }

  /** This may run for each frame, so the cheap checks come first. */
  #hasLeft(id: NodeId, reportedIndex: LogIndex): boolean {
    if (this.#links?.isMember(id) === true || reportedIndex > this.#membershipIndex) return false;
    return this.#options.hasLeft?.(id) ?? false;
  }

  #buildLink(
    peer: PeerAddress,
    options: Pick<PeerLinkOptions, 'mayDialAgain' | 'onEnd'> & { readonly events: TransportEvents },
  ): PeerLink {
    const { security, clock, random, logger } = this.#options;
    const { events, mayDialAgain, onEnd } = options;
    return new PeerLink({
      peer,
      mayDialAgain,
      onEnd,
      hello: () => this.#helloTo(peer.id),
      security,
      clock,
      random,
      logger,
      limits: this.#limits,
      origins: this.#options.origins,
      onState: (state) => events.onPeer(peer.id, state),
      onPort: (sign) => events.onPort?.(peer.id, sign),
    });
  }
}
