import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { SystemClock } from '../../base/clock.ts';
import { type Distribution, pooled } from '../../base/distribution.ts';
import { BenchError } from '../errors.ts';
import { type LoadTarget, type SysbenchHost, sysbenchCommand } from '../sysbench.ts';
import { isLogin, type Load } from './loads.ts';

const script = fileURLToPath(new URL('sliced.lua', import.meta.url));
const requestScript = fileURLToPath(new URL('requests.lua', import.meta.url));
/** Latencies are counted in buckets that are this far apart. */
const bucketRatio = 1.02;
/** The last transactions of a slice may wait for a slow disk. */
const graceMs = 60_000;
/** The script reads the same monotonic clock. */
const clock = new SystemClock();

/** What the sessions of a load have done in one slice. */
export interface SliceReport {
  readonly seconds: number;
  /** Transactions that were repeated after a deadlock or a lock wait. */
  readonly retries: number;
  readonly latenciesMs: Distribution;
}

/** A sysbench process whose sessions stay open, and work only during a slice. */
export class OpenLoad implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #threads: number;
  readonly #lines: AsyncIterator<string>;
  readonly #closed: Promise<unknown>;
  readonly #complaints: string[] = [];

  private constructor(child: ChildProcessWithoutNullStreams, threads: number) {
    this.#child = child;
    this.#threads = threads;
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    this.#closed = new Promise((resolve) => child.once('close', resolve));
    const complain = (what: unknown): void => void this.#complaints.push(String(what));
    child.on('error', complain).stdin.on('error', complain);
    child.stderr.on('data', complain);
  }

  static async start(
    host: SysbenchHost,
    target: LoadTarget,
    { test, threads, link, isolation }: Load,
    sessionSql = '',
  ): Promise<OpenLoad> {
    const [program = '', ...args] = await sysbenchCommand(host, target);
    const level =
      isolation === undefined ? '' : `SET SESSION TRANSACTION ISOLATION LEVEL ${isolation}`;
    const env = {
      ...process.env,
      BENCH_TEST: test,
      BENCH_SCRIPT: isLogin(test) ? requestScript : undefined,
      BENCH_BUCKET_RATIO: String(bucketRatio),
      BENCH_SESSION_SQL: `${level};${sessionSql}`,
    };
    const tls = link === 'tls' ? ['--mysql-ssl=on'] : [];
    const run = [...args, ...tls, `--threads=${threads}`, '--time=0', script, 'run'];
    return new OpenLoad(
      spawn(program, run, { env, signal: host.signal, killSignal: 'SIGKILL' }),
      threads,
    );
  }

  /** Transactions begin for `ms`. The slice ends with the last of them. */
  async run(ms: number): Promise<SliceReport> {
    const beganMs = clock.monotonicMs();
    const late = setTimeout(() => this.#child.kill('SIGKILL'), ms + graceMs);
    this.#child.stdin.write(
      new Uint8Array(new Float64Array(this.#threads).fill(beganMs + ms).buffer),
    );
    const reports = await this.#readReports().finally(() => clearTimeout(late));
    return {
      seconds: (clock.monotonicMs() - beganMs) / 1000,
      retries: reports.reduce((sum, [retries]) => sum + Number(retries), 0),
      latenciesMs: pooled(reports.map(([, ...buckets]) => buckets.map(readBucket))),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  async #readReports(): Promise<readonly (readonly string[])[]> {
    const reports: string[][] = [];
    while (reports.length < this.#threads) {
      const { done, value: line } = await this.#lines.next();
      if (done || line.startsWith('FATAL')) {
        const reason = [line ?? 'it has ended, or took too long', ...this.#complaints].join(' / ');
        throw new BenchError('BENCH_LOAD_FAILED', `sysbench: ${reason}`);
      }
      if (line.startsWith('slice ')) reports.push(line.split(' ').slice(1));
    }
    return reports;
  }
}

function readBucket(word: string): Distribution[number] {
  const [bucket = 0, count = 0] = word.split(':').map(Number);
  return [Number((bucketRatio ** bucket).toPrecision(3)), count];
}
