import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { eventually } from './eventually.ts';

const batchMiB = 4;

/** Lets the log grow by so many MiB, and the tables by one at most for each `row`. */
export async function fillLog(app: Connection, mebibytes: number, row = 1): Promise<void> {
  await app.query('CREATE DATABASE IF NOT EXISTS filler');
  await app.query('CREATE TABLE IF NOT EXISTS filler.t (id INT PRIMARY KEY, n INT, body LONGBLOB)');
  await app.query(
    `INSERT IGNORE INTO filler.t VALUES (${row}, 0, REPEAT(RANDOM_BYTES(1024), 512))`,
  );
  // The log has the whole row before and after, while a server changes only the number.
  for (let done = 0; done < mebibytes; done += 1)
    await app.query(`UPDATE filler.t SET n = n + 1 WHERE id = ${row}`);
}

/** Lets the log grow at a rate, or as fast as the machine can, through whatever happens. */
export class LogFlood {
  readonly #stop = new AbortController();
  readonly #flowing: Promise<unknown>;
  #writtenMiB = 0;

  constructor(connect: () => Promise<Connection>, mebibytesPerSecond: number, sessions = 1) {
    const batchMs = (1000 * batchMiB * sessions) / mebibytesPerSecond;
    this.#flowing = Promise.all(
      Array.from({ length: sessions }, (_, session) => this.#flow(connect, batchMs, session + 1)),
    );
    // Whoever stops it hears why it ended.
    this.#flowing.catch(() => undefined);
  }

  /** From now on: answers the MiB per second until it is asked. */
  meter(): () => number {
    const [fromMs, fromMiB] = [performance.now(), this.#writtenMiB];
    return () => (1000 * (this.#writtenMiB - fromMiB)) / (performance.now() - fromMs);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#flowing;
  }

  async #flow(connect: () => Promise<Connection>, batchMs: number, row: number): Promise<void> {
    for (let dueMs = performance.now(); !this.#stop.signal.aborted; this.#writtenMiB += batchMiB) {
      await eventually(async () => {
        const app = await connect();
        await fillLog(app, batchMiB, row).finally(() => app.destroy());
        return true;
      }, 'the log grows');
      dueMs += batchMs;
      await delay(Math.max(0, dueMs - performance.now()));
    }
  }
}
