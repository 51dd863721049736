import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { definiteFailure } from '../../cli/fault-test/load/outcome.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { runAsApp } from './app-connection.ts';
import type { BinraftCluster } from './binraft-cluster.ts';
import { anyTls } from './cluster-settings.ts';
import { until } from './eventually.ts';

/** The outcome of one insert, as its client saw it. */
export type Outcome = 'acked' | 'failed' | 'unknown';

export interface WorkloadOptions {
  readonly ports: readonly number[];
  /** The host of each port. The default is loopback. */
  readonly hosts?: readonly string[];
  readonly user: string;
  readonly password: string;
  readonly requiresTls?: boolean;
  readonly writers: number;
  readonly table: string;
  /** Keeps ids distinct when several workloads write to one table. */
  readonly idPrefix?: string;
  /** See `usualRestMs`. With 0, the writers always run at full speed. */
  readonly restMs?: number;
  /** Each write has a connection of its own. */
  readonly isReconnecting?: boolean;
}

/** Records the writes of one run, to decide which rows must, may and must not be in the table. */
export class WriteHistory {
  readonly outcomes: Map<string, Outcome> = new Map();
  /** Monotonic times of acknowledged writes, ascending by writer only. */
  readonly ackTimesMs: number[] = [];
  /** The count of each error message. */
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
 * A paused node accepts connections but never responds, so a writer gives up and tries another
 * address.
 */
const connectTimeoutMs = 2_000;
const retryPauseMs = 10;
/**
 * Writers run at full speed while a test waits for progress, and for this long afterwards. The
 * test's next action therefore hits every writer in the middle of a write.
 */
const fullSpeedMs = 1_000;
/**
 * At other times a writer pauses this long after each write. That leaves CPU time for restarting
 * nodes, and limits the backlog of rebuilt ones.
 */
const usualRestMs = 50;

/**
 * Writers that insert unique rows through the read-write ports until stopped, and record each
 * outcome.
 */
export class Workload implements AsyncDisposable {
  readonly history: WriteHistory = new WriteHistory();
  readonly #options: WorkloadOptions;
  readonly #stop = new AbortController();
  readonly #writers: Promise<void>[];
  #hastyUntilMs = performance.now() + fullSpeedMs;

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
      this.#hastyUntilMs = performance.now() + fullSpeedMs;
      return false;
    }, `${writes} more writes are acknowledged`);
  }

  async #write(writer: number): Promise<void> {
    let connection: Connection | null = null;
    for (let sequence = 0; !this.#stop.signal.aborted;) {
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
        if (this.#options.isReconnecting !== true) continue;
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
    const { ports, hosts, user, password, requiresTls } = this.#options;
    // Choose at random: with the next port, all writers would gather on the same node.
    const index = Math.floor(Math.random() * ports.length);
    try {
      const connection = await createConnection({
        host: hosts?.[index] ?? '127.0.0.1',
        port: ports[index] ?? 0,
        user,
        password,
        connectTimeout: connectTimeoutMs,
        ...(requiresTls && anyTls),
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
