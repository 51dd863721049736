import { onceObjects } from '../../cli/install-once/once-objects.ts';
import { ClientSession, type Login } from './session.ts';

/** The login of a tool that changes tables and reads the binlog. */
export interface ToolLogin {
  readonly user: string;
  readonly password: string;
  readonly port: number;
  readonly binlogPort: number;
}

/** The plain server or the cluster against which clients are tested. */
export interface Site {
  /** A plain server uses one port for all purposes. */
  readonly ports: () => Promise<{
    readonly leader: number;
    readonly follower: number;
    readonly readOnly: number;
  }>;
  toolLogin(): Promise<ToolLogin>;
  /** Resolves when every node has applied the statements. */
  administer(statements: readonly string[]): Promise<void>;
  /** Ends or moves all sessions, as in maintenance. */
  interrupt(): Promise<void>;
  /** Kills the primary, but never the node with the port `spared`. */
  kill(spared: number): Promise<void>;
}

/** A client's actual and expected output. */
export interface Answer {
  readonly statement: string;
  readonly text: string;
  readonly isRight: boolean;
}

export const checkNames = [
  'log-in',
  'passwords',
  'types',
  'transaction',
  'once',
  'errors',
  'rows',
  'read-only',
  'follower',
  'transfer',
] as const;

export type CheckName = (typeof checkNames)[number];

const user = 'client';
/** Command-line clients accept packets of up to 16 MiB by default. */
const largeRowLength = 10_000_000;

/** One client on one site. */
export class Trial {
  readonly #command: readonly string[];
  readonly #site: Site;

  constructor(command: readonly string[], site: Site) {
    this.#command = command;
    this.#site = site;
  }

  /** Creates the tables, and an account that has never logged in. */
  async prepare(): Promise<void> {
    await this.#site.administer([
      `DROP USER IF EXISTS ${user}`,
      `CREATE USER ${user} IDENTIFIED BY 'first'`,
      'DROP DATABASE IF EXISTS clients',
      'CREATE DATABASE clients',
      `GRANT ALL ON clients.* TO ${user}`,
      `CREATE TABLE clients.kinds (nothing INT, price DECIMAL(20, 4) NOT NULL PRIMARY KEY,
        moment DATETIME NOT NULL, words VARCHAR(20) CHARACTER SET utf8mb4, bytes BLOB)`,
      'CREATE TABLE clients.numbers (number INT NOT NULL PRIMARY KEY)',
      'INSERT INTO clients.numbers VALUES (1)',
      'USE clients',
      ...onceObjects().map(({ sql }) => sql),
    ]);
  }

  run(name: CheckName): Promise<readonly Answer[]> {
    return this.#checks[name]();
  }

  readonly #checks: Readonly<Record<CheckName, () => Promise<readonly Answer[]>>> = {
    'log-in': () => this.#ask({}, [['SELECT CURRENT_USER(), DATABASE()', /client@%\tclients/]]),
    passwords: async () => {
      const refused = [['SELECT 1', /1045|pool failed to retrieve/]] as const;
      const taken = [['SELECT 1', /^1$/]] as const;
      const answers = [...(await this.#ask({ password: 'wrong' }, refused))];
      await this.#site.administer([`ALTER USER ${user} IDENTIFIED BY 'second'`]);
      answers.push(...(await this.#ask({ password: 'second' }, taken)));
      answers.push(...(await this.#ask({ password: 'first' }, refused)));
      await this.#site.administer([`ALTER USER ${user} IDENTIFIED BY ''`]);
      answers.push(...(await this.#ask({ password: '' }, taken)));
      await this.#site.administer([`ALTER USER ${user} IDENTIFIED BY 'first'`]);
      return answers;
    },
    types: () =>
      this.#ask({}, [
        ['INSERT INTO kinds VALUES (?, ?, ?, ?, ?)', /^$/],
        [
          'SELECT * FROM kinds WHERE ? IS NULL AND price = ? AND moment = ? AND words = ? AND bytes = ?',
          /12345678901234\.5678.*2028.*🐬/,
        ],
      ]),
    transaction: () =>
      this.#ask({}, [
        ['START TRANSACTION', /^$/],
        ['INSERT INTO numbers VALUES (2)', /^$/],
        ['ROLLBACK', /^$/],
        ['START TRANSACTION', /^$/],
        ['INSERT INTO numbers VALUES (3)', /^$/],
        ['COMMIT', /^$/],
        ['SELECT number FROM numbers WHERE number IN (2, 3)', /^3$/],
      ]),
    once: () =>
      this.#ask({}, [
        ['START TRANSACTION', /^$/],
        ["CALL once('order 1')", /^$/],
        ['INSERT INTO numbers VALUES (6)', /^$/],
        ['COMMIT', /^$/],
        ['START TRANSACTION', /^$/],
        ["CALL once('order 1')", /31001|ONCE_DONE/],
        ['INSERT INTO numbers VALUES (7)', /1792|READ ONLY/],
        ['ROLLBACK', /^$/],
        ['SELECT number FROM numbers WHERE number IN (6, 7)', /^6$/],
      ]),
    errors: async () => [
      ...(await this.#ask({}, [
        ['INSERT INTO numbers VALUES (1)', /1062|Duplicate entry/],
        ['SELECT no_column FROM numbers', /1054|Unknown column/],
        ['SELECT number FROM numbers WHERE number = 1', /^1$/],
      ])),
      ...(await this.#ask({ database: 'nowhere' }, [
        ['SELECT 1', /1044|1049|pool failed to retrieve/],
      ])),
    ],
    rows: () =>
      this.#ask({}, [
        [
          'WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT * FROM n',
          /^1\n2\n[\s\S]*\n1000$/,
        ],
        [`SELECT LENGTH('${'x'.repeat(largeRowLength)}')`, /^10000000$/],
        [`SELECT REPEAT('x', ${largeRowLength})`, /10000000 characters/],
      ]),
    'read-only': async () =>
      this.#ask({ port: (await this.#site.ports()).readOnly }, [
        ['SELECT number FROM numbers WHERE number = 1', /^1$/],
      ]),
    follower: async () =>
      this.#ask({ port: (await this.#site.ports()).follower }, [
        ['INSERT INTO numbers VALUES (4)', /^$/],
        ['COMMIT', /^$/],
        ['SELECT number FROM numbers WHERE number = 4', /^4$/],
      ]),
    transfer: async () =>
      this.#ask(
        {},
        [
          ['INSERT INTO numbers VALUES (5)', /^$/],
          ['COMMIT', /^$/],
          ['', /^$/],
          ['SELECT number FROM numbers WHERE number = 5', /^5$/],
        ],
        { isInterruptedWhenIdle: true },
      ),
  };

  async #ask(
    login: Partial<Login>,
    statements: readonly (readonly [string, RegExp])[],
    options: { readonly isInterruptedWhenIdle?: boolean } = {},
  ): Promise<readonly Answer[]> {
    const { leader } = await this.#site.ports();
    const standard: Login = { port: leader, user, password: 'first', database: 'clients' };
    await using session = new ClientSession(this.#command, { ...standard, ...login });
    const answers: Answer[] = [];
    for (const [statement, right] of statements) {
      const text = await session.ask(statement);
      if (statement === '' && options.isInterruptedWhenIdle === true) await this.#site.interrupt();
      answers.push({ statement: statement.slice(0, 100), text, isRight: right.test(text) });
    }
    const complaints = await session.finish();
    if (complaints !== '')
      answers.push({ statement: '(standard error)', text: complaints, isRight: true });
    return answers;
  }
}
