/** Main thread: waits until every worker has handled the messages that were sent to it so far. */
export class WorkerBarrier {
  /** For each worker, the callbacks that wait for its replies, which come in order. */
  readonly #waiting: (() => void)[][];

  constructor(workers: number) {
    this.#waiting = Array.from({ length: workers }, () => []);
  }

  /** `ask` sends each worker the message that it answers. */
  async pass(ask: () => void): Promise<void> {
    const answers = this.#waiting.map((queue) => new Promise<void>((done) => queue.push(done)));
    ask();
    await Promise.all(answers);
  }

  receive(worker: number): void {
    this.#waiting[worker]?.shift()?.();
  }

  /** Releases all waiters, because the workers have stopped. */
  end(): void {
    for (const done of this.#waiting.flatMap((queue) => queue.splice(0))) done();
  }
}
