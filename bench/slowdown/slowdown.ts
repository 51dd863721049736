import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { failureOf, runProgram } from '../../mysql-bridge/server/process/run-program.ts';
import type { Profile } from '../core/profiles.ts';
import { BenchError } from '../errors.ts';

const source = fileURLToPath(new URL('preload.c', import.meta.url));
const compileTimeoutMs = 60_000;

/** `struct shared` of `preload.c`, in words of 32 bits. */
const layout = { settings: 0, counters: 2, ports: 4, size: 64 } as const;
const wordBytes = Uint32Array.BYTES_PER_ELEMENT;

/** What the preloaded library has slowed down, in all processes together. */
export interface SlowedCounts {
  readonly sends: number;
  readonly syncs: number;
}

/** Distance and slow syncs for the processes that are started with `launcher`. */
export class Slowdown implements AsyncDisposable {
  readonly #library: FileHandle;
  readonly #shared: FileHandle;

  private constructor(library: FileHandle, shared: FileHandle) {
    this.#library = library;
    this.#shared = shared;
  }

  /** Compiles the library into `directory`. Nothing is slowed down until `imitate` is called. */
  static async prepare(options: {
    readonly compiler: readonly string[];
    readonly directory: string;
    /** Connections to these ports are those between nodes. */
    readonly ports: readonly number[];
  }): Promise<Slowdown> {
    await using opened = new AsyncDisposableStack();
    const library = opened.use(await open(await compile(options.compiler, options.directory)));
    // In memory, so that counting never waits for the disk that is being measured.
    const path = `/dev/shm/binraft-bench-${randomUUID()}`;
    const shared = opened.use(await open(path, 'wx+', 0o600));
    await rm(path);
    const words = new Uint32Array(layout.size);
    words.set(options.ports, layout.ports);
    await shared.writeFile(words);
    opened.move();
    return new Slowdown(library, shared);
  }

  /** Goes in front of a command. LD_PRELOAD cannot name a path that contains a space. */
  get launcher(): readonly string[] {
    const pathOf = ({ fd }: FileHandle): string => `/proc/${process.pid}/fd/${fd}`;
    return [
      'env',
      `LD_PRELOAD=${pathOf(this.#library)}`,
      `BINRAFT_BENCH_SLOWDOWN=${pathOf(this.#shared)}`,
    ];
  }

  /** Takes effect at once in all processes, and counts from zero again. */
  async imitate({ roundTripMs, syncMs }: Profile): Promise<void> {
    const words = Uint32Array.of((roundTripMs * 1000) / 2, syncMs * 1000, 0, 0);
    await this.#shared.write(words, 0, words.byteLength, layout.settings * wordBytes);
  }

  async counts(): Promise<SlowedCounts> {
    const words = new Uint32Array(2);
    await this.#shared.read(words, 0, words.byteLength, layout.counters * wordBytes);
    const [sends = 0, syncs = 0] = words;
    return { sends, syncs };
  }

  /**
   * Rejects with BENCH_MISCONFIGURED if a contender has got around the library: each commit of a
   * session needs a message to another node, its answer, and a sync.
   */
  async requireEffect(profile: Profile, commitsOfOneSession: number): Promise<void> {
    const { sends, syncs } = await this.counts();
    const lacksSends = profile.roundTripMs > 0 && sends < 2 * commitsOfOneSession;
    const lacksSyncs = profile.syncMs > 0 && syncs < commitsOfOneSession;
    if (!lacksSends && !lacksSyncs) return;
    const counted = `${sends} messages and ${syncs} syncs were slowed down`;
    const message = `only ${counted} while each session made ${commitsOfOneSession} commits`;
    throw new BenchError('BENCH_MISCONFIGURED', message);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#library.close(), this.#shared.close()]);
  }
}

async function compile(compiler: readonly string[], directory: string): Promise<string> {
  const library = join(directory, 'preload.so');
  const command = [...compiler, '-shared', '-fPIC', '-O2', '-pthread', '-o', library, source];
  const result = await runProgram(command, { timeoutMs: compileTimeoutMs });
  if (result.status === 0) return library;
  const remedy = 'run: apt-get install gcc libc6-dev, or measure with --loopback';
  throw new BenchError(
    'BENCH_TOOL_MISSING',
    `cannot compile ${source}: ${failureOf(result)}; ${remedy}`,
  );
}
