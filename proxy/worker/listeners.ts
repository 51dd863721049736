import type { Server } from 'node:net';
import { codeOf, messageOf } from '../../base/errors.ts';
import { PortListener } from '../../base/port-listener.ts';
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
  readonly #servers = new Map<PortName, PortListener>();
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
      void this.#servers.get(name)?.close();
      this.#servers.delete(name);
    }
  }

  async #listen(name: PortName): Promise<ListenFailure | null> {
    const address = this.#addresses[name];
    const listener = new PortListener(() => this.#createServer(name));
    this.#servers.set(name, listener);
    try {
      await listener.open(address, { backlog, reusePort: true });
      return null;
    } catch (thrown) {
      if (this.#servers.get(name) === listener) this.#servers.delete(name);
      return { port: address.port, reason: codeOf(thrown) ?? messageOf(thrown) };
    }
  }
}
