import { AssertionFailure } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  PacketCollector,
  PacketFramer,
} from '../../../mysql-bridge/formats/protocol/packet-framer.ts';
import { DumpStream } from '../../../mysql-bridge/replication/source/dump-stream.ts';
import { DumpTimeline } from '../../../mysql-bridge/replication/source/dump-timeline.ts';
import type { SourceServerOptions } from '../../../mysql-bridge/replication/source/source-server.ts';
import type { NodeSource } from '../../../node/world.ts';
import type { Connections, SimSocket } from '../kernel/connections.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { SourceLink } from './mysqld-host.ts';

export interface ToSource {
  readonly exclude: GtidSet;
}
export type FromSource =
  | { readonly kind: 'event'; readonly event: Uint8Array }
  | { readonly kind: 'err'; readonly number: number };

export type SourceConnections = Connections<ToSource, FromSource>;

const heartbeatPeriodNs = 2_000_000_000n;
const unknownGtidWaitMs = 10_000;
const retryable = 1053;
/** The limit on events in flight, which a server under rebuild can reach. */
const eventsMax = 1_000;
const packetBytesMax = 64 * 1024 * 1024;

/**
 * A node's binlog port for its own server: the product's `DumpStream`, without the login and the
 * initial queries. It serves one dump at a time, because a server that reconnects has lost its
 * earlier connection.
 */
export class SimSource implements NodeSource {
  readonly #process: SimProcess;
  readonly #connections: SourceConnections;
  readonly #options: SourceServerOptions;
  #current: AbortController | null = null;
  #stopListening: () => void = () => undefined;

  constructor(
    wire: { readonly process: SimProcess; readonly connections: SourceConnections },
    options: SourceServerOptions,
  ) {
    this.#process = wire.process;
    this.#connections = wire.connections;
    this.#options = options;
  }

  open(): Promise<void> {
    this.#stopListening = this.#connections.listen(this.#process, (socket) => {
      socket.onMessage = ({ exclude }) => this.#serve(socket, exclude);
    });
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.#stopListening();
    this.#current?.abort(new Error('the node stops'));
    return Promise.resolve();
  }

  #serve(socket: SimSocket<ToSource, FromSource>, exclude: GtidSet): void {
    const process = this.#process;
    const { raft: log, serverId, clock, logger } = this.#options;
    const { ledger } = this.#options.ownFeed ?? this.#options;
    const formatDescription = this.#options.formatDescription();
    this.#current?.abort(new Error('the same replica attached again'));
    if (formatDescription === null) {
      refuse(socket, retryable);
      return;
    }
    const abort = new AbortController();
    this.#current = abort;
    socket.onClose = (reason) => abort.abort(new Error(reason));
    const dump = new DumpStream({
      log,
      ledger,
      timeline: new DumpTimeline({ serverId, formatDescription }),
      request: {
        flags: 0,
        serverId,
        file: '',
        offset: 4n,
        exclude: exclude.encode(),
        sequence: 1,
        heartbeatPeriodNs,
        replicaUuid: null,
        position: null,
        wantsChecksums: true,
      },
      adapt: (payload) => payload,
      sink: new EventSink(socket, clock, abort.signal),
      clock,
      unknownGtidWaitMs,
      signal: abort.signal,
    });
    dump.run().then(
      (end) => refuse(socket, end.kind === 'refused' ? end.err.number : retryable),
      (thrown: unknown) => {
        if (thrown instanceof AssertionFailure)
          process.simulation.violated('assertion', thrown.message, thrown);
        if (abort.signal.aborted) socket.close();
        else {
          logger.error('source-dump-failed', { reason: messageOf(thrown) });
          socket.close();
        }
      },
    );
  }
}

function refuse(socket: SimSocket<ToSource, FromSource>, number: number): void {
  socket.send({ kind: 'err', number });
  socket.close();
}

/** Packets back to whole events, as a receiver reads them. */
class EventSink {
  readonly #socket: SimSocket<ToSource, FromSource>;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #framer = new PacketFramer({ packetBytesMax });
  readonly #collector = new PacketCollector({ payloadBytesMax: packetBytesMax });

  constructor(socket: SimSocket<ToSource, FromSource>, clock: Clock, signal: AbortSignal) {
    this.#socket = socket;
    this.#clock = clock;
    this.#signal = signal;
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#signal.throwIfAborted();
    for (const piece of this.#framer.push(bytes)) {
      const packet = this.#collector.add(piece);
      if (packet !== null) this.#socket.send({ kind: 'event', event: packet.payload.subarray(1) });
    }
    while (this.#socket.isOpen && this.#socket.inFlight > eventsMax) {
      await this.#clock.delay(1, { signal: this.#signal });
    }
  }
}

/** The receiver's side: a server reaches the node process of its own host. */
export function sourceLinkOf(connections: SourceConnections, nodeProcess: string): SourceLink {
  const sockets = new Map<number, SimSocket<FromSource, ToSource>>();
  return {
    connect: ({ connection, exclude, process, step }) => {
      connections.connect(process, nodeProcess, (socket) => {
        if (socket === null) {
          step({ kind: 'source-lost', connection, error: null });
          return;
        }
        sockets.set(connection, socket);
        socket.onMessage = (message) => {
          if (message.kind === 'event')
            step({ kind: 'source-event', connection, event: message.event });
          else step({ kind: 'source-lost', connection, error: message.number });
        };
        socket.onClose = () => {
          sockets.delete(connection);
          step({ kind: 'source-lost', connection, error: null });
        };
        step({ kind: 'source-connected', connection });
        socket.send({ exclude });
      });
    },
    close: (connection) => {
      sockets.get(connection)?.close();
      sockets.delete(connection);
    },
  };
}
