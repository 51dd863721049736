import type { Connection, RowDataPacket } from 'mysql2/promise';
import { scaledDeadline } from '../../../base/deadline.ts';
import { connectTo } from '../../scratch/sql-target.ts';
import { loginTimeoutMs, runOnPrimary } from './clone.ts';
import type { OperatedSite } from './site.ts';

const sessionCount = 4;
const readTimeoutMs = scaledDeadline(120_000);

/**
 * Sessions that stay on one node, and read a row after it has changed. The load cannot do that: its
 * sessions on a paused node wait in statements that began before the change.
 */
export class MarkerReaders implements Disposable {
  readonly #site: OperatedSite;
  readonly #sessions: Connection[] = [];

  constructor(site: OperatedSite) {
    this.#site = site;
  }

  async open(id: string): Promise<void> {
    const site = this.#site;
    await runOnPrimary(site, [
      'CREATE DATABASE IF NOT EXISTS marker',
      'CREATE TABLE IF NOT EXISTS marker.state (id INT PRIMARY KEY, is_changed BOOL)',
      'REPLACE INTO marker.state VALUES (1, FALSE)',
    ]);
    const { host, readWritePort: port } = site.node(id);
    const options = { connectTimeout: loginTimeoutMs };
    while (this.#sessions.length < sessionCount)
      this.#sessions.push(await connectTo({ host, port }, site.target, options));
  }

  /** Changes the row on whichever node is the primary now. It is safe to repeat. */
  async change(): Promise<true> {
    await runOnPrimary(this.#site, ['UPDATE marker.state SET is_changed = TRUE']);
    return true;
  }

  /** Counts the sessions that see the row unchanged. An error is a correct answer. */
  async countStale(): Promise<number> {
    const sql = 'SELECT id FROM marker.state WHERE NOT is_changed';
    const reads = await Promise.allSettled(
      this.#sessions.map((session) =>
        session.query<RowDataPacket[]>({ sql, timeout: readTimeoutMs }),
      ),
    );
    return reads.filter((read) => read.status === 'fulfilled' && read.value[0].length > 0).length;
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.destroy();
  }
}
