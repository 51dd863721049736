import { hash } from 'node:crypto';
import { type Clock, SystemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { silentLogger } from '../../base/logger.ts';
import { SeededRandom } from '../../base/random.ts';
import { linkSecurity } from '../../node/identity/node-credentials.ts';
import type { DiskId } from '../../raft/core/disk.ts';
import type {
  LogStore,
  NodeId,
  Member as RaftMember,
  RaftStatus,
  SnapshotStore,
} from '../../raft/index.ts';
import {
  createRaftNode,
  defaultRaftTimings,
  membershipOfVoters,
  nodeId,
  type RaftNode,
  TcpTransport,
} from '../../raft/index.ts';
import { lowPort, lowPorts } from '../support/low-port.ts';
import { testCredentials } from '../support/node-credentials.ts';

const clock = new SystemClock();

/** A system clock whose timers stop while it is held. Messages still flow, but ticks do not. */
export class HoldableClock extends SystemClock {
  #isHeld = false;

  hold(): void {
    this.#isHeld = true;
  }

  override every(ms: number, callback: () => void): () => void {
    return super.every(ms, () => {
      if (!this.#isHeld) callback();
    });
  }
}

export interface Member {
  readonly id: NodeId;
  readonly node: RaftNode;
  readonly transport: TcpTransport;
  readonly store: LogStore;
}

/** Polls every few milliseconds until `condition` holds. */
export async function until<Value>(
  what: string,
  condition: () => Value | null | undefined | false,
  timeoutMs = 240_000,
): Promise<Value> {
  const deadline = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const value = condition();
    if (value !== null && value !== undefined && value !== false) return value;
    if (clock.monotonicMs() > deadline) throw new Error(`waited ${timeoutMs} ms for ${what}`);
    await clock.delay(2);
  }
}

/** Nodes in this process, on real TCP over loopback. */
export class RaftCluster {
  readonly #ports: Map<NodeId, number>;
  /** The initial members. */
  readonly #initialIds: readonly NodeId[];
  readonly #openStore: (id: NodeId) => Promise<LogStore>;
  readonly #openSnapshots: ((id: NodeId) => Promise<SnapshotStore>) | null;
  readonly #isLeaseOn: boolean;
  readonly #clock: Clock;
  readonly #witness: NodeId | null;
  readonly #stateless = new Set<NodeId>();
  readonly members: Map<NodeId, Member> = new Map<NodeId, Member>();
  readonly failures: string[] = [];
  #seed = 1;

  private constructor(options: {
    readonly ports: Map<NodeId, number>;
    readonly openStore: (id: NodeId) => Promise<LogStore>;
    readonly openSnapshots: ((id: NodeId) => Promise<SnapshotStore>) | null;
    readonly isLeaseOn: boolean;
    readonly clock: Clock;
    readonly witness: NodeId | null;
  }) {
    this.#ports = options.ports;
    this.#initialIds = [...options.ports.keys()];
    this.#openStore = options.openStore;
    this.#openSnapshots = options.openSnapshots;
    this.#isLeaseOn = options.isLeaseOn;
    this.#clock = options.clock;
    this.#witness = options.witness;
  }

  static async start(options: {
    readonly openStore: (id: NodeId) => Promise<LogStore>;
    readonly openSnapshots?: (id: NodeId) => Promise<SnapshotStore>;
    readonly size?: number;
    readonly isLeaseOn?: boolean;
    /** The clock of the nodes. */
    readonly clock?: Clock;
    /** The initial member that is a witness: it only stores the log and votes. */
    readonly witness?: NodeId;
  }): Promise<RaftCluster> {
    const ids = Array.from({ length: options.size ?? 3 }, (_, index) => nodeId(`n${index + 1}`));
    const ports = await lowPorts(ids.length);
    const cluster = new RaftCluster({
      ports: new Map(ids.map((id, index) => [id, ports[index] ?? 0])),
      openStore: options.openStore,
      openSnapshots: options.openSnapshots ?? null,
      isLeaseOn: options.isLeaseOn ?? false,
      clock: options.clock ?? clock,
      witness: options.witness ?? null,
    });
    await Promise.all(ids.map((id) => cluster.startMember(id)));
    return cluster;
  }

  get ids(): readonly NodeId[] {
    return [...this.#ports.keys()];
  }

  /**
   * Starts a node without peers, which waits to be added as the returned member. A future witness
   * has no state machine.
   */
  async startWaiting(id: NodeId, promotion: 'voter' | 'witness' = 'voter'): Promise<RaftMember> {
    const port = await lowPort();
    this.#ports.set(id, port);
    if (promotion === 'witness') this.#stateless.add(id);
    await this.startMember(id);
    return { id, kind: 'learner', address: { host: '127.0.0.1', port }, promotion };
  }

  async startMember(id: NodeId): Promise<Member> {
    const store = await this.#openStore(id);
    const isStateless = this.#stateless.has(id) || id === this.#witness;
    const snapshots = isStateless ? null : ((await this.#openSnapshots?.(id)) ?? null);
    const credentials = await testCredentials(id);
    this.#seed += 1;
    const initialIds = this.#initialIds.includes(id) ? this.#initialIds : [];
    const transport = new TcpTransport({
      self: id,
      listen: { host: '127.0.0.1', port: this.#ports.get(id) ?? 0 },
      // Nodes that are added later are not configured as peers. Their addresses come from the log.
      peers: initialIds
        .filter((other) => other !== id)
        .map((other) => ({ id: other, host: '127.0.0.1', port: this.#ports.get(other) ?? 0 })),
      advertise: { host: '127.0.0.1', port: this.#ports.get(id) ?? 0 },
      initialMembers: initialIds.join(),
      clusterId: 'test',
      fingerprint: 'f',
      security: linkSecurity(() => credentials),
      logger: silentLogger,
      random: new SeededRandom(this.#seed),
      clock,
    });
    const node = createRaftNode({
      config: {
        ...defaultRaftTimings,
        isLeaseOn: this.#isLeaseOn,
        self: id,
        // The transport lets no answer pass before its node has named a disk.
        disk: { id: hash('md5', id) as DiskId, isNew: true },
        isStateless,
        initialMembers: membershipOfVoters(initialIds).incoming.map((initial) =>
          initial.id === this.#witness ? { ...initial, kind: 'witness' } : initial,
        ),
      },
      random: new SeededRandom(this.#seed + 1000),
      store,
      transport,
      clock: this.#clock,
      logger: silentLogger,
      ...(snapshots !== null && { snapshots }),
      onFatal: (error) => this.failures.push(`${id}: ${messageOf(error)}`),
    });
    const member = { id, node, transport, store };
    await node.open();
    this.members.set(id, member);
    return member;
  }

  async stopMember(id: NodeId): Promise<void> {
    const member = this.members.get(id);
    this.members.delete(id);
    await member?.node.close();
    await member?.store.close();
  }

  /**
   * Waits for a leader of the newest known term whose first entry has reached all running peers. A
   * membership change needs responses from a majority of the remaining members, and then has them
   * whichever member leaves.
   */
  leader(): Promise<Member> {
    return until('a leader', () => {
      const statuses = [...this.members.values()].map((member) => member.node.status);
      const newest = Math.max(...statuses.map((status) => status.term));
      return [...this.members.values()].find(
        ({ node: { status } }) => status.term === newest && this.#isFollowed(status),
      );
    });
  }

  #isFollowed({ leaderReadyIndex, peers }: RaftStatus): boolean {
    if (leaderReadyIndex === null) return false;
    return peers.every(
      ({ id, matchIndex }) => !this.members.has(id) || (matchIndex ?? 0) >= leaderReadyIndex,
    );
  }

  followers(leader: Member): readonly Member[] {
    return [...this.members.values()].filter((member) => member !== leader);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.members.keys()].map((id) => this.stopMember(id)));
  }
}
