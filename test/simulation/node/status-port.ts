import type { AdminServerOptions } from '../../../admin/admin-server.ts';
import { after } from '../../../base/clock.ts';
import type {
  ClusterStatus,
  MemberStatus,
  NodeStatus,
} from '../../../cluster/status/node-status.ts';
import type { Donation } from '../../../mysql-bridge/snapshot/core/donor-choice.ts';
import type { SnapshotLabel } from '../../../mysql-bridge/snapshot/core/snapshot-status.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/snapshot/snapshot-files.ts';
import type { NodeAdmin } from '../../../node/world.ts';
import { SnapshotFetchError, SnapshotGoneError } from '../../../raft/errors.ts';
import type { Connections } from '../kernel/connections.ts';
import type { SimProcess } from '../kernel/sim-process.ts';

export type StatusRequest =
  | { readonly kind: 'status' }
  | { readonly kind: 'snapshot'; readonly label: SnapshotLabel };
type StatusAnswer = NodeStatus | { readonly copy: SnapshotCopy | null };

export type StatusConnections = Connections<StatusRequest, StatusAnswer>;

/** As `AdminServer` waits. */
const peerTimeoutMs = 1_500;

/**
 * The admin port of a node, as far as other nodes depend on it: status and snapshots. Nobody
 * changes or compares anything by it, and nodes do not tell which statements ended a server.
 */
export class StatusPort implements NodeAdmin {
  readonly #process: SimProcess;
  readonly #connections: StatusConnections;
  readonly #options: AdminServerOptions;
  #stopListening: () => void = () => undefined;

  constructor(
    wire: { readonly process: SimProcess; readonly connections: StatusConnections },
    options: AdminServerOptions,
  ) {
    this.#process = wire.process;
    this.#connections = wire.connections;
    this.#options = options;
  }

  open(): Promise<void> {
    this.#stopListening = this.#connections.listen(this.#process, (socket) => {
      const { host, snapshots } = this.#options;
      socket.onMessage = (request) =>
        socket.send(
          request.kind === 'status'
            ? host.status()
            : { copy: snapshots?.lend(request.label) ?? null },
        );
    });
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.#stopListening();
    return Promise.resolve();
  }

  async cluster(): Promise<ClusterStatus> {
    const { self, members, host } = this.#options;
    const nodes = members.map(({ id, host: place }) =>
      id === self
        ? Promise.resolve({ kind: 'reached', id, status: host.status() } as const)
        : this.#ask(id, place),
    );
    return { askedNode: self, nodes: await Promise.all(nodes) };
  }

  tellStatements(): void {}

  /** The donor must answer for each piece. */
  async openCopy({ donor, snapshot: label }: Donation): Promise<SnapshotCopy> {
    const lent = (): Promise<SnapshotCopy> =>
      new Promise((resolve, reject) =>
        this.#call(donor, { kind: 'snapshot', label }, (answer) => {
          if (typeof answer === 'string') reject(new SnapshotFetchError(answer));
          else if ('copy' in answer && answer.copy !== null) resolve(answer.copy);
          else reject(new SnapshotGoneError(label.index));
        }),
      );
    const copy = await lent();
    return {
      note: copy.note,
      async *read(file, from) {
        for await (const piece of copy.read(file, from)) {
          await lent();
          yield piece;
        }
      },
    };
  }

  #ask(id: string, host: string): Promise<MemberStatus> {
    return new Promise((resolve) =>
      this.#call(host, { kind: 'status' }, (answer) => {
        if (typeof answer === 'string')
          resolve({ kind: 'unreachable', id, address: host, reason: answer });
        else resolve({ kind: 'reached', id, status: answer as NodeStatus });
      }),
    );
  }

  /** Calls back with the answer, or with why there is none. */
  #call(host: string, request: StatusRequest, end: (answer: StatusAnswer | string) => void): void {
    const process = this.#process;
    const stop = after(process.clock, peerTimeoutMs, () => end('no answer in time'));
    this.#connections.connect(process, `${host}/sidecar`, (socket) => {
      if (socket === null) {
        stop();
        end('refused');
        return;
      }
      socket.onClose = (reason) => {
        stop();
        end(reason);
      };
      socket.onMessage = (answer) => {
        stop();
        socket.close();
        end(answer);
      };
      socket.send(request);
    });
  }
}
