import { type ChildProcess, fork } from 'node:child_process';
import type { ClientConfig, FromClient, ToClient } from './client-config.ts';
import type { LoadCounts } from './recorder.ts';

const errorCharactersMax = 2_000;
const none: LoadCounts = { ok: 0, writes: 0, failed: 0, unknown: 0 };

export interface ClientSlotOptions {
  readonly program: string;
  readonly config: Omit<ClientConfig, 'life'>;
  /** The workload kills its own process, which is then restarted. */
  readonly killsItself: boolean;
}

/** Runs one client process, and restarts it if it kills itself on purpose. */
export class ClientSlot {
  readonly #options: ClientSlotOptions;
  readonly #problems: string[] = [];
  readonly #gone = Promise.withResolvers<void>();
  #child: ChildProcess;
  #life = 0;
  #isStopping = false;
  #earlier: LoadCounts = none;
  #current: LoadCounts = none;

  constructor(options: ClientSlotOptions) {
    this.#options = options;
    this.#child = this.#start();
  }

  get counts(): LoadCounts {
    return sumOfCounts([this.#earlier, this.#current]);
  }

  get problems(): readonly string[] {
    return this.#problems;
  }

  /** Asks the process to stop, and waits until it has exited. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#child.connected) this.#child.send({ kind: 'stop' } satisfies ToClient);
    await this.#gone.promise;
  }

  async kill(): Promise<void> {
    this.#isStopping = true;
    this.#child.kill('SIGKILL');
    await this.#gone.promise;
  }

  #start(): ChildProcess {
    const { config, program } = this.#options;
    // In a process group of its own, the client does not get the terminal's Ctrl-C.
    const child = fork(program, {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      execArgv: [],
      detached: true,
    });
    let errorOutput = '';
    child.stderr?.on('data', (chunk: Buffer) => {
      errorOutput = (errorOutput + chunk.toString()).slice(-errorCharactersMax);
    });
    child.on('message', (message: FromClient) => {
      this.#current = message.counts;
    });
    child.once('error', (error) =>
      this.#problems.push(`client ${config.client}: ${error.message}`),
    );
    child.once('close', (status, signal) =>
      this.#ended(status ?? signal ?? 'nothing', errorOutput),
    );
    child.send({ kind: 'start', config: { ...config, life: this.#life } } satisfies ToClient);
    return child;
  }

  #ended(how: number | string, errorOutput: string): void {
    const isExpected = how === 'SIGKILL' && (this.#options.killsItself || this.#isStopping);
    // The operation during which the process was killed has an unknown outcome.
    this.#earlier = sumOfCounts([this.counts, { ...none, unknown: Number(isExpected) }]);
    this.#current = none;
    if (how !== 0 && !isExpected) {
      const { client } = this.#options.config;
      this.#problems.push(`client process ${client} ended with ${how}: ${errorOutput.trim()}`);
    }
    if (isExpected && !this.#isStopping) {
      this.#life += 1;
      this.#child = this.#start();
    } else this.#gone.resolve();
  }
}

export function sumOfCounts(counts: readonly LoadCounts[]): LoadCounts {
  return counts.reduce(
    (sum, { ok, writes, failed, unknown }) => ({
      ok: sum.ok + ok,
      writes: sum.writes + writes,
      failed: sum.failed + failed,
      unknown: sum.unknown + unknown,
    }),
    none,
  );
}
