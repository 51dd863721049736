import type { ChildMessage, ParentMessage } from '../up/node-child.ts';

/**
 * The link to the `binraft up` that started this process, if any. A node stops when that parent is
 * gone, or it would hold its ports forever.
 */
export class Parent {
  #isClusterStopping = false;
  readonly #stopped: PromiseWithResolvers<void> = Promise.withResolvers<void>();
  readonly #onMessage = (message: ParentMessage): void => {
    if (message.kind !== 'stop-cluster') return;
    this.#isClusterStopping = true;
    this.#stopped.resolve();
  };
  readonly #onDisconnect = (): void => {
    this.#isClusterStopping = true;
    this.#stopped.resolve();
  };

  constructor() {
    if (process.send === undefined) return;
    process.on('message', this.#onMessage);
    process.once('disconnect', this.#onDisconnect);
  }

  /** All nodes stop together: no leadership is handed over first. */
  get isClusterStopping(): boolean {
    return this.#isClusterStopping;
  }

  /** Resolves when the parent asks this node to stop, or has exited. */
  get stopped(): Promise<void> {
    return this.#stopped.promise;
  }

  send(message: ChildMessage): void {
    // The parent may exit at any moment. The message is then lost, which is harmless.
    if (process.connected === true) process.send?.(message, () => undefined);
  }

  close(): void {
    process.off('message', this.#onMessage);
    process.off('disconnect', this.#onDisconnect);
    if (process.connected === true) process.disconnect?.();
  }
}
