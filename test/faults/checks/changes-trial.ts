import { type ChildProcess, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { appendFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../../base/errors.ts';
import { type Check, simpleCheck } from '../../../cli/fault-test/checks/check.ts';
import { servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { type EventRow, parseEvent } from '../../node/changes/change-event.ts';
import { rowText, TableReplica } from '../../node/changes/table-replica.ts';
import { eventually } from '../../support/eventually.ts';
import { faultsDatabase } from '../load/accounts.ts';
import { appSession } from '../nemesis/sql-faults.ts';
import type { RunningSite } from '../site/start-site.ts';

// One `binraft changes` copies the workloads' tables under load, and follows them through all
// faults. The tables that its events build must equal the cluster's. Every update and delete must
// also find its row, so an event that is lost or repeated shows even if the row changes again.

const main = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url));
/** The workload `ddl` alters one of the copied tables all the time. */
const copiesMax = 20;

/** Binary values are compared by their hash. */
interface ComparedColumn {
  readonly name: string;
  readonly isBinary: boolean;
}

/**
 * The compared columns of each `schema.table`. Columns that the load adds and drops change without
 * row events.
 */
type ComparedTables = ReadonlyMap<string, readonly ComparedColumn[]>;

export class ChangesTrial implements Disposable {
  readonly #site: RunningSite;
  readonly #tables: ComparedTables;
  readonly #replica = new TableReplica();
  readonly #consumer: ChildProcess;
  #events = 0;
  #turns = 0;
  #hasGivenWay = false;
  #hasClosed = false;

  private constructor(site: RunningSite, out: string, tables: ComparedTables) {
    this.#site = site;
    this.#tables = tables;
    // Nodes name each other by addresses that clients may not reach. The spare is listed too.
    const nodes = [...site.nodes, ...site.spares]
      .map(({ host, ports }) => `${host}:${ports.binlog}`)
      .join();
    const consumer = spawn(
      process.execPath,
      [
        ...[main, 'changes', ...tables.keys(), '--copy', '--name', 'faults', '--nodes', nodes],
        ...['--cursor-file', join(out, 'changes.cursor'), '--exec', 'cat'],
        ...site.asking(site.nodes[0]?.id ?? ''),
      ],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    createInterface(consumer.stdout).on('line', (line) => this.#take(line));
    createInterface(consumer.stderr).on('line', (line) => {
      if (line.endsWith('trying again')) this.#turns += 1;
      if (/CHANGES_COPY_FAILED.*gave way/.test(line)) this.#hasGivenWay = true;
      appendFileSync(join(out, 'changes.log'), `${new Date().toISOString()} ${line}\n`);
    });
    consumer.once('close', () => {
      this.#hasClosed = true;
    });
    this.#consumer = consumer;
  }

  /** Settles when the initial copy is complete. A copy that gave way to DDL is started again. */
  static async start(site: RunningSite, out: string): Promise<ChangesTrial> {
    const tables = await comparedTables(site);
    for (let attempt = 1; ; attempt += 1) {
      const trial = new ChangesTrial(site, out, tables);
      const isCopied = (): boolean => existsSync(join(out, 'changes.cursor'));
      const isOver = (): boolean => isCopied() || trial.#hasClosed;
      await eventually(() => Promise.resolve(isOver() || null), 'the initial copy is printed');
      if (isCopied() || !trial.#hasGivenWay || attempt === copiesMax) return trial;
    }
  }

  /** The cluster must be at rest. */
  async conclude(): Promise<Check> {
    const violations = await this.#catchUpAndCompare().catch((thrown) => [messageOf(thrown)]);
    return simpleCheck({
      group: 'convergence',
      name: 'changes',
      summary: `${this.#tables.size} tables from ${this.#events} events; ${this.#turns} failed connections`,
      violations: [...violations, ...this.#replica.faults.slice(0, 10)],
    });
  }

  [Symbol.dispose](): void {
    this.#consumer.kill('SIGKILL');
  }

  async #catchUpAndCompare(): Promise<readonly string[]> {
    const leader = await servingLeader(this.#site);
    const app = await appSession(this.#site, leader.id);
    try {
      // The consumer has everything when it has this last change.
      await app.query(`DELETE FROM ${faultsDatabase}.ready`);
      const hasEnded = (): boolean => this.#consumer.exitCode !== null;
      const hasAll = (): boolean => this.#replica.rowsOf(`${faultsDatabase}.ready`).length === 0;
      await eventually(() => Promise.resolve(hasEnded() || hasAll() || null), 'it has caught up');
      if (hasEnded()) return ['the consumer has ended: see changes.log'];
      const violations: string[] = [];
      for (const [table, columns] of this.#tables) {
        const list = columns.map(({ name, isBinary }) =>
          isBinary ? `SHA2(\`${name}\`, 256)` : `CAST(\`${name}\` AS CHAR) AS \`${name}\``,
        );
        const [rows] = await app.query<RowDataPacket[]>(`SELECT ${list} FROM ${table}`);
        const [wanted, built] = [rows.map(rowText).sort(), this.#replica.rowsOf(table)];
        if (wanted.join() !== built.join())
          violations.push(
            `${table} differs: it has ${wanted.length} rows, the stream ${built.length}`,
          );
      }
      return violations;
    } finally {
      app.destroy();
    }
  }

  #take(line: string): void {
    const event = parseEvent(line);
    const columns = this.#tables.get(`${event.source.db}.${event.source.table}`) ?? [];
    const compared = (row: EventRow | null = null): EventRow | null =>
      row && Object.fromEntries(columns.map((column) => [column.name, comparedValue(row, column)]));
    this.#replica.apply({ ...event, before: compared(event.before), after: compared(event.after) });
    this.#events += 1;
  }
}

function comparedValue(row: EventRow, { name, isBinary }: ComparedColumn): EventRow[string] {
  const value = row[name] ?? null;
  return isBinary && value !== null ? hash('sha256', Buffer.from(String(value), 'base64')) : value;
}

/** The workload `ddl` creates and drops tables named t_…, and columns named c_…. */
async function comparedTables(site: RunningSite): Promise<ComparedTables> {
  const app = await appSession(site, (await servingLeader(site)).id);
  try {
    const [rows] = await app.query<RowDataPacket[]>(
      `SELECT table_name AS owner, column_name AS name, data_type AS type
       FROM information_schema.columns WHERE table_schema = '${faultsDatabase}'
         AND table_name NOT LIKE 't\\\\_%' AND column_name NOT LIKE 'c\\\\_%'
       ORDER BY table_name, ordinal_position`,
    );
    const byTable = Map.groupBy(rows, ({ owner }) => `${faultsDatabase}.${owner}`);
    return new Map(
      [...byTable].map(([table, columns]) => [
        table,
        columns.map(({ name, type }) => ({
          name: String(name),
          isBinary: /blob|binary/.test(type),
        })),
      ]),
    );
  } finally {
    app.destroy();
  }
}
