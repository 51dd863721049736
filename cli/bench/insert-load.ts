import { randomBytes, randomInt } from 'node:crypto';
import type { Connection } from 'mysql2/promise';
import { assert } from '../../base/assert.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { sessionsText } from '../../base/latency-text.ts';
import { connectTo, type SqlTarget } from '../scratch/sql-target.ts';
import { type LoopOptions, type LoopResult, runClosedLoop } from './closed-loop.ts';

// Single-row inserts in autocommit mode. The rows have the size and the indexes of those in
// sysbench's `oltp_insert`, which the manual's figures come from.

export const createInsertTable: string = `CREATE TABLE inserts (
  id BIGINT AUTO_INCREMENT PRIMARY KEY, k INT NOT NULL, payload CHAR(180) NOT NULL, KEY (k))`;

const indexedValues = 10_000;
const statementTimeoutMs = scaledDeadline(30_000);

export interface InsertLoad extends LoopOptions {
  readonly target: SqlTarget;
  readonly schema: string;
  readonly sessions: number;
}

/** Rejects with BENCH_LOAD_FAILED at the first error: figures that omit failures would mislead. */
export async function runInserts(load: InsertLoad): Promise<LoopResult> {
  using opened = new DisposableStack();
  try {
    const clients: (() => Promise<unknown>)[] = [];
    for (let session = 0; session < load.sessions; session += 1) {
      load.signal.throwIfAborted();
      const connection = opened.adopt(await connect(load, session), (each) => each.destroy());
      const run = (sql: string): Promise<unknown> =>
        connection.query({ sql, timeout: statementTimeoutMs });
      // If the server's default were 0, nothing would commit.
      await run('SET autocommit = 1');
      const payload = randomBytes(90).toString('hex');
      clients.push(() =>
        run(`INSERT INTO inserts (k, payload) VALUES (${randomInt(indexedValues)}, '${payload}')`),
      );
    }
    return await runClosedLoop(clients, load);
  } catch (cause) {
    load.signal.throwIfAborted();
    const message = `the load with ${sessionsText(load.sessions)} failed: ${messageOf(cause) || codeOf(cause)}. Repeat it when the cluster is healthy, or with fewer --threads`;
    throw new OperationalError('BENCH_LOAD_FAILED', message, { cause });
  }
}

/** Sessions take the addresses in turn. */
function connect({ target, schema }: InsertLoad, session: number): Promise<Connection> {
  const address = target.addresses[session % target.addresses.length];
  assert(address !== undefined, 'a target has an address');
  // With `trace`, the driver would capture a stack for every statement.
  return connectTo(address, target, { database: schema, trace: false });
}
