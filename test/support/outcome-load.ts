import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { eventually } from './eventually.ts';

// Sessions that record the reported outcome of each command, which is later checked against the
// table.

const commandKinds = ['COMMIT', 'write', 'prepared write', 'read', 'CALL'] as const;
export type CommandKind = (typeof commandKinds)[number];

/** `lost` means that the connection closed without a response, because the client's node died. */
export type ClientOutcome = 'OK' | 'committed' | 'not kept' | 'unknown' | 'lost';

/** The nodes that the sessions connect to. */
export interface OutcomeCluster {
  readonly nodes: readonly { readonly readWritePort: number }[];
  readonly appPassword: string;
}

interface Operation {
  readonly id: number;
  readonly kind: CommandKind;
  readonly outcome: ClientOutcome;
}

export interface OutcomeReport {
  /** Operations whose client was told something that the table contradicts. */
  readonly wrong: readonly string[];
  count(outcome: ClientOutcome, kind?: CommandKind): number;
}

const outcomeByCode: Readonly<Record<string, ClientOutcome>> = {
  PROXY_COMMITTED: 'committed',
  PROXY_NOT_EXECUTED: 'not kept',
  PROXY_TRANSACTION_ROLLED_BACK: 'not kept',
  PROXY_SESSION_MOVED: 'not kept',
  PROXY_SESSION_LOST: 'not kept',
  PROXY_OUTCOME_UNKNOWN: 'unknown',
};
/** How long the sessions run at full speed after a call of `progress`. */
const fullSpeedMs = 1000;

export class OutcomeLoad implements AsyncDisposable {
  static readonly kinds: readonly CommandKind[] = commandKinds;
  readonly #cluster: OutcomeCluster;
  readonly #schema: string;
  readonly #operations: Operation[] = [];
  readonly #sessions: Promise<void>[];
  readonly #restMs: number;
  #lastId = 0;
  #hastyUntilMs = 0;
  #isStopped = false;

  /** Outside of `progress`, each session pauses for `restMs` between two operations. */
  static async start(
    cluster: OutcomeCluster,
    schema: string,
    { restMs } = { restMs: 100 },
  ): Promise<OutcomeLoad> {
    await runOnPrimary(cluster, [
      `CREATE DATABASE IF NOT EXISTS ${schema}`,
      `CREATE TABLE IF NOT EXISTS ${schema}.t (id INT PRIMARY KEY)`,
      `CREATE PROCEDURE IF NOT EXISTS ${schema}.p (n INT) BEGIN INSERT INTO t VALUES (n); INSERT INTO t VALUES (-n); END`,
    ]);
    return new OutcomeLoad(cluster, schema, restMs);
  }

  private constructor(cluster: OutcomeCluster, schema: string, restMs: number) {
    this.#restMs = restMs;
    this.#cluster = cluster;
    this.#schema = schema;
    this.#sessions = cluster.nodes.flatMap(({ readWritePort }) =>
      commandKinds.map((kind) => this.#run(readWritePort, kind)),
    );
  }

  /** Waits for this many more successful operations. */
  async progress(count: number): Promise<void> {
    const from = this.#operations.length;
    await eventually(() => {
      this.#hastyUntilMs = performance.now() + fullSpeedMs;
      const done = this.#operations.slice(from).filter(({ outcome }) => outcome === 'OK');
      return Promise.resolve(done.length >= count ? true : null);
    }, `${count} more operations succeed`);
  }

  async finish(): Promise<OutcomeReport> {
    await this[Symbol.asyncDispose]();
    const rows = await runOnPrimary(this.#cluster, [`SELECT id FROM ${this.#schema}.t`]);
    const kept = new Set(rows.map((row) => Number(row['id'])));
    const operations = this.#operations;
    return {
      wrong: operations.filter((each) => isWrong(each, kept)).map((each) => JSON.stringify(each)),
      count: (outcome, kind) =>
        operations.filter((each) => each.outcome === outcome && each.kind === (kind ?? each.kind))
          .length,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#sessions);
  }

  async #run(port: number, kind: CommandKind): Promise<void> {
    let connection: Connection | null = null;
    while (!this.#isStopped) {
      if (connection === null || performance.now() > this.#hastyUntilMs) await delay(this.#restMs);
      connection ??= await this.#connect(port);
      if (connection === null) continue;
      this.#lastId += 1;
      const id = this.#lastId;
      const outcome = await attempt(connection, kind, id).then(
        (): ClientOutcome => 'OK',
        outcomeOf,
      );
      this.#operations.push({ id, kind, outcome });
      if (outcome === 'OK') continue;
      connection.destroy();
      connection = null;
    }
    connection?.destroy();
  }

  async #connect(port: number): Promise<Connection | null> {
    const account = { user: 'app', password: this.#cluster.appPassword, database: this.#schema };
    const options = { ...account, host: '127.0.0.1', port, connectTimeout: 2000 };
    const connection = await createConnection(options).catch(() => null);
    connection?.on('error', () => undefined);
    return connection;
  }
}

/** Returns the rows of the last statement. The statements are repeated after an error. */
function runOnPrimary(
  { nodes, appPassword }: OutcomeCluster,
  statements: readonly string[],
): Promise<RowDataPacket[]> {
  const port = nodes[0]?.readWritePort ?? 0;
  return eventually(async () => {
    const connection = await createConnection({
      host: '127.0.0.1',
      port,
      user: 'app',
      password: appPassword,
    });
    connection.on('error', () => undefined);
    using _ = { [Symbol.dispose]: () => connection.destroy() };
    let rows: RowDataPacket[] = [];
    for (const sql of statements) [rows] = await connection.query<RowDataPacket[]>(sql);
    return rows;
  }, `a primary ran ${statements[0]}`);
}

async function attempt(connection: Connection, kind: CommandKind, id: number): Promise<void> {
  if (kind === 'COMMIT') await connection.query('BEGIN');
  if (kind === 'prepared write') await connection.execute('INSERT INTO t VALUES (?)', [id]);
  else if (kind === 'read') await connection.query('SELECT MAX(id) FROM t');
  else if (kind === 'CALL') await connection.query(`CALL p(${id})`);
  else await connection.query(`INSERT INTO t VALUES (${id})`);
  if (kind === 'COMMIT') await connection.query('COMMIT');
}

function outcomeOf(thrown: unknown): ClientOutcome {
  return outcomeByCode[/^PROXY_\w+/.exec(messageOf(thrown))?.[0] ?? ''] ?? 'lost';
}

function isWrong({ id, kind, outcome }: Operation, kept: ReadonlySet<number>): boolean {
  if (outcome === 'not kept') return kept.has(id);
  if (outcome === 'unknown' || outcome === 'lost') return false;
  if (kind === 'read') return outcome !== 'OK';
  return !kept.has(id) || (kind === 'CALL' && !kept.has(-id));
}
