import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../../mysql-bridge/formats/binlog/position.ts';
import type { PacketPiece } from '../../../mysql-bridge/formats/protocol/packet-piece.ts';
import type { Dump } from '../../../mysql-bridge/replication/intake/binlog-intake.ts';
import type { DumpListener } from '../../../mysql-bridge/server/client/dump-client.ts';
import { MySqlConnectionError } from '../../../mysql-bridge/server/client/errors.ts';
import type { Connections, SimSocket } from '../kernel/connections.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { SimDumpRequest } from '../mysql/inputs.ts';
import type { MysqldHost } from './mysqld-host.ts';

export type ToDump =
  | { readonly kind: 'dump'; readonly request: SimDumpRequest }
  | { readonly kind: 'ack'; readonly position: BinlogPosition };
export type FromDump =
  | { readonly kind: 'greeting' }
  | { readonly kind: 'events'; readonly pieces: readonly PacketPiece[] }
  | { readonly kind: 'err'; readonly message: string };

export type DumpConnections = Connections<ToDump, FromDump>;

/** Reports to checkers the binlog dump from a server to its node. */
export interface DumpObserver {
  received(server: string, pieces: readonly PacketPiece[]): void;
  acked(server: string, position: BinlogPosition): void;
  attached(server: string): void;
}

/** More than any event of a small transaction has. */
const largeEventBytes = 500;

/**
 * The replication port of a server: one dump per connection. It needs `largeEventMs` for a large
 * event, so that anything may happen while a part of a transaction is proposed.
 */
export function listenForDumps(
  mysqld: MysqldHost,
  process: SimProcess,
  { connections, largeEventMs }: { connections: DumpConnections; largeEventMs: number },
): void {
  connections.listen(process, (socket) => {
    const unsent: PacketPiece[] = [];
    let isBusy = false;
    const send = (): void => {
      const large = unsent.findIndex(({ bytes }) => bytes.length > largeEventBytes);
      isBusy = largeEventMs > 0 && large >= 0;
      const pieces = unsent.splice(0, isBusy ? large + 1 : unsent.length);
      if (pieces.length > 0) socket.send({ kind: 'events', pieces });
      if (isBusy) process.simulation.after(largeEventMs * 1000, () => process.enter(send));
    };
    const session = mysqld.openSession({
      connected: () => socket.send({ kind: 'greeting' }),
      answer: () => undefined,
      closed: () => socket.close(),
      events: (pieces) => {
        for (const piece of pieces) unsent.push(piece);
        if (!isBusy) send();
      },
      dumpRefused: (_, message) => {
        socket.send({ kind: 'err', message });
        socket.close();
      },
    });
    socket.onMessage = (message) => {
      if (message.kind === 'ack') {
        mysqld.input({ kind: 'ack', session, position: message.position });
      } else mysqld.input({ kind: 'dump', session, request: message.request });
    };
    socket.onClose = () => mysqld.closeSession(session);
  });
}

/** `DumpClient` of the product, without its log-in: what a `BinlogIntake` needs of a dump. */
export class SimDump implements Dump {
  readonly #socket: SimSocket<FromDump, ToDump>;
  readonly #observer: DumpObserver;
  readonly #server: string;
  readonly #replicaUuid: string;
  #listener: DumpListener | null = null;
  #isPaused = false;
  readonly #unread: FromDump[] = [];

  private constructor(options: {
    readonly socket: SimSocket<FromDump, ToDump>;
    readonly observer: DumpObserver;
    readonly server: string;
    readonly replicaUuid: string;
  }) {
    this.#socket = options.socket;
    this.#observer = options.observer;
    this.#server = options.server;
    this.#replicaUuid = options.replicaUuid;
    this.#socket.onMessage = (message) => {
      if (this.#isPaused) this.#unread.push(message);
      else this.#take(message);
    };
    this.#socket.onClose = (reason) => this.#end(lost(reason));
  }

  static open(options: {
    readonly process: SimProcess;
    readonly connections: DumpConnections;
    readonly server: string;
    readonly replicaUuid: string;
    readonly timeoutMs: number;
    readonly observer: DumpObserver;
  }): Promise<SimDump> {
    const { process, connections, server, timeoutMs } = options;
    return new Promise((resolve, reject) => {
      const stop = process.clock.every(timeoutMs, () => {
        stop();
        reject(lost(`no answer within ${timeoutMs} ms`));
      });
      connections.connect(process, server, (socket) => {
        if (socket === null) {
          stop();
          reject(lost('refused'));
          return;
        }
        socket.onClose = (reason) => {
          stop();
          reject(lost(reason));
        };
        socket.onMessage = () => {
          stop();
          resolve(new SimDump({ ...options, socket }));
        };
      });
    });
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  start(exclude: Uint8Array, listener: DumpListener): void {
    this.#listener = listener;
    this.#observer.attached(this.#server);
    const request: SimDumpRequest = {
      exclude: GtidSet.decode(exclude),
      isSemisync: true,
      replicaUuid: this.#replicaUuid,
    };
    this.#socket.send({ kind: 'dump', request });
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    while (!this.#isPaused) {
      const message = this.#unread.shift();
      if (message === undefined) return;
      this.#take(message);
    }
  }

  sendAck(position: BinlogPosition): void {
    this.#observer.acked(this.#server, position);
    this.#socket.send({ kind: 'ack', position });
  }

  close(): Promise<void> {
    this.#socket.close();
    this.#end(null);
    return Promise.resolve();
  }

  #take(message: FromDump): void {
    if (message.kind === 'events') {
      this.#observer.received(this.#server, message.pieces);
      this.#listener?.onPieces(message.pieces);
    } else if (message.kind === 'err') {
      this.#socket.close();
      this.#end(lost(message.message));
    }
  }

  #end(error: Error | null): void {
    const listener = this.#listener;
    this.#listener = null;
    listener?.onEnd(error);
  }
}

function lost(reason: string): MySqlConnectionError {
  return new MySqlConnectionError('MYSQL_CONNECTION_LOST', reason);
}
