import { createServer, connect as openSocket, type Server, type Socket } from 'node:net';
import { scaledDeadline } from '../../../base/deadline.ts';
import { eventually } from '../../scratch/eventually.ts';
import type { ScratchNode } from '../../scratch/scratch-files.ts';
import { ConnectionOwners } from './connection-owners.ts';
import type { FaultNetwork, FaultyLink, LinkProof } from './site.ts';

// Network faults without root. Node k listens on 127.0.0.1, but the other nodes know it as
// 127.0.1.k, where a proxy of this process listens. A cut link holds its data back, and delivers it
// when the link is healed, as TCP's retransmissions would.

/** The most data that a link holds back for one connection. */
const heldBytesMax = 4 * 1024 * 1024;
/** TCP's retransmission timeout on a fast network. */
const retransmitMs = 200;
const proofTimeoutMs = scaledDeadline(5_000);
const loopback = '127.0.0.1';

export function proxyHost(id: string): string {
  return `127.0.1.${id.slice(1)}`;
}

interface LinkCount {
  held: number;
  passedWhileCut: number;
}

/** Returns the id of a node's process, or null while it is not running. */
type PidOf = (id: string) => number | null;

/** The node that opened a connection. Null if none did, undefined until that is known. */
type Sender = string | null | undefined;

/** A connection may belong to a cut link, so it carries nothing until its sender is known. */
const untilIdentified: LaneFault = {
  fault: { lostPermille: 1000, delayMs: 0 },
  count: { held: 0, passedWhileCut: 0 },
};

export class LinkProxies implements FaultNetwork, AsyncDisposable {
  readonly kind = 'link-proxies';
  #nodes: readonly ScratchNode[] = [];
  #pidOf: PidOf = () => null;
  readonly #owners = new ConnectionOwners(() => this.#nodes.map(({ id }) => [id, this.#pidOf(id)]));
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #lanes = new Set<Lane>();
  #faults: readonly FaultyLink[] = [];
  #counts = new Map<string, LinkCount>();

  async open(nodes: readonly ScratchNode[], pidOf: PidOf): Promise<void> {
    this.#nodes = nodes;
    this.#pidOf = pidOf;
    for (const node of this.#nodes) {
      const { raft, admin, forwardReadWrite, forwardReadOnly } = node.ports;
      for (const port of [raft, admin]) await this.#listen(node, port, 'everything');
      for (const port of [forwardReadWrite, forwardReadOnly]) {
        await this.#listen(node, port, 'sessions');
      }
    }
  }

  apply(faults: readonly FaultyLink[]): Promise<void> {
    this.#faults = faults;
    this.#counts = new Map();
    for (const lane of this.#lanes) lane.flush();
    return Promise.resolve();
  }

  /**
   * An idle link proves nothing. It is enough that one link held data back, and that none let data
   * through.
   */
  async prove(): Promise<readonly LinkProof[]> {
    const held = (link: FaultyLink): number => this.#countOf(link).held;
    await eventually(
      async () => this.#faults.some((link) => held(link) > 0) || null,
      'a link held something back',
      proofTimeoutMs,
    ).catch(() => null);
    const someHeld = this.#faults.some((link) => held(link) > 0);
    return this.#faults.map((link) => ({
      link,
      confirmed: someHeld && this.#countOf(link).passedWhileCut === 0,
      evidence: `${held(link)} chunks held back, ${this.#countOf(link).passedWhileCut} passed`,
    }));
  }

  async proveHealed(): Promise<readonly LinkProof[]> {
    const waiting = (): readonly Lane[] => [...this.#lanes].filter((lane) => lane.isWaiting);
    const isClear = await eventually(
      async () => waiting().length === 0 || null,
      'no link holds anything back',
      proofTimeoutMs,
    ).catch(() => false);
    return this.#nodes.flatMap(({ id: from }) =>
      this.#nodes.flatMap(({ id: to }) => {
        if (from === to) return [];
        const link = { from, to, traffic: 'everything' as const, lostPermille: 0, delayMs: 0 };
        return [{ link, confirmed: isClear, evidence: isClear ? 'nothing waits' : 'held back' }];
      }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(
      this.#servers.map((server) => new Promise((resolve) => server.close(resolve))),
    );
  }

  async #listen(node: ScratchNode, port: number, traffic: FaultyLink['traffic']): Promise<void> {
    const server = createServer((client) => this.#accept(client, { node, port, traffic }));
    this.#servers.push(server);
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host: node.peerHost, port }, resolve);
    });
  }

  #accept(
    client: Socket,
    { node, port, traffic }: { node: ScratchNode; port: number; traffic: FaultyLink['traffic'] },
  ): void {
    const upstream = openSocket({ host: loopback, port });
    // Finding the sender is slow, so it is done once, and only when a link is faulty.
    let sender: Sender;
    let isAsked = false;
    const identify = async (): Promise<void> => {
      isAsked = true;
      sender = await this.#owners.ownerOf(client.remotePort ?? 0, port);
      for (const lane of lanes) lane.flush();
    };
    const from = (): Sender => {
      if (!isAsked) void identify();
      return sender;
    };
    const lanes = [
      new Lane(client, upstream, () => this.#faultOn({ from, to: () => node.id, traffic })),
      new Lane(upstream, client, () => this.#faultOn({ from: () => node.id, to: from, traffic })),
    ];
    for (const lane of lanes) this.#lanes.add(lane);
    for (const [at, socket] of [client, upstream].entries()) {
      this.#sockets.add(socket);
      socket.setNoDelay(true);
      socket.on('error', () => undefined);
      socket.once('close', () => {
        this.#sockets.delete(socket);
        for (const lane of lanes) this.#lanes.delete(lane);
        lanes[at]?.close();
      });
    }
  }

  #faultOn(way: {
    readonly from: () => Sender;
    readonly to: () => Sender;
    readonly traffic: FaultyLink['traffic'];
  }): LaneFault | null {
    if (this.#faults.length === 0) return null;
    const [sender, receiver] = [way.from(), way.to()];
    if (sender === undefined || receiver === undefined) return untilIdentified;
    const fault = this.#faults.find(
      ({ from, to, traffic }) =>
        from === sender && to === receiver && (traffic === 'everything' || traffic === way.traffic),
    );
    return fault === undefined ? null : { fault, count: this.#countOf(fault) };
  }

  #countOf({ from, to, traffic }: FaultyLink): LinkCount {
    const key = `${from} ${to} ${traffic}`;
    const count = this.#counts.getOrInsertComputed(key, () => ({ held: 0, passedWhileCut: 0 }));
    return count;
  }
}

