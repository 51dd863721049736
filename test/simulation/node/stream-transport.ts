import { after } from '../../../base/clock.ts';
import type { Random } from '../../../base/random.ts';
import type { Message } from '../../../raft/core/messages.ts';
import type { LogIndex, NodeId } from '../../../raft/core/types.ts';
import type { LogOrigin } from '../../../raft/origin/log-origin.ts';
import type { MessageFilter, OriginGuard } from '../../../raft/origin/origin-guard.ts';
import { IntroductionGate } from '../../../raft/tcp/introduction-gate.ts';
import { defaultTransportLimits } from '../../../raft/tcp/limits.ts';
import type { Transport, TransportEvents, TransportMember } from '../../../raft/transport.ts';
import { type Datagrams, type Network, pickFrom, type SimProcess } from '../kernel/index.ts';
import type { Greeting } from './greetings.ts';

/** How often a transport checks its connections, and dials the members that have none. */
const probeMs = 250;
/** How soon a transport notices that a cut has ended its connection, and then dials again. */
const refusalMs = 20;
const silentProbesMax = (1.5 * defaultTransportLimits.keepaliveMs) / probeMs;

/** One connection, on which only the side that dialled sends. */
interface Stream {
  readonly from: NodeId;
  readonly receiver: SimProcess;
  readonly openedUs: number;
  /** One end may have no gate, because each gate must be enough by itself. */
  readonly senderGate: IntroductionGate | null;
  readonly receiverGate: IntroductionGate | null;
  readonly filter: MessageFilter;
  /** The first introduction that was sent. */
  introduction: Message | null;
  hasIntroductionArrived: boolean;
  isRefused: boolean;
  silentProbes: number;
}

export interface StreamMessage {
  readonly stream: Stream;
  readonly message: Message;
  /** The stream's introduction, if it was sent before this message or is this message. */
  readonly introduction: Message | null;
}

export interface StreamTransportOptions {
  readonly self: NodeId;
  readonly process: SimProcess;
  readonly network: Network;
  readonly datagrams: Datagrams<StreamMessage>;
  /** The process that a node's Raft messages go to. */
  readonly processOf: (peer: NodeId) => string;
  readonly origins: OriginGuard | undefined;
  /** How the peer answers this node's hello. */
  readonly greet: (peer: NodeId) => Greeting;
  /** A message leaves the process. */
  readonly onSend: (to: NodeId, message: Message) => void;
}

/**
 * Raft's connections between whole nodes. They come up at any moment, and their messages are lost,
 * doubled and overtaken. Only two orders of `TcpTransport` are kept: nothing overtakes the
 * introduction of its connection, and a node's new connection ends its previous one.
 */
export class StreamTransport implements Transport {
  /** The index of the current configuration. */
  membershipIndex = 0;
  readonly #options: StreamTransportOptions;
  readonly #random: Random;
  readonly #outbound = new Map<NodeId, Stream>();
  readonly #inbound = new Map<NodeId, Stream>();
  readonly #dialling = new Set<NodeId>();
  #members: readonly NodeId[] = [];
  /** How often this node has ended all connections that it had accepted. */
  #hangUps = 0;
  #events: TransportEvents | null = null;
  #stopProbing: () => void = () => undefined;

  constructor(options: StreamTransportOptions) {
    this.#options = options;
    this.#random = options.process.simulation.random(`streams ${options.self}`);
  }

