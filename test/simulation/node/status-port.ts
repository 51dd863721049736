import type { Readable } from 'node:stream';
import { assertNever } from '../../../base/assert.ts';
import { after } from '../../../base/clock.ts';
import type {
  CompareAnswers,
  ComparedNode,
  CompareReply,
  CompareRequest,
} from '../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { CompareError } from '../../../mysql-bridge/consistency/repair/compare-error.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotLabel } from '../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { TunnelRequest } from '../../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import type { AdminServerOptions } from '../../../node/admin/admin-server.ts';
import { answerOf } from '../../../node/admin/compare-peer.ts';
import type {
  AdminPeer,
  ClusterLink,
  NodeAnswers,
  NodeRequest,
  PeerReply,
  SendOptions,
} from '../../../node/cluster/cluster-link.ts';
import type { TransferReport } from '../../../node/cluster/local-member.ts';
import { lendEntry } from '../../../node/cluster/member-logs.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';
import {
  transferToZone,
  type ZoneAdmin,
  type ZoneTransferEnd,
} from '../../../node/cluster/zones/zone-transfer.ts';
import type { NodeAdmin } from '../../../node/world.ts';
import { SnapshotFetchError, SnapshotGoneError } from '../../../raft/errors.ts';
import type { Connections } from '../kernel/connections.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost } from './mysqld-host.ts';
import { compareReply } from './sim-comparer.ts';
import type { TunnelAnswer } from './sim-copy.ts';

// Both ends of the admin port without HTTP. Everything above them, `cluster/`, is the product's.

/** The receiver's result of a forwarded transfer. Only the checker reads it. */
interface Receipt {
  outcome: 'not-delivered' | 'in progress' | TransferReport['outcome'];
}

export type StatusRequest =
  | (NodeRequest & { readonly isForwarded: boolean; readonly receipt: Receipt })
  | { readonly kind: 'compare'; readonly request: CompareRequest }
  | { readonly kind: 'tunnel'; readonly id: string }
  | { readonly kind: 'snapshot'; readonly label: SnapshotLabel };

export type StatusConnections = Connections<StatusRequest, { readonly answer: unknown }>;

interface Wire {
  readonly process: SimProcess;
  readonly connections: StatusConnections;
}

type ServerWire = Wire & { readonly mysqld: MysqldHost };

const pieceTimeoutMs = 1_500;
const compareTimeoutMs = 5_000;

/** The listening end. It checks no passwords. */
export class StatusPort implements NodeAdmin {
  readonly #wire: ServerWire;
  readonly #options: AdminServerOptions;
  readonly #link: SimClusterLink;
  #stopListening: (() => void) | null = null;

  constructor(wire: ServerWire, link: SimClusterLink, options: AdminServerOptions) {
    this.#wire = wire;
    this.#link = link;
    this.#options = options;
  }

  open(): Promise<void> {
    const { connections, process } = this.#wire;
    this.#stopListening = connections.listen(process, (socket) => {
      const reply = (answer: unknown): void => socket.send({ answer });
      socket.onMessage = (request) => {
        const answer = this.#serve(request);
        if (answer instanceof Promise) void answer.then(reply);
        else reply(answer);
      };
    });
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.#stopListening?.();
    this.#stopListening = null;
    return Promise.resolve();
  }

  get isOpen(): boolean {
    return this.#stopListening !== null && !this.#wire.process.isDead;
  }

  /** Simulates `POST /snapshot` from an operator. */
  async takeSnapshot(): Promise<void> {
    await this.#options.operations.takeSnapshot(null);
  }

  /** Simulates `POST /repair` from an operator. */
  async keep(primary: string): Promise<void> {
    const { signal } = new AbortController();
    await this.#options.comparison?.keep({ primary, signal, onProgress: () => undefined });
  }

  /** Simulates `POST /repair/marked` from an operator. */
  async keepMarked(node: string): Promise<void> {
    await this.#options.operations.keepMarked(node, { isForwarded: false });
  }

  /** Simulates `GET /cluster`. */
  clusterStatus(): Promise<ClusterStatus> {
    return this.#options.peers.status();
  }

  /** Simulates `POST /check` from an operator. */
  async check(): Promise<void> {
    const { signal } = new AbortController();
    await this.#options.comparison?.check({ wanted: [], signal, onProgress: () => undefined });
  }

  /**
   * Simulates `POST /transfer` from an operator. `receipt` is null unless the node forwarded it.
   */
  async transfer(
    target: string | null,
  ): Promise<{ readonly report: TransferReport; readonly receipt: Receipt | null }> {
    this.#link.lastTransfer = null;
    const reported = this.#options.operations.transfer(target, { isForwarded: false });
    const receipt = this.#link.lastTransfer;
    return { report: await reported, receipt };
  }

  /**
   * Simulates `binraft transfer --zone` on this node's host. Returns null if it was interrupted.
   */
  transferToZone(
    zone: string,
    isInterrupted: (steps: number) => boolean,
  ): Promise<ZoneTransferEnd | null> {
    const { operations, peers, clock } = this.#options;
    const source = { isForwarded: false };
    const interruption = new Error('interrupted');
    let steps = 0;
    const admin: ZoneAdmin = {
      status: () =>
        isInterrupted(steps) ? Promise.reject(interruption) : peers.status({ mayRelay: true }),
      changeMembers: (request) => operations.changeMembers(request, source),
      transfer: (target) => operations.transfer(target, source),
    };
    const onStep = (): void => {
      steps += 1;
    };
    return transferToZone(zone, { admin, clock, onStep, onWait: () => undefined }).catch(
      (thrown: unknown) => (thrown === interruption ? null : Promise.reject(thrown)),
    );
  }

  #serve(request: StatusRequest): unknown {
    const { local, operations, peers, snapshots } = this.#options;
    switch (request.kind) {
      case 'status':
      case 'latency':
      case 'sessions':
        return local[request.kind]();
      case 'relay-status':
        return peers.relayStatus(request.node);
      case 'history':
        return { events: [], cursor: '' };
      case 'suspects':
        return local.suspects().then((suspects) => ({ suspects }));
      case 'transfer':
        request.receipt.outcome = 'in progress';
        return operations.transfer(request.target, request).then((report) => {
          request.receipt.outcome = report.outcome;
          return report;
        });
      case 'warm':
        return operations.warm(request.node, request);
      case 'reads':
        return { answer: null };
      case 'drain':
        return operations.drain(request, request);
      case 'keep-marked':
        return operations.keepMarked(request.node, request);
      case 'change-members':
        return operations.changeMembers(request.change, request);
      case 'bootstrap':
        return (
          this.#options.bootstrap?.request(request.request) ?? {
            outcome: 'wait',
            reason: 'offline',
          }
        );
      case 'replay':
        return operations.replay(request.decision, request);
      case 'restart':
        return operations.restart(request.node);
      case 'take-snapshot':
        return operations.takeSnapshot(request.node);
      case 'statements':
        return operations.applyStatementRequest(request.statements, request);
      case 'exit-reason':
        return peers.recordExit({ node: request.node, ...request.reason });
      case 'compare':
        return compareReply(request.request, { ...this.#wire, ...this.#options });
      case 'snapshot':
        return snapshots?.lend(request.label) ?? null;
      case 'log-start':
        return { start: snapshots?.logStartAt(request.index) ?? null };
      case 'log-entry':
        return this.#lend(request.index);
      case 'clone':
        return (
          snapshots?.donor().answer(request.request) ?? { kind: 'refused', reason: 'no MySQL' }
        );
      case 'tunnel':
        return this.#tunnel(request.id);
      default:
        return assertNever(request);
    }
  }

  /** An HTTP error tells the caller as little as no answer does. */
  #lend(index: number): Promise<unknown> {
    const { entries } = this.#options;
    const noAnswer = new Promise(() => undefined);
    return entries ? lendEntry(entries, index).catch(() => noAnswer) : noAnswer;
  }

  #tunnel(id: string): TunnelAnswer | null {
    const { mysqld } = this.#wire;
    const isOpen = Boolean(this.#options.snapshots?.donor().signalOf(id)) && mysqld.isReady;
    return isOpen && mysqld.process !== null
      ? { life: mysqld.process, clone: mysqld.clone() }
      : null;
  }
}

