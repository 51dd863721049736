import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { textOf } from '../../server/control/server-facts.ts';

/** Pages that InnoDB reads ahead keep no statement waiting. */
const poolSql = `SELECT SUM(POOL_SIZE) AS pages, SUM(FREE_BUFFERS) AS free, COUNT(*) AS instances,
    SUM(NUMBER_PAGES_READ - NUMBER_PAGES_READ_AHEAD) AS misses, @@innodb_lru_scan_depth AS depth
  FROM information_schema.INNODB_BUFFER_POOL_STATS`;
const everyMs = 3000;
const timeoutMs = scaledDeadline(2000);

/** The state of the local server's buffer pool, read at most every few seconds. */
export class PoolWatch {
  /** A page that is read pushes another one out. */
  isFull = false;
  /** The pages that the server reads from its disk, apart from those of `discount`. */
  missesPerSecond = 0;
  readonly #connection: SqlConnection;
  readonly #clock: Clock;
  #askedMs = Number.NEGATIVE_INFINITY;
  #before: { readonly misses: number; readonly atMs: number } | null = null;
  #discounted = 0;

  constructor(connection: SqlConnection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
  }

  discount(misses: number): void {
    this.#discounted += misses;
  }

  /** Never rejects. The values stay as they are if the server does not answer. */
  async refresh(): Promise<void> {
    const atMs = this.#clock.monotonicMs();
    if (atMs - this.#askedMs < everyMs) return;
    this.#askedMs = atMs;
    const [row] = await this.#connection.query(poolSql, { timeoutMs }).catch(() => []);
    if (row === undefined) return;
    const value = (name: string): number => Number(textOf(row, name));
    // The page cleaners keep this many pages free in a full pool.
    const kept = Math.min(value('depth') * value('instances'), value('pages') / 2);
    this.isFull = value('free') <= kept + value('pages') / 100;
    const misses = value('misses') - this.#discounted;
    const before = this.#before ?? { misses, atMs: atMs - 1 };
    this.missesPerSecond = (1000 * Math.max(0, misses - before.misses)) / (atMs - before.atMs);
    this.#before = { misses, atMs };
  }
}
