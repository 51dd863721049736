import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { Clock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { addressText } from '../../base/host.ts';
import type { Logger } from '../../base/logger.ts';
import type { Peers } from '../../cluster/peers.ts';
import type { TopologyFeed } from '../../cluster/topology-feed.ts';
import type { FromService, ServiceSettings, ToService } from './service-messages.ts';

export interface GrpcPortOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly settings: () => ServiceSettings;
  readonly peers: Pick<Peers, 'status'>;
  readonly topology: Pick<TopologyFeed, 'subscribe'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Connections that wait for the service to take them. */
const pendingMax = 256;
/** A service that has died is not started again sooner. */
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
  readonly #listener: Server;
  #service: ChildProcess | null = null;
  #sentSettings = '';
  #pending = 0;
  #diedMs = Number.NEGATIVE_INFINITY;
  #unwatch: () => void = () => undefined;

  constructor(options: GrpcPortOptions) {
    this.#options = options;
    this.#listener = createServer({ pauseOnConnect: true, noDelay: true }, (socket) =>
      this.#accept(socket),
    );
  }

  /** Rejects with FatalError PORT_TAKEN. */
  async open(): Promise<void> {
    const { host, port } = this.#options.listen;
    try {
      await once(this.#listener.listen({ host, port }), 'listening');
    } catch (cause) {
      if (codeOf(cause) !== 'EADDRINUSE') throw cause;
      throw new FatalError('PORT_TAKEN', `gRPC port ${addressText(host, port)} is taken`, {
        cause,
      });
    }
    this.#listener.on('error', (error) => this.#logFailure(error.message));
  }

  /** The service keeps no state, so it is killed. Its clients go on at another node. */
  async close(): Promise<void> {
    const service = this.#service;
    this.#listener.close();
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
    socket.on('error', () => undefined);
    const isResting = this.#options.clock.monotonicMs() - this.#diedMs < restartMs;
    if (!isResting) this.#service ??= this.#startService();
    if (this.#service?.connected !== true || this.#pending >= pendingMax) {
      socket.destroy();
      return;
    }
    this.refresh();
    this.#pending += 1;
    this.#service.send({ kind: 'connection' } satisfies ToService, socket, (error) => {
      this.#pending = Math.max(0, this.#pending - 1);
      if (error !== null) socket.destroy();
    });
  }

  #startService(): ChildProcess | null {
    // This file is TypeScript in a checkout, and JavaScript in a build.
    const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';
    const program = fileURLToPath(new URL(`service-process.${extension}`, import.meta.url));
    const onEnd = (message: string): null => {
      this.#forgetService();
      this.#diedMs = this.#options.clock.monotonicMs();
      this.#logFailure(message);
      return null;
    };
    try {
      const service = spawn(process.execPath, [...heapOptions, program], {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      });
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
    this.#pending = 0;
  }

  #receive(message: FromService): void {
    const { peers, topology: feed, logger } = this.#options;
    switch (message.kind) {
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
      case 'failure':
        this.#logFailure(message.message);
        break;
    }
  }

  /** A message to a service that is dying is lost, and its exit is reported anyway. */
  #send(message: ToService): void {
    this.#service?.send(message, () => undefined);
  }

  #logFailure(message: string): void {
    this.#options.logger.error('grpc-failed', { message });
  }
}