interface LaneFault {
  readonly fault: Pick<FaultyLink, 'lostPermille' | 'delayMs'>;
  readonly count: LinkCount;
}

/** One direction of one connection. */
class Lane {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #faultNow: () => LaneFault | null;
  readonly #queue: { readonly chunk: Buffer; readonly dueMs: number }[] = [];
  #queuedBytes = 0;
  #hasEnded = false;
  #timer: NodeJS.Timeout | null = null;

  constructor(source: Socket, sink: Socket, faultNow: () => LaneFault | null) {
    this.#source = source;
    this.#sink = sink;
    this.#faultNow = faultNow;
    source.on('data', (chunk: Buffer) => this.#arrive(chunk));
    source.once('end', () => {
      this.#hasEnded = true;
      this.flush();
    });
    sink.on('drain', () => this.flush());
  }

  get isWaiting(): boolean {
    return this.#queue.length > 0;
  }

  /** The source has closed. A link without a fault still delivers the queued data. */
  close(): void {
    if (this.#faultNow() !== null) {
      this.#sink.destroy();
      return;
    }
    for (const { chunk } of this.#queue.splice(0)) this.#sink.write(chunk);
    this.#sink.destroySoon();
  }

  #arrive(chunk: Buffer): void {
    const found = this.#faultNow();
    this.#queue.push({ chunk, dueMs: performance.now() + latenessMs(found) });
    this.#queuedBytes += chunk.length;
    if (found !== null) found.count.held += 1;
    if (this.#queuedBytes > heldBytesMax) this.#source.pause();
    this.flush();
  }

  /** Sends the chunks that are due. Call it whenever the queue or the fault changes. */
  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    const fault = this.#faultNow()?.fault ?? null;
    if (fault !== null && isCut(fault)) return;
    for (let first = this.#queue[0]; first !== undefined; first = this.#queue[0]) {
      const waitMs = first.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.flush(), waitMs);
        return;
      }
      this.#queue.shift();
      this.#queuedBytes -= first.chunk.length;
      // A full sink emits `drain` later, which flushes again.
      if (!this.#sink.write(first.chunk)) break;
    }
    if (this.#queuedBytes <= heldBytesMax) this.#source.resume();
    if (this.#hasEnded && this.#queue.length === 0) this.#sink.end();
  }
}

function isCut({ lostPermille }: LaneFault['fault']): boolean {
  return lostPermille === 1000;
}

/** In a TCP stream, packet loss appears as delay. */
function latenessMs(found: LaneFault | null): number {
  if (found === null || isCut(found.fault)) return 0;
  const { lostPermille, delayMs } = found.fault;
  return delayMs + (Math.random() * 1000 < lostPermille ? retransmitMs : 0);
}
