import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { eventually } from './eventually.ts';

/** Grows the log by `mebibytes`, and the tables by at most 1 MiB. */
export async function fillLog(app: Connection, mebibytes: number): Promise<void> {
  const row = 1;
  await makeRow(app, row);
  for (let done = 0; done < mebibytes; done += 1) await logOneMiB(app, row);
}

/** Lets the log grow by a few MiB each second until nodes have compacted it, as `isDone` says. */
export async function fillLogUntil(
  app: Connection,
  isDone: () => Promise<boolean> | boolean,
): Promise<void> {
  await makeRow(app, 1);
  await eventually(async () => {
    if (await isDone()) return true;
    await logOneMiB(app, 1);
    return null;
  }, 'the log is compacted');
}

async function makeRow(app: Connection, row: number): Promise<void> {
  await app.query('CREATE DATABASE IF NOT EXISTS filler');
  await app.query('CREATE TABLE IF NOT EXISTS filler.t (id INT PRIMARY KEY, n INT, body LONGBLOB)');
  await app.query(
    `INSERT IGNORE INTO filler.t VALUES (${row}, 0, REPEAT(RANDOM_BYTES(1024), 512))`,
  );
}

/** The log has the whole row before and after, while a server changes only the number. */
async function logOneMiB(app: Connection, row: number): Promise<void> {
  await app.query(`UPDATE filler.t SET n = n + 1 WHERE id = ${row}`);
}

/** Grows the log at a given rate, or as fast as possible, and continues through faults. */
export class LogFlood {
  readonly #stop = new AbortController();
  readonly #flowing: Promise<unknown>;
  /** When each MiB was acknowledged. */
  readonly #writtenAtMs: number[] = [];
  readonly #beforeWrite: () => Promise<void>;

  constructor(
    connect: () => Promise<Connection>,
    mebibytesPerSecond: number,
    sessions: number,
    beforeWrite: () => Promise<void> = () => Promise.resolve(),
  ) {
    this.#beforeWrite = beforeWrite;
    const eachMs = (1000 * sessions) / mebibytesPerSecond;
    this.#flowing = Promise.all(
      Array.from({ length: sessions }, (_, session) => this.#flow(connect, eachMs, session + 1)),
    );
    // The error is reported when the flood is stopped.
    this.#flowing.catch(() => undefined);
  }

  /**
   * Starts measuring, and returns a function that describes the rate so far. A cluster without a
   * quorum accepts no writes, so the rate is also given without the longest gap.
   */
  meter(): () => string {
    const [fromMs, from] = [performance.now(), this.#writtenAtMs.length];
    return () => {
      const toMs = performance.now();
      const writes = this.#writtenAtMs.slice(from);
      const gapMs = Math.max(...[...writes, toMs].map((ms, at) => ms - (writes[at - 1] ?? fromMs)));
      const rate = (ms: number): string => ((1000 * writes.length) / ms).toFixed(1);
      const gap = `${rate(toMs - fromMs - gapMs)} outside a gap of ${(gapMs / 1000).toFixed(0)} s`;
      return `${rate(toMs - fromMs)} MiB/s were written (${gap})`;
    };
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#flowing;
  }

  /** After an outage, the flood writes faster until it is back on schedule. */
  async #flow(connect: () => Promise<Connection>, eachMs: number, row: number): Promise<void> {
    let app: Connection | null = null;
    const write = async (): Promise<true> => {
      try {
        if (app === null) {
          app = await connect();
          await makeRow(app, row);
        }
        await logOneMiB(app, row);
        return true;
      } catch (thrown) {
        hangUp();
        throw thrown;
      }
    };
    const hangUp = (): void => {
      app?.destroy();
      app = null;
    };
    for (let dueMs = performance.now(); !this.#stop.signal.aborted; dueMs += eachMs) {
      await delay(Math.max(0, dueMs - performance.now()));
      await this.#beforeWrite();
      await eventually(write, 'the log grows');
      this.#writtenAtMs.push(performance.now());
    }
    hangUp();
  }
}
