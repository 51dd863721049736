import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import type { AuditRecorder } from '../../../base/audit-recorder.ts';
import type { Clock } from '../../../base/clock.ts';
import { closeIfInReserve } from '../../../base/descriptors.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { FatalError } from '../../../base/fatal.ts';
import { addressText } from '../../../base/host.ts';
import type { Logger } from '../../../base/logger.ts';
import { PendingLogins } from '../../../base/pending-logins.ts';
import { type ListenAddress, PortListener } from '../../../base/port-listener.ts';
import { programPath } from '../../../base/program-path.ts';
import { passOnErrors } from '../../../base/queued-output.ts';
import type { ConsumerCaller } from '../../../mysql-bridge/consumers/consumer-access.ts';
import type { ConsumerList } from '../../../mysql-bridge/consumers/consumer-list.ts';
import type { ConsumerLogins } from '../../../mysql-bridge/consumers/consumer-logins.ts';
import type { Peers } from '../../cluster/peers.ts';
import type { TopologyFeed } from '../../cluster/topology-feed.ts';
import type { FromService, ServedStream, ServiceSettings, ToService } from './service-messages.ts';

export interface GrpcPortOptions {
  readonly listen: ListenAddress;
  readonly settings: () => ServiceSettings;
  readonly logins: Pick<ConsumerLogins, 'check' | 'checkFile'>;
  readonly consumers: Pick<ConsumerList, 'add'>;
  readonly audit?: Pick<AuditRecorder, 'record'> | undefined;
  readonly peers: Pick<Peers, 'status'>;
  readonly topology: Pick<TopologyFeed, 'subscribe'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The minimum delay before a service that has died is restarted. */
const restartMs = 1000;
/**
 * The service has a small heap, and passes many buffers through it. With V8's own limits it would
 * collect the whole heap after every few megabytes, which takes a third of its time.
 */
const heapOptions: readonly string[] = [
  '--max-semi-space-size=8',
  '--initial-old-space-size=64',
  '--no-memory-reducer',
];

/**
 * A node's gRPC port. It only accepts connections, and hands them to a process of its own, which it
 * starts for the first one. So a node without consumers pays for nothing but a listening socket.
 */
export class GrpcPort {
  readonly #options: GrpcPortOptions;
  readonly #listener: PortListener;
  /** Connections that wait for the service to take them, the oldest first. */
  readonly #waiting = new Set<Socket>();
  readonly #pending: PendingLogins;
  /** For each open stream, the function that takes it off the list of consumers. */
  readonly #streams = new Map<number, () => void>();
  #service: ChildProcess | null = null;
  #sentSettings = '';
  #isHandingOver = false;
  #diedMs = Number.NEGATIVE_INFINITY;
  #unwatch: () => void = () => undefined;

  constructor(options: GrpcPortOptions) {
    this.#options = options;
    this.#pending = new PendingLogins(options.clock);
    this.#listener = new PortListener(() =>
      createServer({ pauseOnConnect: true, noDelay: true }, (socket) => this.#accept(socket)).on(
        'error',
        (error) => this.#logFailure(error.message),
      ),
    );
  }

  /** Rejects with FatalError PORT_TAKEN. */
  async open(): Promise<void> {
    const { host, port } = this.#options.listen;
    try {
      await this.#listener.open(this.#options.listen);
    } catch (cause) {
      if (codeOf(cause) !== 'EADDRINUSE') throw cause;
      throw new FatalError('PORT_TAKEN', `gRPC port ${addressText(host, port)} is taken`, {
        cause,
      });
    }
  }

  /** The service keeps no state, so it is killed. Its clients go on at another node. */
  async close(): Promise<void> {
    const service = this.#service;
    void this.#listener.close();
    this.#forgetService();
    if (service?.kill('SIGKILL') === true) await once(service, 'exit');
  }

