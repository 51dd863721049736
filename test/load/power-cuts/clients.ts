import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import type { Random } from '../../../base/random.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import { until } from '../../support/eventually.ts';

const writers = 4;
const counters = 64;

export const schema: readonly string[] = [
  'CREATE DATABASE power',
  'CREATE TABLE power.writes (id INT PRIMARY KEY)',
  'CREATE TABLE power.counters (id INT PRIMARY KEY, n INT NOT NULL, filler BLOB NOT NULL)',
  `INSERT INTO power.counters VALUES ${Array.from({ length: counters }, (_, id) => `(${id}, 0, RANDOM_BYTES(500))`)}`,
];

export interface Login {
  readonly port: number;
  readonly password: string;
}

export async function connectAdministrator({ port, password }: Login): Promise<Connection> {
  const connection = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'administrator',
    password,
  });
  return connection.on('error', () => undefined);
}

/** One kind of object, and the statements of its life. */
interface Life {
  /** The first of them finds nothing to drop, and would drop the object if it ran again later. */
  readonly before: (name: string) => string;
  readonly create: (name: string) => string;
  readonly after: (name: string) => readonly string[];
}

const lives: Readonly<Record<string, Life>> = {
  table: {
    before: (name) => `DROP TABLE IF EXISTS power.${name}`,
    create: (name) => `CREATE TABLE power.${name} (id INT PRIMARY KEY)`,
    after: (name) => [
      `INSERT INTO power.${name} VALUES (1), (2)`,
      `ALTER TABLE power.${name} ADD v INT DEFAULT 7, ALGORITHM = COPY`,
      `ANALYZE TABLE power.${name}`,
    ],
  },
  account: {
    before: (name) => `DROP USER IF EXISTS ${name}`,
    create: (name) => `CREATE USER ${name} ACCOUNT LOCK`,
    // The second GRANT changes nothing, and would undo the REVOKE if it ran again later.
    after: (name) => [
      `GRANT SELECT, INSERT ON power.* TO ${name}`,
      `GRANT INSERT ON power.* TO ${name}`,
      `REVOKE INSERT ON power.* FROM ${name}`,
    ],
  },
  database: {
    before: (name) => `DROP DATABASE IF EXISTS ${name}`,
    create: (name) => `CREATE DATABASE ${name}`,
    after: (name) => [`CREATE TABLE ${name}.t (id INT PRIMARY KEY)`],
  },
};

const objectsKept = 3;

/** Sessions that write rows, run DDL and change accounts, and remember what was acknowledged. */
export class Clients {
  /** Ids in `power.writes`. */
  readonly rows: number[] = [];
  /** Whether each object must exist. An object whose last statement got no answer is left out. */
  readonly objects: Map<string, boolean> = new Map();
  /** DDL and account statements that were acknowledged, and those that wait for an answer. */
  statements = 0;
  statementsInFlight = 0;
  /** Transactions whose COMMIT got no OK, and which may be committed all the same. */
  unanswered = 0;
  readonly #random: Random;
  readonly #toDrop = new Map<string, string[]>();
  #next = 0;
  #held: Promise<void> = Promise.resolve();

  constructor(random: Random) {
    this.#random = random;
  }

  /** Each session works until its first error, or until the signal aborts. */
  async run(login: Login, signal: AbortSignal): Promise<void> {
    const jobs = [
      ...Array.from({ length: writers }, () => (on: Connection) => this.#write(on)),
      ...Object.entries(lives).map((life) => (on: Connection) => this.#live(on, ...life)),
    ];
    await Promise.allSettled(
      jobs.map(async (job) => {
        const connection = await connectAdministrator(login);
        try {
          while (!signal.aborted) await job(connection);
        } finally {
          connection.destroy();
        }
      }),
    );
  }

  /** Keeps the next DDL and account statements back until the returned function is called. */
  holdStatements(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#held = promise;
    return resolve;
  }

  /** Waits until this many more transactions are acknowledged. */
  async untilWritten(transactions: number): Promise<void> {
    const goal = this.rows.length + transactions;
    await until(() => this.rows.length >= goal, 'clients write');
  }

  async #write(connection: Connection): Promise<void> {
    // More transactions would prove no more, and the servers need the processor for their restarts.
    await delay(this.#random.below(0, 20));
    const id = this.#number();
    await connection.query('BEGIN');
    await connection.query('INSERT INTO power.writes VALUES (?)', [id]);
    await connection.query('UPDATE power.counters SET n = n + 1 WHERE id = ?', [id % counters]);
    this.unanswered += 1;
    await connection.query('COMMIT');
    this.unanswered -= 1;
    this.rows.push(id);
  }

  async #live(connection: Connection, kind: string, life: Life): Promise<void> {
    const run = async (sql: string): Promise<void> => {
      await this.#held;
      this.statementsInFlight += 1;
      try {
        await connection.query(sql);
        this.statements += 1;
      } finally {
        this.statementsInFlight -= 1;
      }
    };
    await delay(this.#random.below(0, 500));
    const name = `${kind}_${this.#number()}`;
    const toDrop = this.#toDrop.get(kind) ?? [];
    this.#toDrop.set(kind, [...toDrop.slice(-objectsKept), name]);
    for (const old of toDrop.slice(0, -objectsKept)) {
      this.objects.delete(old);
      await run(life.before(old));
      this.objects.set(old, false);
    }
    await run(life.before(name));
    await run(life.create(name));
    this.objects.set(name, true);
    for (const sql of life.after(name)) await run(sql);
  }

  #number(): number {
    this.#next += 1;
    return this.#next;
  }
}
