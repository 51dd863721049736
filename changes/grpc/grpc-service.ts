import { addAbortListener } from 'node:events';
import type { Socket } from 'node:net';
import {
  type ConnectionInjector,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServerWritableStream,
  type ServiceDefinition,
  type StatusObject,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import { ReflectionService } from '@grpc/reflection';
import { HealthImplementation } from 'grpc-health-check';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { summarize } from '../../cluster/status/cluster-summary.ts';
import { type Topology, topologyOf } from '../../cluster/topology.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import { type ClusterAccess, type ConsumerRequest, streamChanges } from '../change-stream.ts';
import { ChangesError } from '../errors.ts';
import { Callers, type IncomingCall } from './callers.ts';
import {
  changesDefinition,
  changesService,
  clusterService,
  type FollowRequest,
  loadContract,
  loadReflected,
  statusOfError,
} from './contract.ts';
import type { NodeLink } from './node-link.ts';
import type { ServiceSettings } from './service-messages.ts';

const mebibyte = 1024 * 1024;
const connectionsMax = 256;
/** Each takes one of the binlog port's 64 sessions. */
const consumersMax = 32;
const watchersMax = 100;
const messageBytes = { usual: 4 * mebibyte, min: mebibyte, max: 128 * mebibyte } as const;
/** Room in a message for its cursor, which the last event repeats. */
const cursorBytesMax = 64 * 1024;

const serverOptions = {
  'grpc.enable_channelz': 0,
  'grpc.max_concurrent_streams': 128,
  'grpc.max_receive_message_length': 256 * 1024,
  // A client whose host has died must not keep its place for long.
  'grpc.keepalive_time_ms': 30_000,
  'grpc.keepalive_timeout_ms': 60_000,
  'grpc.max_connection_idle_ms': 300_000,
};

/** Serves `binraft.proto`, health and reflection on the sockets that it is given. */
export class GrpcService {
  readonly #server = new Server(serverOptions);
  readonly #health = new HealthImplementation();
  readonly #node: NodeLink;
  readonly #clock: Clock;
  readonly #callers: Callers;
  #settings: ServiceSettings;
  #injector: ConnectionInjector;
  #connections = 0;
  #consumers = 0;

  constructor(settings: ServiceSettings, node: NodeLink, clock: Clock) {
    this.#settings = settings;
    this.#node = node;
    this.#clock = clock;
    this.#callers = new Callers(clock, (address) => node.send({ kind: 'wrong-password', address }));
    const contract = loadContract();
    this.#server.addService(changesDefinition(contract), {
      Follow: (call: ServerWritableStream<FollowRequest, object>) =>
        this.#serveStream(call, (signal) => this.#follow(call, signal)),
    });
    this.#server.addService(contract[clusterService] as ServiceDefinition, {
      GetStatus: (call: ServerUnaryCall<object, object>, answer: sendUnaryData<object>) =>
        this.#status(call).then(
          (reply) => answer(null, reply),
          (thrown: unknown) => answer(this.#statusOf(thrown)),
        ),
      Watch: (call: ServerWritableStream<object, object>) =>
        this.#serveStream(call, (signal) => this.#watch(call, signal)),
    });
    this.#health.addToServer(this.#server);
    new ReflectionService(loadReflected()).addToServer(this.#server);
    this.#injector = this.#injectorFor(settings);
  }

  /** Open connections keep the certificate with which they began. */
  apply(settings: ServiceSettings): void {
    if (settings.certificate !== this.#settings.certificate)
      this.#injector = this.#injectorFor(settings);
    this.#settings = settings;
    for (const name of ['', changesService, clusterService])
      this.#health.setStatus(name, settings.hasLeader ? 'SERVING' : 'NOT_SERVING');
  }

  accept(socket: Socket): void {
    socket.on('error', () => undefined);
    if (this.#connections >= connectionsMax) {
      socket.destroy();
      return;
    }
    this.#connections += 1;
    socket.once('close', () => {
      this.#connections -= 1;
    });
    this.#injector.injectConnection(socket);
  }

  #injectorFor({ certificate, key }: ServiceSettings): ConnectionInjector {
    const pair = { cert_chain: Buffer.from(certificate), private_key: Buffer.from(key) };
    return this.#server.createConnectionInjector(ServerCredentials.createSsl(null, [pair]));
  }

  #admit(call: IncomingCall): InternalAccount {
    return this.#callers.admit(call, [this.#settings.binlogAccount, this.#settings.administrator]);
  }

  /** Never rejects. */
  async #serveStream<Request>(
    call: ServerWritableStream<Request, object>,
    serve: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const cancel = new AbortController();
    call.once('cancelled', () => cancel.abort());
    try {
      await serve(cancel.signal);
      call.end();
    } catch (thrown) {
      if (!cancel.signal.aborted) call.emit('error', this.#statusOf(thrown));
    }
  }

  async #follow(
    call: ServerWritableStream<FollowRequest, object>,
    signal: AbortSignal,
  ): Promise<void> {
    const account = this.#admit(call);
    if (this.#consumers >= consumersMax) throw tooMany(`${consumersMax} consumers`);
    this.#consumers += 1;
    try {
      const batches = streamChanges(requestOf(call.request), this.#accessFor(account, signal));
      const send = senderOf(call, signal);
      for await (const batch of batches) await send(batch);
    } finally {
      this.#consumers -= 1;
    }
  }

  /** Whoever may read all changes may also copy the tables, which takes the administrator. */
  #accessFor(caller: InternalAccount, signal: AbortSignal): ClusterAccess {
    const { binlogAccount, administrator, readWritePort } = this.#settings;
    return {
      binlog: {
        account: binlogAccount ?? caller,
        endpoints: () => Promise.resolve(this.#settings.binlogPorts),
      },
      primary: administrator && {
        account: administrator,
        endpoints: () => Promise.resolve([readWritePort]),
      },
      clock: this.#clock,
      signal,
      isPatient: false,
    };
  }

  async #status(call: IncomingCall): Promise<object> {
    const isAdministrator = this.#admit(call) === this.#settings.administrator;
    const cluster = await this.#node.status();
    if (cluster === null)
      throw new ChangesError('CHANGES_UNAVAILABLE', 'this node has no status; use another node');
    const nowMs = this.#clock.wallMs();
    const whole = { ...cluster, summary: summarize(cluster, nowMs) };
    return {
      state: topologyOf(cluster, null, nowMs),
      json: isAdministrator ? JSON.stringify(whole) : '',
    };
  }

  /** A client that reads slowly skips to the newest state. */
  async #watch(call: ServerWritableStream<object, object>, signal: AbortSignal): Promise<void> {
    this.#admit(call);
    if (this.#node.watcherCount >= watchersMax) throw tooMany(`${watchersMax} watchers`);
    const send = senderOf(call, signal);
    const unsent: Topology[] = [];
    let news = Promise.withResolvers<void>();
    using _cancel = addAbortListener(signal, () => news.resolve());
    using _watch = this.#node.watch((topology) => {
      unsent[0] = topology;
      news.resolve();
    });
    while (!signal.aborted) {
      await news.promise;
      news = Promise.withResolvers();
      for (const topology of unsent.splice(0)) await send(topology);
    }
  }

  #statusOf(thrown: unknown): Pick<StatusObject, 'code' | 'details'> {
    if (thrown instanceof ChangesError)
      return { code: statusOfError[thrown.code], details: `${thrown.code}: ${thrown.message}` };
    const stack = thrown instanceof Error ? thrown.stack : undefined;
    this.#node.send({ kind: 'failure', message: stack ?? messageOf(thrown) });
    return { code: status.INTERNAL, details: `INTERNAL: ${messageOf(thrown)}` };
  }
}

