import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { latin1 } from '../../base/bytes.ts';
import { SystemClock } from '../../base/clock.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { StatementBatch } from '../../mysql-bridge/formats/sql/committed-statement.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { statementFeed } from '../../node/wiring/audit-wiring.ts';
import type { ProxyAudit, ProxyOptions } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { command } from '../proxy/core/wire.ts';
import { type AuditLine, parseAuditLines } from '../support/audit-lines.ts';
import { until } from '../support/eventually.ts';
import { rawDialogue, startProxy, type TestProxy } from './proxy-support.ts';
import { RealBridge } from './real-bridge.ts';

export type AuditedNode = 'n1' | 'n2';
export const bothWays: readonly (readonly [string, AuditedNode])[] = [
  ['at the leader', 'n1'],
  ['through a follower', 'n2'],
];

const lastTable = 'last_statement';

/**
 * A real primary with its log, and two proxies that keep audit logs: its own, and a follower's.
 * All statements of the account `watched` are recorded.
 */
export class AuditedServer implements AsyncDisposable {
  /** The lines of both audit logs, and those of the statements that are running. */
  text = '';
  running = '';
  /** The GTIDs of the statements in the Raft log. */
  loggedGtids: string[] = [];
  readonly root: Connection;
  readonly #node: RealBridge;
  readonly #proxies = new Map<AuditedNode, TestProxy>();
  readonly #stack = new AsyncDisposableStack();

  private constructor(node: RealBridge, root: Connection) {
    this.#node = this.#stack.use(node);
    this.root = root;
  }

  static async start(): Promise<AuditedServer> {
    const node = await RealBridge.primary();
    const server = new AuditedServer(node, await node.mysql.connect());
    await server.#open();
    return server;
  }

  connect(node: AuditedNode, options: Partial<ConnectionOptions> = {}): Promise<Connection> {
    return this.#proxyOf(node).connect({ database: 'app', ...options });
  }

  /** Ends the follower's proxy, as a stop of its node does. */
  async stopFollower(): Promise<void> {
    await this.#proxyOf('n2').proxy.close();
    this.#proxies.delete('n2');
  }

  connectDirectly(): Promise<Connection> {
    return this.#node.mysql.connect();
  }

  /** Empties the schema `app` and the audit logs. */
  async reset(): Promise<void> {
    await this.root.query(`SET GLOBAL sql_mode = DEFAULT; DROP DATABASE app; CREATE DATABASE app; USE app;
      DROP USER IF EXISTS bob, eve; CREATE TABLE app.t (id INT PRIMARY KEY, v TEXT);
      CREATE TABLE app.Orders (id INT PRIMARY KEY)`);
    await this.recorded();
    this.text = '';
    this.loggedGtids = [];
  }

  /** The records of all work so far, once both nodes have read the log. */
  async recorded(): Promise<readonly AuditLine[]> {
    const count = (): number => this.text.split(lastTable).length;
    const before = count();
    await this.root.query(`DROP TABLE IF EXISTS app.${lastTable}`);
    await until(() => count() > before, 'the last record is there');
    this.loggedGtids.pop();
    for (const { proxy } of this.#proxies.values()) await proxy.awaitWorkers();
    return parseAuditLines(this.text).filter(({ statement }) => !statement?.includes(lastTable));
  }

  /** Sends the commands as `raw`, or as `watched_raw`, whose statements are all recorded. */
  async sendBytes(
    node: AuditedNode,
    commands: readonly Uint8Array[],
    options: { readonly deprecatesEof?: boolean; readonly user?: string } = {},
  ): Promise<void> {
    const all = [command(CommandCode.initDb, 'app'), ...commands];
    const port = this.#proxyOf(node).proxy.ports.readWrite;
    await rawDialogue(port, all, { deprecatesEof: true, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }

  #proxyOf(node: AuditedNode): TestProxy {
    return this.#proxies.get(node) as TestProxy;
  }

  async #open(): Promise<void> {
    const { intake, mysql, raft } = this.#node;
    const clock = new SystemClock();
    const commit = (): void => {
      if (raft.status.commitIndex === raft.status.lastIndex) return;
      this.#proxies.get('n1')?.proxy.followCommits(raft.status.lastIndex);
      raft.commit();
    };
    this.#stack.defer(clock.every(1, commit));
    const use = async (node: AuditedNode, options = {}): Promise<TestProxy['proxy']> => {
      const nodeCredentials = await makeNodeCredentials({
        secret: 's',
        clusterId: '12345678',
        node,
      });
      const audit = this.#auditOf(node);
      const started = await startProxy({ ...options, workers: 1, nodeCredentials, audit });
      this.#proxies.set(node, this.#stack.use(started));
      return started.proxy;
    };
    const isOrdered: ProxyOptions['isOrdered'] = (question) =>
      intake.review?.isOrdered(question) === true;
    const [leader, follower] = [await use('n1', { ...mysql.logins, isOrdered }), await use('n2')];
    leader.setView({ readWrite: { kind: 'local', port: mysql.server.port }, readOnly: null });
    leader.openGate(raft.status.term);
    const port = leader.ports.forwardReadWrite;
    const target = { kind: 'remote', nodeId: nodeId('n1'), host: '127.0.0.1', port } as const;
    follower.setView({ readWrite: target, readOnly: null });
    const followStatements = (batch: StatementBatch): void => {
      this.loggedGtids.push(...batch.statements.map(({ gtid }) => gtid));
      leader.followStatements(batch);
      const statements = batch.statements.map((one) => ({ ...one, isOwnTerm: false }));
      follower.followStatements({ ...batch, statements });
    };
    const feed = statementFeed({ followStatements }, { raft, clock });
    this.#stack.defer(() => feed.close());
    await this.root.query(`CREATE DATABASE app;
      CREATE USER app IDENTIFIED BY 'secret', watched IDENTIFIED BY 'secret', raw, watched_raw;
      GRANT ALL ON *.* TO app, watched, raw, watched_raw WITH GRANT OPTION;
      CREATE USER reader@'127.0.0.%' IDENTIFIED BY 'secret'; GRANT SELECT ON app.* TO reader@'127.0.0.%'`);
  }

  #auditOf(node: AuditedNode): ProxyAudit {
    return {
      settings: { node, everyStatementOf: ['watched', 'watched_raw'] },
      write: (_, batch) => {
        this.text += batch.lines;
        this.running = batch.running ?? this.running;
      },
    };
  }
}

/** `sql` has one character for each byte. */
export function sqlCommand(sql: string): Uint8Array {
  return command(CommandCode.query, latin1(sql));
}