/** The calling end: one connection for each request. */
export class SimClusterLink implements ClusterLink {
  readonly #wire: Wire;
  /** The receipt of the transfer that this node forwarded last. */
  lastTransfer: Receipt | null = null;

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  send<Request extends NodeRequest>(
    peer: AdminPeer,
    request: Request,
    { timeoutMs, forwardedBy }: SendOptions,
  ): Promise<PeerReply<NodeAnswers[Request['kind']]>> {
    const receipt: Receipt = { outcome: 'not-delivered' };
    if (request.kind === 'transfer') this.lastTransfer = receipt;
    return this.#call(
      peer,
      { ...request, isForwarded: forwardedBy !== undefined, receipt },
      timeoutMs,
    );
  }

  comparedNode(id: string, session: string): ComparedNode {
    return {
      id,
      ask: async (name, details) => {
        const request = { name, session, with: details } as CompareRequest;
        const reply = await this.#call<CompareReply>(
          { host: id },
          { kind: 'compare', request },
          compareTimeoutMs,
        );
        if (reply.kind !== 'answered') throw new CompareError('unreachable', reply.reason);
        return answerOf(reply.answer) as CompareAnswers[typeof name];
      },
    };
  }

  /** Each chunk needs a response from the donor. */
  async openCopy(donor: AdminPeer, label: SnapshotLabel): Promise<SnapshotCopy> {
    const lent = async (): Promise<SnapshotCopy> => {
      const request = { kind: 'snapshot', label } as const;
      const reply = await this.#call<SnapshotCopy | null>(donor, request, pieceTimeoutMs);
      if (reply.kind !== 'answered') throw new SnapshotFetchError(reply.reason);
      if (reply.answer === null) throw new SnapshotGoneError(label.index);
      return reply.answer;
    };
    const copy = await lent();
    return {
      manifest: copy.manifest,
      async *read(file, from) {
        for await (const piece of copy.read(file, from)) {
          await lent();
          yield piece;
        }
      },
    };
  }

  async openTunnel(donor: AdminPeer, { id }: TunnelRequest): Promise<Readable> {
    const reply = await this.#call<Readable | null>(donor, { kind: 'tunnel', id }, pieceTimeoutMs);
    if (reply.kind !== 'answered') throw new Error(reply.reason);
    if (reply.answer === null) throw new Error('no such clone is under way');
    return reply.answer;
  }

  #call<Answer>(
    { host }: Pick<AdminPeer, 'host'>,
    request: StatusRequest,
    timeoutMs: number,
  ): Promise<PeerReply<Answer>> {
    const { connections, process } = this.#wire;
    const { promise, resolve } = Promise.withResolvers<PeerReply<Answer>>();
    const fail = (reason: string): void => {
      stop();
      resolve({ kind: 'unanswered', reason });
    };
    const stop = after(process.clock, timeoutMs, () => fail('no answer in time'));
    connections.connect(process, `${host}/sidecar`, (socket) => {
      if (socket === null) {
        fail('refused');
        return;
      }
      socket.onClose = fail;
      socket.onMessage = ({ answer }) => {
        stop();
        socket.close();
        resolve({ kind: 'answered', answer: answer as Answer });
      };
      socket.send(request);
    });
    return promise;
  }
}
