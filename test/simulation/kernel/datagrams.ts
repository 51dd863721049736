import type { Link, Network } from './network.ts';
import type { SimProcess } from './sim-process.ts';

export interface DatagramsOptions<Message> {
  /** Names the protocol in the trace. */
  readonly protocol: string;
  /** A few words for the trace. */
  readonly describe: (message: Message) => string;
  /** The first message of a stream is repeated until it arrives or is out of date. */
  readonly isRepeated?: (message: Message) => boolean;
}

export interface Datagram<Message> {
  readonly from: string;
  readonly to: string;
  readonly message: Message;
}

/** A datagram with its cached description, which the trace needs up to three times. */
interface Parcel<Message> extends Datagram<Message> {
  readonly link: Link;
  readonly text: string;
  readonly sender: SimProcess;
  /** The number of `forget` calls for either side when the datagram was sent. */
  readonly era: number;
  /** The message that was being repeated on the link when this one was sent. */
  readonly repeatedBefore: Message | undefined;
}

/** The limit on datagrams in flight between two processes. Further ones are lost. */
const inFlightMax = 2000;
const repeatUs = 200_000;

/**
 * Messages without a connection: each is lost, doubled, delayed and overtaken on its own, and may
 * reach a receiver that was restarted since, from a sender that is dead. Harsher than any stream:
 * what holds here holds over TCP, whose order and completeness per connection Raft does not need.
 *
 * Messages are handed over as they are, not copied: nobody changes one that was sent.
 */
export class Datagrams<Message> {
  readonly #network: Network;
  readonly #options: DatagramsOptions<Message>;
  readonly #receivers = new Map<SimProcess, (datagram: Datagram<Message>) => void>();
  readonly #inFlight = new Map<Link, number>();
  readonly #eras = new Map<string, number>();
  /** The newest repeated message of each link, until it has arrived. */
  readonly #repeated = new Map<Link, Parcel<Message>>();
  readonly #blocked: string[] = [];

  constructor(network: Network, options: DatagramsOptions<Message>) {
    this.#network = network;
    this.#options = options;
  }

  /**
   * From now on, until it dies, the process receives what is sent to its name. One receiver per
   * process and protocol.
   */
  bind(process: SimProcess, onMessage: (datagram: Datagram<Message>) => void): void {
    this.#receivers.set(process, onMessage);
    process.onDeath(() => this.#receivers.delete(process));
  }

  unbind(process: SimProcess): void {
    this.#receivers.delete(process);
  }

  /** Drops the datagrams in flight from or to this process, as when its disk is replaced. */
  forget(name: string): void {
    this.#eras.set(name, (this.#eras.get(name) ?? 0) + 1);
  }

  /** Drops this protocol alone from and to a process, until the returned function is called. */
  block(name: string): () => void {
    this.#blocked.push(name);
    return () => void this.#blocked.splice(this.#blocked.indexOf(name), 1);
  }

  /** `to` is the name of a process; nothing says whether it exists. */
  send(from: SimProcess, to: string, message: Message): void {
    if (!from.act()) return;
    const network = this.#network;
    const link = network.link(from.name, to);
    const text = this.#options.describe(message);
    const era = this.#eraOf(from.name, to);
    const isRepeated = this.#options.isRepeated?.(message) === true;
    const repeatedBefore = isRepeated ? message : this.#repeated.get(link)?.message;
    const parcel = { from: from.name, to, message, link, text, sender: from, era, repeatedBefore };
    if (isRepeated) this.#repeated.set(link, parcel);
    if (
      network.isLinkBlocked(link) ||
      this.#blocked.some((name) => name === from.name || name === to)
    ) {
      this.#log('cut', parcel);
      this.#repeat(parcel);
    } else if (network.drawsLossOn(link)) {
      this.#log('lost', parcel);
      this.#repeat(parcel);
    } else {
      this.#log('send', parcel);
      this.#carry(parcel);
      if (network.drawsDuplicateOn(link)) this.#carry(parcel);
    }
  }

  #eraOf(from: string, to: string): number {
    return (this.#eras.get(from) ?? 0) + (this.#eras.get(to) ?? 0);
  }

  #repeat(parcel: Parcel<Message>): void {
    const { sender, to, message, link, era } = parcel;
    if (this.#repeated.get(link) !== parcel) return;
    this.#network.simulation.after(repeatUs, () => {
      const isCurrent = this.#repeated.get(link) === parcel && era === this.#eraOf(sender.name, to);
      if (isCurrent) sender.enter(() => this.send(sender, to, message));
    });
  }

  #carry(parcel: Parcel<Message>): void {
    const { link } = parcel;
    const inFlight = this.#inFlight.get(link) ?? 0;
    if (inFlight >= inFlightMax) return;
    this.#inFlight.set(link, inFlight + 1);
    this.#network.simulation.after(this.#network.drawDelayUsOn(link), () => {
      this.#inFlight.set(link, (this.#inFlight.get(link) ?? 1) - 1);
      this.#arrive(parcel);
    });
  }

  #arrive(parcel: Parcel<Message>): void {
    const receiver = this.#network.findProcess(parcel.to);
    if (receiver === null || this.#network.isLinkBlocked(parcel.link)) {
      this.#log('cut', parcel);
      this.#repeat(parcel);
      return;
    }
    receiver.enter(() => {
      const onMessage = this.#receivers.get(receiver);
      const isForgotten = parcel.era !== this.#eraOf(parcel.from, parcel.to);
      if (onMessage === undefined || isForgotten) return;
      for (const one of this.#arrivingWith(parcel)) {
        this.#log('recv', one);
        onMessage(one);
      }
    });
  }

  /** A repeated message is the head of a stream, so no later one of its sender overtakes it. */
  #arrivingWith(parcel: Parcel<Message>): readonly Parcel<Message>[] {
    const head = this.#repeated.get(parcel.link);
    if (head === undefined || head.message !== parcel.repeatedBefore) return [parcel];
    this.#repeated.delete(parcel.link);
    const isSameStream = head.sender === parcel.sender && head.era === parcel.era;
    return isSameStream && head.message !== parcel.message ? [head, parcel] : [parcel];
  }

  #log(fate: string, { from, to, text }: Parcel<Message>): void {
    const { protocol } = this.#options;
    const isReceived = fate === 'recv';
    const who = isReceived ? to : from;
    const arrow = isReceived ? `< ${from}` : `> ${to}`;
    this.#network.simulation.log(who, `${fate} ${protocol} ${arrow} ${text}`);
  }
}
