import { setTimeout as delay } from 'node:timers/promises';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import { until } from './eventually.ts';
import { sourcePassword } from './source-server.ts';

/** Applications that add rows to `shop.orders` whatever fails, on whichever side accepts them. */
export class OrderWriters {
  readonly acknowledged: number[] = [];
  readonly #running: Promise<void>[] = [];
  #isStopped = false;
  #lastId = 0;

  /** Starts one for each port. */
  start(...ports: readonly number[]): void {
    this.#isStopped = false;
    this.#running.push(...ports.map((port) => this.#write(port)));
  }

  async more(): Promise<void> {
    const wanted = this.acknowledged.length + 20;
    await until(() => this.acknowledged.length >= wanted, 'more writes are acknowledged');
  }

  /** The acknowledged rows that a server lacks. */
  async lost(
    ask: (sql: string) => Promise<RowDataPacket[]>,
    wanted: readonly number[] = [...this.acknowledged],
  ): Promise<readonly number[]> {
    const found = new Set((await ask('TABLE shop.orders')).map(({ id }) => id));
    return wanted.filter((id) => !found.has(id));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #write(port: number): Promise<void> {
    const pool = createPool({
      host: '127.0.0.1',
      port,
      user: 'clerk',
      password: sourcePassword,
      allowPublicKeyRetrieval: true,
    });
    while (!this.#isStopped) {
      this.#lastId += 1;
      const id = this.#lastId;
      const isDone = await pool.query(`INSERT INTO shop.orders VALUES (${id})`).catch(() => null);
      if (isDone) this.acknowledged.push(id);
      await delay(isDone ? 20 : 500);
    }
    await pool.end();
  }
}
