import { Worker } from 'node:worker_threads';
import type { Logger } from '../base/logger.ts';
import { programPath } from '../base/program-path.ts';
import { portTaken } from './claim-ports.ts';
import { portNames } from './options.ts';
import { createSpreadLinks, type SpreadLinks } from './worker/connection-spread.ts';
import type {
  FromWorker,
  ToWorker,
  WorkerSettings,
  WorkerStart,
} from './worker/worker-messages.ts';

/** The threads that carry sessions, as the main thread uses them. */
export interface Workers {
  /** Resolves when all workers listen. Rejects with the FatalError PORT_TAKEN. */
  open(): Promise<void>;
  post(worker: number, message: ToWorker): void;
  postAll(message: ToWorker): void;
  close(): Promise<void>;
  /** Stops the threads without closing sessions gracefully, after `open` has failed. */
  terminate(): Promise<void>;
}

export interface WorkerPoolOptions {
  readonly workers: number;
  readonly settings: Omit<WorkerSettings, 'worker'>;
  readonly logger: Logger;
  readonly onMessage: (worker: number, message: FromWorker) => void;
}

/** The worker threads. An error in one ends the process: it is a bug, and its sessions are lost. */
export class WorkerPool implements Workers {
  readonly #options: WorkerPoolOptions;
  readonly #workers: Worker[] = [];
  readonly #opened: PromiseWithResolvers<void>[] = [];
  readonly #closed: PromiseWithResolvers<void>[] = [];
  #isClosing = false;

  constructor(options: WorkerPoolOptions) {
    this.#options = options;
  }

  async open(): Promise<void> {
    for (const [index, links] of createSpreadLinks(this.#options.workers).entries())
      this.#start(index, links);
    await Promise.all(this.#opened.map(({ promise }) => promise));
  }

  post(worker: number, message: ToWorker): void {
    this.#workers[worker]?.postMessage(message);
  }

  postAll(message: ToWorker): void {
    for (const worker of this.#workers) worker.postMessage(message);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.postAll({ kind: 'close' });
    await Promise.all(this.#closed.map(({ promise }) => promise));
    await Promise.all(this.#workers.map((worker) => worker.terminate()));
  }

  async terminate(): Promise<void> {
    this.#isClosing = true;
    await Promise.all(this.#workers.map((worker) => worker.terminate()));
  }

  #start(index: number, spreadLinks: SpreadLinks): void {
    const settings = { ...this.#options.settings, worker: index };
    const worker = new Worker(programPath(import.meta.url, './worker/worker-main'), {
      name: `proxy-${index}`,
      workerData: { settings, spreadLinks } satisfies WorkerStart,
      transferList: spreadLinks.channels.filter((channel) => channel !== null),
    });
    const opened = Promise.withResolvers<void>();
    const closed = Promise.withResolvers<void>();
    this.#workers.push(worker);
    this.#opened.push(opened);
    this.#closed.push(closed);
    worker.on('message', (message: FromWorker) => {
      if (message.kind === 'listening') opened.resolve();
      else if (message.kind === 'closed') closed.resolve();
      else if (message.kind === 'listen-failed') {
        void this.#listenFailed(message).then((error) => opened.reject(error));
      } else this.#options.onMessage(index, message);
    });
    worker.on('exit', () => closed.resolve());
    worker.on('error', (thrown) => {
      if (this.#isClosing) return;
      throw thrown;
    });
  }

  async #listenFailed(message: { readonly port: number; readonly reason: string }): Promise<Error> {
    const { addresses } = this.#options.settings;
    const name = portNames.find((candidate) => addresses[candidate].port === message.port);
    const host = name === undefined ? 'any address' : addresses[name].host;
    return await portTaken({ host, port: message.port }, message.reason);
  }
}
