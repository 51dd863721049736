import { setTimeout as delay } from 'node:timers/promises';
import { type Connection, createConnection } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { definiteFailure } from '../../fault-test/load/outcome.ts';
import { runAsApp } from './app-connection.ts';
import type { BinraftCluster } from './binraft-cluster.ts';
import { until } from './eventually.ts';

/** What became of one insert, as its client was told. */
export type Outcome = 'acked' | 'failed' | 'unknown';

export interface WorkloadOptions {
  readonly ports: readonly number[];
  /** Where each port is; loopback when left out. */
  readonly hosts?: readonly string[];
  readonly user: string;
  readonly password: string;
  readonly writers: number;
  readonly table: string;
  /** In front of every id, where several workloads write one table. */
  readonly idPrefix?: string;
  /** See `usualRestMs`; 0 for as many writes as there can be, all the time. */
  readonly restMs?: number;
}

/**
 * The history of one run, in memory: enough to tell what must, may and must not be in the table.
 */
export class WriteHistory {
  readonly outcomes: Map<string, Outcome> = new Map();
  /** Monotonic times of acknowledged writes, ascending by writer only. */
  readonly ackTimesMs: number[] = [];
  /** How often each error message came. */
  readonly errors: Map<string, number> = new Map();

  record(id: string, outcome: Outcome): void {
    this.outcomes.set(id, outcome);
    if (outcome === 'acked') this.ackTimesMs.push(performance.now());
  }

  recordError(thrown: unknown): void {
    const message = messageOf(thrown);
    this.errors.set(message, (this.errors.get(message) ?? 0) + 1);
  }

  count(outcome: Outcome): number {
    let sum = 0;
    for (const each of this.outcomes.values()) sum += Number(each === outcome);
    return sum;
  }

  /** Longest time without an acknowledged write that began or ended in `[fromMs, toMs]`. */
  writeGapMs(fromMs: number, toMs: number): number {
    const times = [...this.ackTimesMs].sort((left, right) => left - right);
    let longest = 0;
    for (let index = 1; index < times.length; index += 1) {
      const before = times[index - 1] ?? 0;
      const after = times[index] ?? 0;
      if (after >= fromMs && before <= toMs) longest = Math.max(longest, after - before);
    }
    return longest;
  }
}

/** A table for `Workload`, in a schema that is made if need be. */
export async function createWritesTable(cluster: BinraftCluster, table: string): Promise<void> {
  await runAsApp(cluster, [
    `CREATE DATABASE IF NOT EXISTS ${table.split('.')[0]}`,
    `CREATE TABLE IF NOT EXISTS ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80) NOT NULL)`,
  ]);
}

/**
 * A paused node accepts connections and says nothing: an application would give up and try another
 * address.
 */
const connectTimeoutMs = 2_000;
const retryPauseMs = 10;
/**
 * Each writer writes as fast as it can while a test waits for progress, and so long after it: what
 * the test does next meets every writer in the middle of a write.
 */
const hasteMs = 1_000;
/**
 * Later a writer rests so long after each write, so that nodes that start again have the processor,
 * and those that are rebuilt not ever more to apply.
 */
const usualRestMs = 50;

/**
 * Writers that insert unique rows through the read-write ports until stopped, and write down what
 * they were told.
 */
export class Workload implements AsyncDisposable {
  readonly history: WriteHistory = new WriteHistory();
  readonly #options: WorkloadOptions;
  readonly #stop = new AbortController();
  readonly #writers: Promise<void>[];
  #hastyUntilMs = performance.now() + hasteMs;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#writers = Array.from({ length: options.writers }, (_, writer) => this.#write(writer));
  }

  async stop(): Promise<WriteHistory> {
    this.#stop.abort();
    await Promise.all(this.#writers);
    return this.history;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  /** Waits until this many more writes were acknowledged. */
  async progress(writes: number): Promise<void> {
    const wanted = this.history.ackTimesMs.length + writes;
    await until(() => {
      if (this.history.ackTimesMs.length >= wanted) return true;
      this.#hastyUntilMs = performance.now() + hasteMs;
      return false;
    }, `${writes} more writes are acknowledged`);
  }

  async #write(writer: number): Promise<void> {
    let connection: Connection | null = null;
    for (let sequence = 0; !this.#stop.signal.aborted; ) {
      connection ??= await this.#connect();
      if (connection === null) {
        await delay(retryPauseMs);
        continue;
      }
      const id = `${this.#options.idPrefix ?? ''}${writer}-${sequence}`;
      sequence += 1;
      const outcome = await this.#insert(connection, id);
      this.history.record(id, outcome);
      if (outcome === 'acked') {
        await this.#rest();
        continue;
      }
      // Whatever failed, the next write starts on a fresh session: this one may be on a deposed
      // primary.
      connection.destroy();
      connection = null;
    }
    connection?.destroy();
  }

  async #rest(): Promise<void> {
    const ms = this.#options.restMs ?? usualRestMs;
    if (ms === 0 || performance.now() < this.#hastyUntilMs) return;
    await delay(ms, undefined, { signal: this.#stop.signal }).catch(() => undefined);
  }

  async #connect(): Promise<Connection | null> {
    const { ports, hosts, user, password } = this.#options;
    // Not the next one: all writers would gather on the same node.
    const place = Math.floor(Math.random() * ports.length);
    try {
      const connection = await createConnection({
        host: hosts?.[place] ?? '127.0.0.1',
        port: ports[place] ?? 0,
        user,
        password,
        connectTimeout: connectTimeoutMs,
      });
      // Errors of an idle connection surface at the next statement; without a listener they would
      // end the process.
      connection.on('error', () => undefined);
      return connection;
    } catch (thrown) {
      this.history.recordError(thrown);
      return null;
    }
  }

  async #insert(connection: Connection, id: string): Promise<Outcome> {
    try {
      await connection.query(`INSERT INTO ${this.#options.table} (id, writer_note) VALUES (?, ?)`, [
        id,
        `written by ${id}`,
      ]);
      return 'acked';
    } catch (thrown) {
      this.history.recordError(thrown);
      return definiteFailure(thrown) ? 'failed' : 'unknown';
    }
  }
}
