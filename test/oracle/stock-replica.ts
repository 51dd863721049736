import type { Connection, RowDataPacket } from 'mysql2/promise';
import { eventually } from '../support/eventually.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { type CaseRunner, crashVerdict, type Verdict } from './case-runner.ts';
import { type Contents, firstMismatch, readContents } from './contents.ts';
import { contentsFind, type Find, stopFind } from './finds.ts';
import type { Step } from './generator/choices.ts';
import { type Expectation, PlainSide, plainOptions } from './plain-side.ts';
import { reset } from './reset.ts';
import { createBuilder } from './sessions.ts';

/** One of MySQL's own ways to replicate, as server options and statements. */
export interface Topology {
  readonly sourceOptions: readonly string[];
  readonly replicaOptions: readonly string[];
  readonly prepareSource: readonly string[];
  readonly attach: (sourcePort: number) => readonly string[];
  readonly detach: readonly string[];
}

const asynchronousReplication: Topology = {
  sourceOptions: [],
  replicaOptions: [],
  prepareSource: [],
  attach: (port) => [
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port},
       SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1`,
    'START REPLICA',
  ],
  detach: ['STOP REPLICA'],
};

/** A case as the source has run it. */
interface StockRun extends Expectation {
  /** Null if the replica has followed, and holds the same. */
  readonly stockFind: Find | null;
}

interface Parts {
  readonly topology: Topology;
  readonly source: PlainSide;
  readonly replica: Connection;
  readonly servers: AsyncDisposableStack;
}

/**
 * A plain source with a plain replica, without binraft. It shows MySQL's own faults, and is ready
 * for the next case much sooner after one than a cluster is.
 */
export class StockReplica implements CaseRunner {
  readonly #parts: Parts;
  #isFollowing = true;

  private constructor(parts: Parts) {
    this.#parts = parts;
  }

  static async start(topology: Topology = asynchronousReplication): Promise<StockReplica> {
    const grants = ['GRANT ALL ON *.* TO administrator WITH GRANT OPTION'];
    await using stack = new AsyncDisposableStack();
    const source = stack.use(await PlainSide.start(grants, topology.sourceOptions));
    for (const sql of topology.prepareSource) await source.root.query(sql);
    const options = [...plainOptions, ...topology.replicaOptions];
    const replica = await stack.use(await StockMySql.start({ options })).connect();
    await replica.query('SET GLOBAL server_id = 2');
    for (const sql of ['CREATE USER administrator', ...grants, ...createBuilder])
      await replica.query(sql);
    const servers = new AsyncDisposableStack();
    const pair = new StockReplica({ topology, source, replica, servers });
    await pair.#attach();
    servers.use(stack.move());
    return pair;
  }

  async #run(steps: readonly Step[]): Promise<StockRun> {
    if (!this.#isFollowing) await this.#reattach();
    const expected = await this.#parts.source.run(steps);
    const { contents } = expected;
    const stockFind = contents && ((await this.#catchUp()) ?? (await this.#compare(contents)));
    this.#isFollowing = contents !== null && stockFind === null;
    return { ...expected, stockFind };
  }

  async check(steps: readonly Step[]): Promise<Verdict> {
    const { statements, answers, contents, stockFind } = await this.#run(steps);
    if (contents === null) return crashVerdict({ statements, answers });
    const finds = stockFind === null ? [] : [stockFind];
    return { statements, answers, isFullyCompared: true, finds, documented: [], refusals: [] };
  }

  checkOnce(steps: readonly Step[]): Promise<Verdict> {
    return this.check(steps);
  }

  async #reattach(): Promise<void> {
    const { topology, replica } = this.#parts;
    for (const sql of topology.detach) await replica.query(sql);
    await this.#attach();
  }

  /** Empties both servers, and lets the replica continue from the source's present position. */
  async #attach(): Promise<void> {
    const { topology, source, replica } = this.#parts;
    await reset(source.root);
    await reset(replica);
    await replica.query('RESET REPLICA');
    await replica.query('RESET BINARY LOGS AND GTIDS').catch(() => replica.query('RESET MASTER'));
    // A dump thread reads the newest binary log from its start.
    await source.root.query('FLUSH BINARY LOGS');
    await replica.query('SET GLOBAL gtid_purged = ?', [await this.#executed()]);
    for (const sql of topology.attach(source.port)) await replica.query(sql);
    await eventually(async () => {
      const [joining] = await replica.query<RowDataPacket[]>(
        "SELECT 1 FROM performance_schema.replication_group_members WHERE member_state <> 'ONLINE'",
      );
      return joining.length === 0 || null;
    }, 'the replica has joined its group, if it has one');
  }

  async #executed(): Promise<string> {
    const [[row]] = await this.#parts.source.root.query<RowDataPacket[]>(
      'SELECT @@GLOBAL.gtid_executed AS gtids',
    );
    return row?.['gtids'];
  }

  /** Waits until the replica has applied everything, or returns why it has stopped. */
  async #catchUp(): Promise<Find | null> {
    const executed = await this.#executed();
    const { number, message } = await eventually(async () => {
      const [[row]] = await this.#parts.replica.query<RowDataPacket[]>(
        `SELECT last_error_number AS number, last_error_message AS message,
           GTID_SUBSET(?, @@GLOBAL.gtid_executed) AS isDone
         FROM performance_schema.replication_applier_status_by_worker
         HAVING isDone OR number > 0 ORDER BY number = 0, last_error_timestamp`,
        [executed],
      );
      return row ?? null;
    }, 'the replica catches up or stops');
    return number === 0 ? null : stopFind(number, message);
  }

  async #compare(source: Contents): Promise<Find | null> {
    const mismatch = firstMismatch(source, await readContents(this.#parts.replica));
    return mismatch && contentsFind('the nodes differ', ['the source', 'the replica'], mismatch);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#parts.replica.destroy();
    await this.#parts.servers.disposeAsync();
  }
}
