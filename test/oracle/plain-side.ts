import type { Connection } from 'mysql2/promise';
import { StockMySql } from '../support/stock-mysql.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import { type Contents, readContents } from './contents.ts';
import {
  asTheProxySends,
  endangersIndex,
  globalSettings,
  hidesFailedCascade,
  needsRollback,
  withoutHostNames,
} from './documented.ts';
import type { Step } from './generator/choices.ts';
import { sortBeforeNumbering } from './plain-sort.ts';
import { reset } from './reset.ts';
import { type Answer, type Login, Sessions } from './sessions.ts';
import type { Statement } from './statement.ts';

/** A case as the plain server has run it. */
export interface Expectation {
  readonly statements: readonly Statement[];
  readonly answers: readonly Answer[];
  /** Null if the server crashed. The case then ends with the step that crashed it. */
  readonly contents: Contents | null;
}

const account = { user: 'administrator', password: 'plain' };

export const plainOptions: readonly string[] = [
  ...globalSettings,
  // No case needs these servers to wait for the disk.
  '--sync-binlog=0',
  '--innodb-flush-log-at-trx-commit=2',
];

/** The oracle: a MySQL server with default settings. */
export class PlainSide implements AsyncDisposable {
  readonly #server: StockMySql;
  root: Connection;
  readonly #login: Login;

  private constructor(server: StockMySql, root: Connection) {
    this.#server = server;
    this.root = root;
    this.#login = { port: server.port, ...account };
  }

  /** Its administrator gets the global privileges that the cluster's administrator has. */
  static async start(
    grants: readonly string[],
    options: readonly string[] = [],
  ): Promise<PlainSide> {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await StockMySql.start({ options: [...plainOptions, ...options] }));
    const root = await server.connect();
    await root.query(`CREATE USER ${account.user} IDENTIFIED BY '${account.password}'`);
    for (const grant of grants) await root.query(grant);
    stack.move();
    return new PlainSide(server, root);
  }

  get port(): number {
    return this.#server.port;
  }

  /**
   * Turns steps into statements one at a time, each for the tables that exist by then. The server
   * opens its tables again before the steps that `reopensAt` chooses by their position.
   */
  async run(steps: readonly Step[], reopensAt?: (at: number) => boolean): Promise<Expectation> {
    await reset(this.root);
    const statements: Statement[] = [];
    const answers: Answer[] = [];
    let catalog: Catalog = [];
    await using sessions = new Sessions(this.#login);
    const send = async (statement: Statement): Promise<Answer> => {
      await sortBeforeNumbering(statement, catalog, sessions);
      const answer = withoutHostNames(await sessions.send(asTheProxySends(statement)));
      statements.push(statement);
      answers.push(answer);
      return answer;
    };
    for (const [at, step] of steps.entries()) {
      // Between steps no session holds LOCK TABLES, for which this would wait.
      if (reopensAt?.(at)) await this.root.query('FLUSH LOCAL TABLES');
      const written = step(catalog);
      if (
        written.some(
          (statement) =>
            endangersIndex(statement, catalog) || hidesFailedCascade(statement, catalog),
        )
      )
        continue;
      for (const statement of written) {
        const answer = await send(statement);
        if (needsRollback(statements, answer))
          await send({ sql: 'ROLLBACK', session: statement.session ?? 0 });
      }
      if (answers.at(-1)?.outcome !== 'OK' && (await this.#restartIfCrashed()))
        return { statements, answers, contents: null };
      catalog = await this.#catalogAfter(written, catalog);
    }
    return { statements, answers, contents: await readContents(this.root) };
  }

  async #catalogAfter(written: readonly Statement[], before: Catalog): Promise<Catalog> {
    const mayDiffer = written.some(({ sql }) => /\b(?:TABLE|INDEX)\b/.test(sql));
    return mayDiffer ? await readCatalog(this.root) : before;
  }

  async #restartIfCrashed(): Promise<boolean> {
    try {
      await this.root.ping();
      return false;
    } catch {
      await this.#server.restart();
      this.root = await this.#server.connect();
      return true;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.root.destroy();
    await this.#server[Symbol.asyncDispose]();
  }
}
