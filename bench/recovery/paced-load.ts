import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import type { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import type { HotTable } from '../../test/support/hot-table.ts';

export const loadPlan = { sessions: 32, perSecond: 200, requestsPerWrite: 10 } as const;
export const createOrders =
  'CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, server INT UNSIGNED NOT NULL)';
const slotMs = 1000 / loadPlan.perSecond;

/**
 * The last write that the former primary acknowledged, and the first one of its successor. Writes
 * are 50 ms apart anyway, and other sessions may still wait at the end: `lostSeconds` counts those.
 */
export interface Pause {
  readonly beganMs: number;
  readonly endedMs: number;
}

/**
 * An application that asks for a fixed rate of reads through all nodes, and writes after every
 * tenth. Each session has its slots in time, and leaves out those that pass while it waits.
 */
export class PacedLoad implements AsyncDisposable {
  readonly answersMs: number[] = [];
  /** One for each change of primary. */
  readonly pauses: Pause[] = [];
  firstError: string | null = null;
  readonly #cluster: BinraftCluster;
  readonly #table: HotTable;
  readonly #beganMs = performance.now();
  readonly #firstOrder = Date.now() * loadPlan.perSecond;
  readonly #open = new Set<Connection>();
  #lastWrite: { readonly server: number; readonly atMs: number } | null = null;
  #isStopped = false;

  constructor(cluster: BinraftCluster, table: HotTable) {
    this.#cluster = cluster;
    this.#table = table;
    for (let number = 0; number < loadPlan.sessions; number += 1) void this.#keepWorking(number);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    for (const session of this.#open) session.destroy();
    return Promise.resolve();
  }

  /** After an error, the session connects to the next node. */
  async #keepWorking(number: number): Promise<void> {
    const { nodes } = this.#cluster;
    for (let attempt = number; !this.#isStopped; attempt += 1) {
      try {
        const port = nodes[attempt % nodes.length]?.readWritePort ?? 0;
        await using session = await connectApp(this.#cluster, port);
        this.#open.add(session);
        while (!this.#isStopped) await this.#request(session, number);
      } catch (thrown) {
        this.firstError ??= messageOf(thrown);
        await delay(slotMs);
      }
    }
  }

  async #request(session: Connection, number: number): Promise<void> {
    const { sessions, requestsPerWrite } = loadPlan;
    // A timer may fire a little early, which must not give the same slot again.
    const passed = (performance.now() - this.#beganMs) / slotMs + 1;
    const slot = Math.ceil((passed - number) / sessions) * sessions + number;
    await delay(Math.max(0, this.#beganMs + slot * slotMs - performance.now()));
    await this.#table.read(session, number < sessions / 2 ? 'prepared' : 'text');
    if (slot % requestsPerWrite === 0) await this.#write(session, this.#firstOrder + slot);
    this.answersMs.push(performance.now());
  }

  /** The answer names the server, so no further statement has to ask who the primary is. */
  async #write(session: Connection, order: number): Promise<void> {
    const sql = `INSERT INTO shop.orders VALUES (${order}, LAST_INSERT_ID(@@server_id))`;
    const [{ insertId: server }] = await session.query<ResultSetHeader>(sql);
    const [last, atMs] = [this.#lastWrite, performance.now()];
    if (last !== null && last.server !== server)
      this.pauses.push({ beganMs: last.atMs, endedMs: atMs });
    this.#lastWrite = { server, atMs };
  }
}
