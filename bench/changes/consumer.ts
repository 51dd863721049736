import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Distribution } from '../../base/distribution.ts';
import { BenchError } from '../errors.ts';
import type { SqlEndpoint } from '../sql.ts';

export type ConsumerSource =
  /** The gRPC port of a node of the cluster in this directory. */
  | {
      readonly kind: 'binraft';
      readonly directory: string;
      readonly port: number;
      readonly groupRows: boolean;
    }
  | { readonly kind: 'zongji'; readonly endpoint: SqlEndpoint };

/** `after` is a GTID set. */
export type ConsumerTask = ConsumerSource & { readonly after: string };

export interface ConsumerReport {
  /** The time since the consumer requested the stream. */
  readonly elapsedMs: number;
  /** The time from `sent_ms` to arrival, for the rows that have a `sent_ms`. */
  readonly delays: Distribution;
}

const program = fileURLToPath(new URL('consumer-program.ts', import.meta.url));

/** Runs `consumer-program.ts` until it is disposed of. */
export class Consumer implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(task: ConsumerTask) {
    this.#child = fork(program, [JSON.stringify(task)]);
    this.#exited = once(this.#child, 'exit');
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Settles when it has seen this many rows in all. Rejects with BENCH_LOAD_FAILED. */
  async untilRows(count: number, signal: AbortSignal): Promise<ConsumerReport> {
    this.#child.send(count, () => undefined);
    const answer = once(this.#child, 'message', { signal }).then(([one]): ConsumerReport => one);
    const report = await Promise.race([answer, this.#exited.then(() => null)]);
    if (report === null) throw new BenchError('BENCH_LOAD_FAILED', 'the consumer has ended');
    return report;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}
