/** Main thread: waits until every worker has handled the messages that were sent to it so far. */
export class WorkerBarrier {
  /** By worker: those who wait for its answers, which come in order. */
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

  heard(worker: number): void {
    this.#waiting[worker]?.shift()?.();
  }

  /** The workers answer no more. */
  end(): void {
    for (const done of this.#waiting.flatMap((queue) => queue.splice(0))) done();
  }
}
