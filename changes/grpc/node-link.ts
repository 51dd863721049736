import type { ClusterStatus } from '../../cluster/status/node-status.ts';
import type { Topology } from '../../cluster/topology.ts';
import type { FromService, ToService } from './service-messages.ts';

/** The service's end of the link to its node. However many clients ask, the node is asked once. */
export class NodeLink {
  readonly send: (message: FromService) => void;
  readonly #watchers = new Set<(topology: Topology) => void>();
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

  receive(message: Extract<ToService, { readonly kind: 'topology' | 'status' }>): void {
    if (message.kind === 'status') {
      this.#status?.resolve(message.status);
      this.#status = null;
      return;
    }
    this.#topology = message.topology;
    for (const watcher of this.#watchers) watcher(message.topology);
  }
}