function requestOf(request: FollowRequest): ConsumerRequest {
  const bytesMax = request.maxMessageBytes || messageBytes.usual;
  if (bytesMax < messageBytes.min || bytesMax > messageBytes.max) {
    const message = `max_message_bytes is ${bytesMax}; allowed: ${messageBytes.min} to ${messageBytes.max}`;
    throw new ChangesError('CHANGES_BAD_REQUEST', message);
  }
  return {
    cursor: request.after,
    wantsCopy: request.copy,
    tables: request.tables,
    name: request.name,
    endsWhenCaughtUp: request.endWhenCaughtUp,
    eventBytesMax: bytesMax - cursorBytesMax,
    isGrouped: request.groupRows,
  };
}

/**
 * Returns a function that sends one message at a time. It settles when HTTP/2 has sent the message,
 * so a client that does not read holds its stream up.
 */
function senderOf<Request>(
  call: ServerWritableStream<Request, object>,
  signal: AbortSignal,
): (message: object) => Promise<void> {
  let sent = Promise.withResolvers<void>();
  signal.addEventListener('abort', () => sent.resolve(), { once: true });
  return async (message) => {
    signal.throwIfAborted();
    sent = Promise.withResolvers();
    call.write(message, () => sent.resolve());
    await sent.promise;
    signal.throwIfAborted();
  };
}

function tooMany(what: string): ChangesError {
  return new ChangesError('CHANGES_TOO_MANY', `this node already serves ${what}; use another node`);
}