  /** Passes the settings on to a running service, if they have changed. */
  refresh(): void {
    if (this.#service === null) return;
    const settings = this.#options.settings();
    const text = JSON.stringify(settings);
    if (text !== this.#sentSettings) this.#send({ kind: 'settings', settings });
    this.#sentSettings = text;
  }

  #accept(socket: Socket): void {
    if (closeIfInReserve(socket, 'client')) return;
    socket.on('error', () => undefined);
    const isResting = this.#options.clock.monotonicMs() - this.#diedMs < restartMs;
    if (!isResting) this.#service ??= this.#startService();
    if (this.#service?.connected !== true) {
      socket.destroy();
      return;
    }
    this.refresh();
    this.#pending.add(socket);
    this.#waiting.add(socket);
    socket.once('close', () => this.#waiting.delete(socket));
    this.#handOver();
  }

  /** Passes one socket at a time, because one in the IPC channel's queue could not be closed. */
  #handOver(): void {
    const service = this.#service;
    const socket = this.#waiting.values().find(({ destroyed }) => !destroyed);
    if (this.#isHandingOver || service === null || socket === undefined) return;
    this.#isHandingOver = true;
    this.#waiting.delete(socket);
    // From here on, the service enforces the login deadline and the connection limit.
    this.#pending.loggedIn(socket);
    service.send({ kind: 'connection' } satisfies ToService, socket, (error) => {
      if (error !== null) socket.destroy();
      if (this.#service !== service) return;
      this.#isHandingOver = false;
      this.#handOver();
    });
  }

  #startService(): ChildProcess | null {
    const program = programPath(import.meta.url, './service-process');
    const onEnd = (message: string): null => {
      this.#forgetService();
      this.#diedMs = this.#options.clock.monotonicMs();
      this.#logFailure(message);
      return null;
    };
    try {
      const service = spawn(process.execPath, [...heapOptions, program], {
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
        // The names in a client's certificate are bytes.
        serialization: 'advanced',
      });
      passOnErrors(service);
      const isCurrent = (): boolean => this.#service === service;
      service.on('message', (message: FromService) => isCurrent() && this.#receive(message));
      service.on('error', (error) => isCurrent() && onEnd(error.message));
      service.on(
        'exit',
        (status, signal) => isCurrent() && onEnd(`it exited with ${signal ?? status}`),
      );
      return service;
    } catch (thrown) {
      return onEnd(messageOf(thrown));
    }
  }

  #forgetService(): void {
    this.#unwatch();
    this.#service = null;
    this.#sentSettings = '';
    this.#isHandingOver = false;
    this.#pending.closeAll();
    for (const remove of this.#streams.values()) remove();
    this.#streams.clear();
  }

  #receive(message: FromService): void {
    const { audit, peers, topology: feed, logger } = this.#options;
    switch (message.kind) {
      case 'check-login':
        void this.#checkLogin(message.id, message.caller, message.isFile);
        break;
      case 'stream-opened':
        this.#addStream(message.id, message.stream);
        break;
      case 'stream-closed':
        this.#streams.get(message.id)?.();
        this.#streams.delete(message.id);
        break;
      case 'watch':
        this.#unwatch();
        this.#unwatch = feed.subscribe((topology) => this.#send({ kind: 'topology', topology }));
        break;
      case 'unwatch':
        this.#unwatch();
        break;
      case 'ask-status':
        void peers
          .status()
          .catch((thrown: unknown) => this.#logFailure(messageOf(thrown)))
          .then((status) => this.#send({ kind: 'status', status: status ?? null }));
        break;
      case 'wrong-password':
        logger.warn('wrong-password', { address: message.address });
        break;
      case 'login':
      case 'logout': {
        const { kind, result, ...who } = message;
        audit?.record({ audit: kind, port: 'grpc', ...who }, result);
        break;
      }
      case 'failure':
        this.#logFailure(message.message);
        break;
    }
  }

  async #checkLogin(id: number, caller: ConsumerCaller, isFile: boolean): Promise<void> {
    const send = this.#senderToCurrent();
    const { logins } = this.#options;
    const verdict = await (isFile ? logins.checkFile(caller) : logins.check(caller, 'grpc'));
    send({ kind: 'verdict', id, verdict });
  }

  #addStream(id: number, stream: ServedStream): void {
    const send = this.#senderToCurrent();
    const remove = this.#options.consumers.add({
      ...stream,
      port: 'grpc',
      isSecure: true,
      activity: () => stream.activity,
      confirm: (access) => send({ kind: 'confirm-stream', id, access }),
      end: (refusal) => send({ kind: 'end-stream', id, refusal }),
    });
    this.#streams.set(id, remove);
  }

  /** A service that is started later gives the same ids to other clients. */
  #senderToCurrent(): (message: ToService) => void {
    const service = this.#service;
    return (message) => {
      if (this.#service === service) this.#send(message);
    };
  }

  /** A message to a service that is dying is lost, and its exit is reported anyway. */
  #send(message: ToService): void {
    this.#service?.send(message, () => undefined);
  }

  #logFailure(message: string): void {
    this.#options.logger.error('grpc-failed', { message });
  }
}
