import type { MemberAddress } from '../core/membership.ts';
import type { Message } from '../core/messages.ts';
import type { NodeId } from '../core/types.ts';
import type { TransportMember } from '../transport.ts';
import type { TransportLimits } from './limits.ts';
import type { PeerAddress, PeerLink } from './peer-link.ts';

export interface PeerLinksOptions {
  /**
   * The peers' addresses from this node's settings. They override those in the log, because nodes
   * that have moved could not reach each other to change the log.
   */
  readonly known: readonly PeerAddress[];
  readonly limits: Pick<TransportLimits, 'strangersMax' | 'strangerDialsMax'>;
  readonly build: (
    peer: PeerAddress,
    callbacks: {
      readonly mayDialAgain: (failedDials: number) => boolean;
      readonly onEnd: (link: PeerLink) => void;
    },
  ) => PeerLink;
}

/**
 * This node's outgoing links: one to each member, and one to each non-member that has connected,
 * for the responses. A non-member may be a leader that this node does not know yet, or a removed
 * node. Links to non-members are limited in number and in reconnection attempts.
 */
export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #links = new Map<NodeId, { readonly link: PeerLink; readonly address: MemberAddress }>();
  #members: ReadonlySet<NodeId>;
  /** Links that are closing. */
  readonly #ending = new Set<Promise<void>>();
  #isClosed = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#members = new Set(options.known.map(({ id }) => id));
  }

  get(peer: NodeId): PeerLink | null {
    return this.#links.get(peer)?.link ?? null;
  }

  addressOf(peer: NodeId): MemberAddress | null {
    return this.#links.get(peer)?.address ?? this.#knownAddress(peer);
  }

  /** Members first, in the order of the configuration. */
  get ids(): readonly NodeId[] {
    return [...new Set([...this.#members, ...this.#links.keys()])];
  }

  isMember(id: NodeId): boolean {
    return this.#members.has(id);
  }

  send(to: NodeId, message: Message): void {
    this.#links.get(to)?.link.send(message);
  }

  flush(): void {
    for (const { link } of this.#links.values()) link.flush();
  }

  /** Connects to the peers in the settings. */
  open(): void {
    for (const { id, host, port } of this.#options.known) this.#connect(id, { host, port });
  }

  /** An open link to a removed member stays, so that it can learn of its removal. */
  setMembers(members: readonly TransportMember[]): void {
    this.#members = new Set(members.map(({ id }) => id));
    for (const { id, address } of members) {
      const target = this.#knownAddress(id) ?? address;
      if (target !== null) this.#connect(id, target);
    }
    for (const [id, { link }] of this.#links) {
      if (this.#members.has(id) || link.isConnected) continue;
      this.#links.delete(id);
      this.#end(link);
    }
  }

  /** The peer has connected. Its advertised address is used only if it has no link yet. */
  called(from: NodeId, address: MemberAddress | null): void {
    const known = this.#links.get(from);
    if (known !== undefined) {
      known.link.greeted();
      return;
    }
    const target = address ?? this.#knownAddress(from);
    if (target !== null && this.#mayAddLink(from)) this.#connect(from, target);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { link } of this.#links.values()) this.#end(link);
    await Promise.all(this.#ending);
  }

  #end(link: PeerLink): void {
    const ending: Promise<void> = link.close().finally(() => this.#ending.delete(ending));
    this.#ending.add(ending);
  }

  #connect(id: NodeId, address: MemberAddress): void {
    if (this.#isClosed) return;
    const existing = this.#links.get(id);
    if (existing?.address.host === address.host && existing.address.port === address.port) return;
    const { strangerDialsMax } = this.#options.limits;
    const link = this.#options.build(
      { id, ...address },
      {
        mayDialAgain: (failedDials) => this.#members.has(id) || failedDials < strangerDialsMax,
        onEnd: (ended) => {
          if (this.#links.get(id)?.link === ended) this.#links.delete(id);
        },
      },
    );
    this.#links.set(id, { link, address });
    // The peer has moved, and its old address may now belong to another node.
    if (existing !== undefined) this.#end(existing.link);
    link.start();
  }

  #mayAddLink(id: NodeId): boolean {
    if (this.#members.has(id)) return true;
    const nonMembers = [...this.#links.keys()].filter((known) => !this.#members.has(known));
    return nonMembers.length < this.#options.limits.strangersMax;
  }

  #knownAddress(id: NodeId): MemberAddress | null {
    const known = this.#options.known.find((peer) => peer.id === id);
    return known === undefined ? null : { host: known.host, port: known.port };
  }
}
