import type { Server } from 'node:net';
import { codeOf, messageOf } from '../../base/errors.ts';
import { type PortName, type ProxyOptions, portNames } from '../options.ts';
import { isForwarding } from './binding.ts';

const backlog = 1024;
const retryMs = 1000;

/** Why a port cannot be listened on. */
export interface ListenFailure {
  readonly port: number;
  readonly reason: string;
}

/** A worker's listeners. Those for applications are closed while the node is drained. */
export class Listeners {
  readonly #addresses: ProxyOptions['addresses'];
  readonly #createServer: (name: PortName) => Server;
  readonly #servers = new Map<PortName, Server>();
  #retry: NodeJS.Timeout | undefined;
  #isDrained = false;

  constructor(addresses: ProxyOptions['addresses'], createServer: (name: PortName) => Server) {
    this.#addresses = addresses;
    this.#createServer = createServer;
  }

  /** Listens on each port that should be open and is not. Returns the first failure, if any. */
  async open(): Promise<ListenFailure | null> {
    for (const name of portNames) {
      if (this.#servers.has(name) || (this.#isDrained && !isForwarding(name))) continue;
      const failure = await this.#listen(name);
      if (failure !== null) return failure;
    }
    return null;
  }

  /** Closes the ports for applications. Their connections stay open. */
  drain(): void {
    this.#isDrained = true;
    this.#close(portNames.filter((name) => !isForwarding(name)));
  }

  /** Opens them again. Another process may have taken one meanwhile, so this keeps trying. */
  resume(onFailure: (failure: ListenFailure) => void): void {
    this.#isDrained = false;
    clearTimeout(this.#retry);
    void this.open().then((failure) => {
      if (failure === null || this.#isDrained) return;
      onFailure(failure);
      this.#retry = setTimeout(() => this.resume(onFailure), retryMs);
    });
  }

  close(): void {
    this.#isDrained = true;
    this.#close(portNames);
  }

  #close(names: readonly PortName[]): void {
    clearTimeout(this.#retry);
    for (const name of names) {
      this.#servers.get(name)?.close();
      this.#servers.delete(name);
    }
  }

  #listen(name: PortName): Promise<ListenFailure | null> {
    const { host, port } = this.#addresses[name];
    const server = this.#createServer(name);
    this.#servers.set(name, server);
    return new Promise((resolve) => {
      server.once('error', (error) => {
        if (!server.listening && this.#servers.get(name) === server) this.#servers.delete(name);
        resolve({ port, reason: codeOf(error) ?? messageOf(error) });
      });
      server.listen({ host, port, backlog, reusePort: true }, () => resolve(null));
    });
  }
}
