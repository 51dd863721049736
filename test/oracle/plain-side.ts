import type { Connection } from 'mysql2/promise';
import { StockMySql } from '../support/stock-mysql.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import { type Contents, readContents } from './contents.ts';
import { globalSettings, withInnoDb, withLiteralName, withoutHostNames } from './documented.ts';
import type { Step } from './generator/choices.ts';
import { hasDamagedIndex } from './index-lookups.ts';
import { type NumberedRows, readNumberedRows } from './numbered-rows.ts';
import { sortBeforeNumbering } from './plain-sort.ts';
import { reset } from './reset.ts';
import { type Answer, createBuilder, type Login, Sessions } from './sessions.ts';
import { quoteName, type Statement } from './statement.ts';

/** A case as the plain server has run it. */
export interface Expectation {
  readonly statements: readonly Statement[];
  readonly answers: readonly Answer[];
  /** The number of statements in each step. */
  readonly stepLengths: readonly number[];
  /** The tables without a key whose rows were numbered, by the position of the statement. */
  readonly numbered: ReadonlyMap<number, NumberedRows | null>;
  /** Null if the server crashed. The case then ends with the step that crashed it. */
  readonly contents: Contents | null;
  /** The case has ended early, because its last step has damaged an index. */
  readonly hasDamage?: boolean;
}

/** Other ways to run the same case. None of them changes what a client may expect. */
export interface Variation {
  /** The server opens its tables again before the steps at the positions that this chooses. */
  readonly reopensAt?: (at: number) => boolean;
  /** Before each step, its sessions open all tables under this locale. */
  readonly opensIn?: string;
  /** Whether tables are sorted before they are numbered. Default: unless by CALL or EXECUTE. */
  readonly sorts?: 'all' | 'none';
  /** Looks for a damaged index after each step. */
  readonly checksIndexes?: boolean;
}

interface Transcript {
  readonly statements: Statement[];
  readonly answers: Answer[];
  readonly stepLengths: number[];
  readonly numbered: Map<number, NumberedRows | null>;
}

interface StepContext {
  readonly catalog: Catalog;
  readonly sessions: Sessions;
  readonly variation: Variation;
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
    for (const grant of [...grants, ...createBuilder]) await root.query(grant);
    stack.move();
    return new PlainSide(server, root);
  }

  get port(): number {
    return this.#server.port;
  }

  /** Turns steps into statements one at a time, each for the tables that exist by then. */
  async run(steps: readonly Step[], variation: Variation = {}): Promise<Expectation> {
    await reset(this.root);
    const transcript: Transcript = {
      statements: [],
      answers: [],
      stepLengths: [],
      numbered: new Map(),
    };
    await using sessions = new Sessions(this.#login);
    let catalog: Catalog = [];
    try {
      for (const [at, step] of steps.entries()) {
        // Between steps no session holds LOCK TABLES, for which this would wait.
        if (variation.reopensAt?.(at)) await this.root.query('FLUSH LOCAL TABLES');
        const written = step(catalog);
        await this.#runStep(written, { catalog, sessions, variation }, transcript);
        catalog = await this.#catalogAfter(written, catalog);
        if (variation.checksIndexes && (await this.#hasDamage(catalog)))
          return { ...transcript, contents: [], hasDamage: true };
      }
      return { ...transcript, contents: await readContents(this.root) };
    } catch (thrown) {
      if (await this.#restartIfCrashed()) return { ...transcript, contents: null };
      throw thrown;
    }
  }

  /** Rejects if the server has crashed. */
  async #runStep(
    written: readonly Statement[],
    context: StepContext,
    { statements, answers, stepLengths, numbered }: Transcript,
  ): Promise<void> {
    const { catalog, sessions, variation } = context;
    if (variation.opensIn !== undefined) await this.#reopen(written, context, variation.opensIn);
    stepLengths.push(written.length);
    for (const statement of written) {
      const keyless = catalog.find(
        ({ name, columns }) =>
          quoteName(name) === statement.numbers && !columns.some(({ isKey }) => isKey),
      );
      const sorts = variation.sorts ?? (statement.runs === undefined ? 'all' : 'none');
      if (keyless && sorts === 'all') await sortBeforeNumbering(statement, keyless, sessions);
      const answer = await send(statement, sessions);
      if (keyless && answer.outcome === 'OK')
        numbered.set(answers.length, await readNumberedRows(this.root, quoteName(keyless.name)));
      statements.push(statement);
      answers.push(answer);
    }
    if (answers.at(-1)?.outcome !== 'OK') await this.root.ping();
  }

  /** MySQL keeps an opened table for the sessions whose ids are equal modulo 16. */
  async #reopen(
    written: readonly Statement[],
    { catalog, sessions }: StepContext,
    locale: string,
  ): Promise<void> {
    await this.root.query('FLUSH LOCAL TABLES');
    const sql = [
      `SET @locale = @@lc_time_names, lc_time_names = '${locale}'`,
      ...catalog.map(({ name }) => `SELECT 1 FROM ${quoteName(name)} LIMIT 0`),
      'SET lc_time_names = @locale',
    ].join('; ');
    for (const session of new Set(written.map((statement) => statement.session ?? 0)))
      await sessions.send({ sql, session });
  }

  async #hasDamage(catalog: Catalog): Promise<boolean> {
    for (const table of catalog) if (await hasDamagedIndex(this.root, table)) return true;
    return false;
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

async function send(statement: Statement, sessions: Sessions): Promise<Answer> {
  const answer = await sessions.send(withLiteralName(statement));
  const other = withInnoDb(statement, answer);
  return withoutHostNames(other === null ? answer : await sessions.send(other));
}