  open(events: TransportEvents): Promise<void> {
    const { process, datagrams } = this.#options;
    this.#events = events;
    datagrams.bind(process, ({ message }) => this.#receive(message));
    this.#stopProbing = process.clock.every(probeMs, () => this.#probe());
    return Promise.resolve();
  }

  setMembers(members: readonly TransportMember[], membershipIndex: LogIndex): void {
    this.membershipIndex = membershipIndex;
    this.#members = members.map(({ id }) => id);
    for (const peer of this.#members) this.#dial(peer);
  }

  send(to: NodeId, message: Message): void {
    const { process, network, datagrams, onSend } = this.#options;
    const stream = this.#outbound.get(to);
    if (stream === undefined || process.isDead || stream.senderGate?.admits(message) === false)
      return;
    if (message.kind === 'introduction') stream.introduction ??= message;
    onSend(to, message);
    const { receiver, introduction } = stream;
    datagrams.send(process, receiver.name, { stream, message, introduction });
    if (network.refuserOf(process.name, receiver.name) !== null)
      after(process.clock, refusalMs, () => this.#checkRefusal(to));
  }

  /** Takes the hello of a peer. */
  admit(from: NodeId, origin: LogOrigin | null): MessageFilter | null {
    const { origins } = this.#options;
    if (origins === undefined) return () => 'deliver';
    const hangUps = this.#hangUps;
    const filter = origins.admit(from, origin);
    return filter && ((message) => (hangUps === this.#hangUps ? filter(message) : 'reconnect'));
  }

  reconnect(peer: NodeId | null): void {
    if (peer === null) this.#hangUps += 1;
    for (const id of [...this.#outbound.keys()]) if (peer === null || peer === id) this.#hangUp(id);
  }

  close(): Promise<void> {
    this.#events = null;
    this.#outbound.clear();
    this.#stopProbing();
    this.#options.datagrams.unbind(this.#options.process);
    return Promise.resolve();
  }

  #receive({ stream, message, introduction }: StreamMessage): void {
    const { from, receiver, openedUs } = stream;
    if (receiver !== this.#options.process || openedUs < (this.#inbound.get(from)?.openedUs ?? 0))
      return;
    this.#inbound.set(from, stream);
    if (this.#outbound.get(from)?.receiver.isDead) this.#hangUp(from);
    this.#dial(from);
    if (introduction !== null && !stream.hasIntroductionArrived) {
      stream.hasIntroductionArrived = true;
      if (introduction !== message) this.#deliver(stream, introduction);
    }
    this.#deliver(stream, message);
  }

  #deliver(stream: Stream, message: Message): void {
    stream.isRefused ||= stream.receiverGate?.admits(message) === false;
    const verdict = stream.isRefused ? 'reconnect' : stream.filter(message);
    stream.isRefused = verdict === 'reconnect';
    if (verdict === 'deliver') this.#events?.onMessage(stream.from, message);
  }

  #probe(): void {
    const { process, network, datagrams } = this.#options;
    for (const [peer, stream] of this.#outbound) {
      const { receiver, isRefused } = stream;
      const isSilent =
        datagrams.isBlocked(process.name, receiver.name) || receiver.state === 'paused';
      stream.silentProbes = isSilent ? stream.silentProbes + 1 : 0;
      const isOver = isSilent
        ? stream.silentProbes >= silentProbesMax
        : isRefused || receiver.isDead;
      if (network.isRefused(process.name, receiver.name)) this.#checkRefusal(peer);
      else if (isOver) this.#hangUp(peer);
    }
    for (const peer of this.#members) this.#dial(peer);
  }

  /** Ends a connection that is refused. Only a firewall does not close it in an orderly way. */
  #checkRefusal(peer: NodeId): void {
    const { process, network, processOf } = this.#options;
    if (!this.#outbound.has(peer) || !network.isRefused(process.name, processOf(peer))) return;
    if (network.refuserOf(process.name, processOf(peer)) !== 'firewall')
      this.#events?.onPort?.(peer, 'closed');
    this.#hangUp(peer);
    this.#dial(peer);
  }

  #hangUp(peer: NodeId): void {
    this.#outbound.delete(peer);
    this.#events?.onPeer(peer, 'down');
  }

  #dial(peer: NodeId): void {
    if (this.#outbound.has(peer) || this.#dialling.has(peer)) return;
    const { process, network, processOf } = this.#options;
    this.#dialling.add(peer);
    const handshakeUs =
      network.drawDelayUs(process.name, processOf(peer)) + 2 ** this.#random.below(6, 17);
    process.simulation.after(handshakeUs, () => process.enter(() => this.#connect(peer)));
  }

  #connect(peer: NodeId): void {
    const { self, process, network, datagrams, processOf, greet, origins } = this.#options;
    this.#dialling.delete(peer);
    if (this.#events === null) return;
    if (network.isRefused(process.name, processOf(peer))) this.#events.onPort?.(peer, 'refused');
    if (network.refuserOf(process.name, processOf(peer)) !== null)
      after(process.clock, refusalMs, () => this.#dial(peer));
    if (datagrams.isBlocked(process.name, processOf(peer))) return;
    const receiver = network.findProcess(processOf(peer));
    if (receiver !== null) this.#events.onPort?.(peer, 'accepted');
    if (receiver?.state !== 'running') return;
    const filter = greet(peer);
    if (filter === 'other-history') origins?.refusedBy(peer);
    if (typeof filter === 'string' || origins?.isForeign(peer) === true) return;
    const ungated = pickFrom(this.#random, ['neither', 'sender', 'receiver']);
    this.#outbound.set(peer, {
      from: self,
      receiver,
      openedUs: process.simulation.nowUs,
      senderGate: ungated === 'sender' ? null : new IntroductionGate(),
      receiverGate: ungated === 'receiver' ? null : new IntroductionGate(),
      filter,
      introduction: null,
      hasIntroductionArrived: false,
      isRefused: false,
      silentProbes: 0,
    });
    this.#events.onPeer(peer, 'up');
  }
}
