import type { Message } from '../../../raft/core/messages.ts';
import { type LogIndex, type NodeId, nodeId } from '../../../raft/core/types.ts';
import type { PeerPlace, Transport, TransportEvents } from '../../../raft/transport.ts';
import { type Datagrams, hostOf, type Network, type SimProcess } from '../kernel/index.ts';

/** How often a transport looks whether its peers can be reached, as keepalive pings do. */
const probeMs = 500;

export interface SimTransportOptions {
  readonly process: SimProcess;
  readonly network: Network;
  readonly datagrams: Datagrams<Message>;
  /** The process that a node's Raft messages go to. */
  readonly processOf: (peer: NodeId) => string;
  /** Whether the peer listens to this node; all do without it. */
  readonly isLetIn?: (peer: NodeId) => boolean;
  /** What was on its way to an earlier life of this node has passed no handshake with this one. */
  readonly refuses?: (peer: NodeId) => boolean;
  /**
   * Its disk was emptied or put back. Then it matters that a real link carries nothing before the
   * node has heard that it is up, and has introduced itself.
   */
  readonly hasOtherDisk?: boolean;
  /** A message leaves the process. */
  readonly onSend: (to: NodeId, message: Message) => void;
}

/**
 * Raft messages as datagrams, each one on its own; and now and then the news that a peer came or
 * went, late.
 */
export class SimTransport implements Transport {
  readonly #options: SimTransportOptions;
  readonly #up = new Set<NodeId>();
  #peers: readonly NodeId[] = [];
  #stopProbing: () => void = () => undefined;
  #isOpen = false;
  /** Of the configuration in effect. */
  membershipIndex = 0;

  constructor(options: SimTransportOptions) {
    this.#options = options;
  }

  open(events: TransportEvents): Promise<void> {
    const { process, datagrams } = this.#options;
    this.#isOpen = true;
    const heard = new Set<NodeId>();
    datagrams.bind(process, ({ from, message }) => {
      const peer = nodeId(hostOf(from));
      if (this.#options.refuses?.(peer) === true) return;
      if (this.#options.hasOtherDisk === true && !heard.has(peer)) events.onPeer(peer, 'up');
      heard.add(peer);
      events.onMessage(peer, message);
    });
    this.#stopProbing = process.clock.every(probeMs, () => this.#probe(events));
    return Promise.resolve();
  }

  /** Everybody is reached by name, member or not; only members are watched. */
  setMembers(members: readonly PeerPlace[], membershipIndex: LogIndex): void {
    this.membershipIndex = membershipIndex;
    this.#peers = members.map(({ id }) => id);
    for (const peer of [...this.#up]) if (!this.#peers.includes(peer)) this.#up.delete(peer);
  }

  send(to: NodeId, message: Message): void {
    const { process, datagrams, processOf, onSend } = this.#options;
    if (!this.#isOpen || process.isDead || this.#options.isLetIn?.(to) === false) return;
    onSend(to, message);
    datagrams.send(process, processOf(to), message);
  }

  close(): Promise<void> {
    this.#isOpen = false;
    this.#stopProbing();
    this.#options.datagrams.unbind(this.#options.process);
    return Promise.resolve();
  }

  #probe(events: TransportEvents): void {
    const { process, network, processOf } = this.#options;
    for (const peer of this.#peers) {
      const name = processOf(peer);
      const isCut = network.isBlocked(process.name, name) || network.isBlocked(name, process.name);
      const isLetIn = this.#options.isLetIn?.(peer) !== false;
      const isUp = isLetIn && !isCut && network.findProcess(name) !== null;
      if (isUp === this.#up.has(peer)) continue;
      if (isUp) this.#up.add(peer);
      else this.#up.delete(peer);
      events.onPeer(peer, isUp ? 'up' : 'down');
    }
  }
}
