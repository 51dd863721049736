/**
 * Lets a loop go on while a bounded number of the tasks that it started are still running. Disposal
 * waits for all of them, so none outlives the loop's scope when the loop throws.
 */
export class TaskWindow implements AsyncDisposable {
  readonly #size: number;
  readonly #running: Promise<unknown>[] = [];

  constructor(size: number) {
    this.#size = size;
  }

  /** Settles when there is room for another task. Rejects if an earlier task has failed. */
  async add(task: Promise<unknown>): Promise<void> {
    // A failure is reported when the task's turn comes.
    task.catch(() => undefined);
    if (this.#running.push(task) >= this.#size) await this.#running.shift();
  }

  /** Settles when all tasks have succeeded. */
  async finish(): Promise<void> {
    while (this.#running.length > 0) await this.#running.shift();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#running);
  }
}
