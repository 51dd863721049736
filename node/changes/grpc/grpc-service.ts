import { addAbortListener } from 'node:events';
import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import {
  type ConnectionInjector,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptor,
  type ServerUnaryCall,
  type ServerWritableStream,
  type ServiceDefinition,
  type StatusObject,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import { ReflectionService } from '@grpc/reflection';
import { HealthImplementation } from 'grpc-health-check';
import type { Clock } from '../../../base/clock.ts';
import { cutText } from '../../../base/cut-text.ts';
import { messageOf } from '../../../base/errors.ts';
import { hostResolver } from '../../../base/host-resolver.ts';
import { type ConsumerLogin, userOfLogin } from '../../../mysql-bridge/consumers/consumer-list.ts';
import { summarize } from '../../cluster/status/cluster-summary.ts';
import { type Topology, topologyOf } from '../../cluster/topology.ts';
import { type ClusterAccess, streamChanges } from '../change-stream.ts';
import { ChangesError } from '../errors.ts';
import type { NodeEndpoint } from '../node-turns.ts';
import { type AdmittedCall, Callers, type IncomingCall } from './callers.ts';
import {
  changesDefinition,
  changesService,
  clusterService,
  type FollowRequest,
  loadContract,
  loadReflected,
  statusOfError,
} from './contract.ts';
import { type FollowRequestReader, readFollow, readFollowDebezium } from './follow-request.ts';
import { GrpcConnections, tooMany } from './grpc-connections.ts';
import type { NodeLink } from './node-link.ts';
import type { ServiceSettings } from './service-messages.ts';
import { StreamAccess } from './stream-access.ts';

/** Each consumer takes one of the binlog port's 64 sessions. */
const consumersMax = 32;
const watchersMax = 100;

const serverOptions = {
  'grpc.enable_channelz': 0,
  'grpc.max_concurrent_streams': 128,
  'grpc.max_receive_message_length': 256 * 1024,
  // A client whose host has died must not keep its slot for long.
  'grpc.keepalive_time_ms': 30_000,
  'grpc.keepalive_timeout_ms': 60_000,
  'grpc.max_connection_idle_ms': 300_000,
};

/** A streaming call whose caller has logged in. */
interface OpenStream extends AdmittedCall {
  readonly signal: AbortSignal;
  readonly end: (error: ChangesError) => void;
}

/** Serves `binraft.proto`, health and reflection on the sockets that it is given. */
export class GrpcService {
  readonly #server: Server;
  readonly #health = new HealthImplementation();
  readonly #node: NodeLink;
  readonly #clock: Clock;
  readonly #callers: Callers;
  readonly #connections: GrpcConnections;
  readonly #injector: ConnectionInjector;
  readonly #consumers = new Set<{ readonly name: string; readonly user: string }>();
  #settings: ServiceSettings;

  constructor(settings: ServiceSettings, node: NodeLink, clock: Clock) {
    this.#settings = settings;
    this.#node = node;
    this.#clock = clock;
    this.#connections = new GrpcConnections(settings.identity, clock);
    this.#callers = new Callers(node, this.#connections, clock);
    const recordCall: ServerInterceptor = ({ path }, call) => {
      this.#connections.recordCall(call.getPeer(), path);
      return new ServerInterceptingCall(call);
    };
    this.#server = new Server({ ...serverOptions, interceptors: [recordCall] });
    const contract = loadContract();
    this.#server.addService(changesDefinition(contract), {
      Follow: (call: ServerWritableStream<FollowRequest, object>) =>
        this.#serveStream(call, (stream) => this.#follow(call, stream, readFollow)),
      FollowDebezium: (call: ServerWritableStream<FollowRequest, object>) =>
        this.#serveStream(call, (stream) => this.#follow(call, stream, readFollowDebezium)),
    });
    this.#server.addService(contract[clusterService] as ServiceDefinition, {
      GetStatus: (call: ServerUnaryCall<object, object>, answer: sendUnaryData<object>) =>
        this.#status(call).then(
          (reply) => answer(null, reply),
          (thrown: unknown) => answer(this.#statusOf(thrown)),
        ),
      Watch: (call: ServerWritableStream<object, object>) =>
        this.#serveStream(call, (stream) => this.#watch(call, stream)),
    });
    this.#health.addToServer(this.#server);
    new ReflectionService(loadReflected()).addToServer(this.#server);
    // It gets only sockets that already have TLS.
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
  }

  apply(settings: ServiceSettings): void {
    if (!isDeepStrictEqual(settings.identity, this.#settings.identity))
      this.#connections.setIdentity(settings.identity);
    this.#settings = settings;
    for (const [host, addresses] of settings.knownAddresses) hostResolver.remember(host, addresses);
    for (const name of ['', changesService, clusterService])
      this.#health.setStatus(name, settings.isServing ? 'SERVING' : 'NOT_SERVING');
  }

  accept(socket: Socket): void {
    this.#connections.accept(socket, (secured) => this.#injector.injectConnection(secured));
  }

  #admit(call: IncomingCall): Promise<AdmittedCall> {
    const { binlogAccount, administrator, isAdministratorChecked } = this.#settings;
    const known = {
      binlog: binlogAccount,
      administrator: isAdministratorChecked ? null : administrator,
    };
    return this.#callers.admit(call, known);
  }

  /** Never rejects. */
  async #serveStream<Request>(
    call: ServerWritableStream<Request, object>,
    serve: (stream: OpenStream) => Promise<void>,
  ): Promise<void> {
    const cancel = new AbortController();
    call.once('cancelled', () => cancel.abort());
    try {
      const { signal } = cancel;
      await serve({ ...(await this.#admit(call)), signal, end: (error) => cancel.abort(error) });
      signal.throwIfAborted();
      call.end();
    } catch (thrown) {
      if (!call.cancelled) call.emit('error', this.#statusOf(cancel.signal.reason ?? thrown));
    }
  }

  /** Until the result is disposed of, the stream is listed, and ends when its access does. */
  #register(
    { login, client, end }: OpenStream,
    activity: string,
    tables: readonly string[] | null,
  ): Disposable & { readonly access: StreamAccess } {
    const stack = new DisposableStack();
    const access = stack.use(new StreamAccess({ login, tables, end, clock: this.#clock }));
    stack.use(this.#node.register({ login, client, activity }, access));
    return Object.assign(stack, { access });
  }

  async #follow(
    call: ServerWritableStream<FollowRequest, object>,
    stream: OpenStream,
    requestOf: FollowRequestReader,
  ): Promise<void> {
    const { login, signal } = stream;
    const { name, tables } = call.request;
    using _place = this.#takeSlot(name, login);
    using listed = this.#register(stream, `consumer ${cutText(name, 64)}`.trim(), tables);
    const cluster = { ...this.#accessFor(login, signal), reader: listed.access.reader(signal) };
    const batches = streamChanges(requestOf(call.request), cluster);
    const send = senderOf(call, signal);
    for await (const batch of batches) await send(batch);
  }

  #takeSlot(name: string, login: ConsumerLogin): Disposable {
    if (this.#consumers.size >= consumersMax) throw tooMany(`${consumersMax} consumers`);
    const consumer = { name, user: userOfLogin(login) };
    // The newer of two consumers with one name ends the older, which not every account may do.
    const isTaken = this.#consumers
      .values()
      .some((one) => one.name === name && one.user !== consumer.user);
    if (isTaken && name !== '' && login.kind !== 'file') {
      const message = 'a consumer of another account has this name; give each its own name';
      throw new ChangesError('CHANGES_NAME_TAKEN', message);
    }
    this.#consumers.add(consumer);
    return { [Symbol.dispose]: () => this.#consumers.delete(consumer) };
  }

  /** Other nodes know only the accounts of the password files. */
  #binlogPortsFor(login: ConsumerLogin): readonly NodeEndpoint[] {
    const { binlogAccount, administrator, ownBinlogPort, otherBinlogPorts } = this.#settings;
    const account = login.kind === 'file' ? login : (binlogAccount ?? administrator);
    if (account === null) return [ownBinlogPort];
    return [ownBinlogPort, ...otherBinlogPorts.map((port) => ({ ...port, account }))];
  }

  /** The service reads with accounts that see everything, so only `scope` limits the caller. */
  #accessFor(login: ConsumerLogin, signal: AbortSignal): ClusterAccess {
    const { ownAccount, administrator, readWritePort } = this.#settings;
    return {
      scope: login.kind === 'file' ? null : login.access.scope,
      binlog: {
        account: ownAccount,
        endpoints: () => Promise.resolve(this.#binlogPortsFor(login)),
      },
      primary: administrator && {
        account: administrator,
        endpoints: () => Promise.resolve([readWritePort]),
      },
      replicas: {
        status: () => this.#node.status(),
        portOf: ({ node }) => this.#settings.readOnlyPorts[node],
      },
      clock: this.#clock,
      signal,
      isPatient: false,
    };
  }

  async #status(call: IncomingCall): Promise<object> {
    const { login } = await this.#admit(call);
    const isAdministrator =
      login.kind === 'file' && login.user === this.#settings.administrator?.user;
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
  async #watch(call: ServerWritableStream<object, object>, stream: OpenStream): Promise<void> {
    const { signal } = stream;
    if (this.#node.watcherCount >= watchersMax) throw tooMany(`${watchersMax} watchers`);
    using _listed = this.#register(stream, 'watch', null);
    const send = senderOf(call, signal);
    const unsent: Topology[] = [];
    let changed = Promise.withResolvers<void>();
    using _cancel = addAbortListener(signal, () => changed.resolve());
    using _watch = this.#node.watch((topology) => {
      unsent[0] = topology;
      changed.resolve();
    });
    while (!signal.aborted) {
      await changed.promise;
      changed = Promise.withResolvers();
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
