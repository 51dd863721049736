import type { ConsumerCaller } from '../../../mysql-bridge/consumers/consumer-access.ts';
import type { ConsumerSession } from '../../../mysql-bridge/consumers/consumer-list.ts';
import type { ClusterStatus } from '../../cluster/status/node-status.ts';
import type { Topology } from '../../cluster/topology.ts';
import type { FromService, LoginVerdict, ServedStream, ToLink } from './service-messages.ts';

type StreamListener = Required<Pick<ConsumerSession, 'confirm' | 'end'>>;

/** Limits the pending logins that accumulate in this process if the node hangs. */
const loginsMax = 256;

/** The service's end of the link to its node. However many clients ask, the node is asked once. */
export class NodeLink {
  readonly send: (message: FromService) => void;
  readonly #watchers = new Set<(topology: Topology) => void>();
  readonly #logins = new Map<number, (verdict: LoginVerdict) => void>();
  readonly #streams = new Map<number, StreamListener>();
  #lastId = 0;
  #topology: Topology | null = null;
  #status: PromiseWithResolvers<ClusterStatus | null> | null = null;

  constructor(send: (message: FromService) => void) {
    this.send = send;
  }

  get watcherCount(): number {
    return this.#watchers.size;
  }

  /** Null if the node failed to collect it. */
  status(): Promise<ClusterStatus | null> {
    if (this.#status === null) this.send({ kind: 'ask-status' });
    this.#status ??= Promise.withResolvers();
    return this.#status.promise;
  }

  /** Calls `watcher` with the current topology and with each new one, until it is disposed of. */
  watch(watcher: (topology: Topology) => void): Disposable {
    if (this.#watchers.size === 0) {
      this.#topology = null;
      this.send({ kind: 'watch' });
    }
    this.#watchers.add(watcher);
    if (this.#topology !== null) watcher(this.#topology);
    return {
      [Symbol.dispose]: () => {
        this.#watchers.delete(watcher);
        if (this.#watchers.size === 0) this.send({ kind: 'unwatch' });
      },
    };
  }

  /** `isFile`: the caller has shown the password in the administrator's file. */
  checkLogin(caller: ConsumerCaller, isFile: boolean): Promise<LoginVerdict> {
    if (this.#logins.size >= loginsMax)
      return Promise.resolve({ kind: 'try-again', reason: 'too many logins wait for this node' });
    const id = this.#nextId();
    this.send({ kind: 'check-login', id, caller, isFile });
    return new Promise((resolve) => this.#logins.set(id, resolve));
  }

  /** The node lists the stream and watches its account, until the result is disposed of. */
  register(stream: ServedStream, listener: StreamListener): Disposable {
    const id = this.#nextId();
    this.#streams.set(id, listener);
    this.send({ kind: 'stream-opened', id, stream });
    return {
      [Symbol.dispose]: () => {
        this.#streams.delete(id);
        this.send({ kind: 'stream-closed', id });
      },
    };
  }

  receive(message: ToLink): void {
    switch (message.kind) {
      case 'status':
        this.#status?.resolve(message.status);
        this.#status = null;
        break;
      case 'topology':
        this.#topology = message.topology;
        for (const watcher of this.#watchers) watcher(message.topology);
        break;
      case 'verdict':
        this.#logins.get(message.id)?.(message.verdict);
        this.#logins.delete(message.id);
        break;
      case 'confirm-stream':
        this.#streams.get(message.id)?.confirm(message.access);
        break;
      case 'end-stream':
        this.#streams.get(message.id)?.end(message.refusal);
        break;
    }
  }

  #nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }
}
