import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { BinraftCluster, type TestClusterOptions } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { killAndAwait } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { CaseBackup } from './case-backup.ts';
import type { Ending } from './case-runner.ts';
import { type Contents, firstMismatch, readContents } from './contents.ts';
import { isRejection, mayEndSession, refusalKind } from './documented.ts';
import { contentsFind, type Find, restoreFailure, stopFind } from './finds.ts';
import { Incidents, rejectionKind, retryKind } from './incidents.ts';
import { type NumberedRows, readNumberedRows } from './numbered-rows.ts';
import { loadProgram, type Program } from './program.ts';
import { reset } from './reset.ts';
import { RestoredCopy } from './restored-copy.ts';
import { type Answer, connect, createBuilder, type Login, Sessions } from './sessions.ts';
import type { Statement } from './statement.ts';
import { StreamConsumer } from './stream-consumer.ts';
import { selectTables } from './streamed-rows.ts';

/** The state of the nodes once nothing changes any more. */
interface Outcome {
  /** The primary's contents; null if they could not be read. */
  readonly contents: Contents | null;
  /** Null if all nodes hold the same, and have applied everything. */
  readonly find: Find | null;
}

interface Dialogue {
  /** They end early if the leader has rejected a statement. */
  readonly answers: readonly Answer[];
  /** The tables whose rows were numbered, by the position of the statement. */
  readonly numbered: ReadonlyMap<number, NumberedRows | null>;
}

/** A case as the cluster has run it. */
export interface ClusterRun extends Dialogue {
  /** The documented refusals, by the position of the statement. */
  readonly refusals: ReadonlyMap<number, Find>;
  readonly streamRefusals: readonly Find[];
  /** The primary's final contents; null if they could not be read. */
  readonly contents: Contents | null;
  /** What is wrong without a look at the plain server: in the nodes, a restore or the stream. */
  readonly finds: readonly Find[];
  /** A retry is only a delay, unless there is a find too. */
  readonly retries: readonly Find[];
}

/** One reading of all nodes. A find is not final while a replica is merely behind. */
interface Reading extends Outcome {
  readonly isFinal: boolean;
}

/** After these, a consumer takes a fresh copy. */
const changesTable = /\b(?:ALTER|RENAME) TABLE\b/;
const onlyDefines = /^(?:CREATE PROCEDURE|PREPARE|SET @)/;

const pollMs = 200;
/** A node polls for statements to verify five times a second. */
const logReadMs = 250;
/** Ample time for a node to read a new statement in its log, and to count it as unverified. */
const noticeMs = 3000;
/** How long all repairs after one case may take. */
const settleMsMax = 300_000;

/** One cluster, used for case after case. */
export class ClusterSide implements AsyncDisposable {
  readonly #cluster: BinraftCluster;
  readonly #roots = new Map<string, Connection>();
  readonly #incidents: Incidents;
  readonly #program: Program;
  /** Null until it is needed, and after it has missed a case. */
  #restored: RestoredCopy | null = null;
  #runCount = 0;

  private constructor(cluster: BinraftCluster, program: Program) {
    this.#cluster = cluster;
    this.#program = program;
    this.#incidents = new Incidents(cluster);
  }

  static async start(options: TestClusterOptions): Promise<ClusterSide> {
    const program = await loadProgram(options.main);
    await using stack = new AsyncDisposableStack();
    const cluster = await BinraftCluster.start({ ...options, isPatient: true });
    const side = stack.use(new ClusterSide(cluster, program));
    const root = await side.#root((await cluster.leader()).node);
    for (const sql of createBuilder) await root.query(sql);
    stack.move();
    return side;
  }

  /** The statements that give the administrator its global privileges. */
  async administratorGrants(): Promise<readonly string[]> {
    const [rows] = await this.#administer((one) => one.query<RowDataPacket[]>('SHOW GRANTS'));
    return rows.flatMap(Object.values).filter((grant) => /^GRANT .* ON \*\.\* /.test(grant));
  }

  reset(): Promise<void> {
    return this.#administer(reset);
  }

  /** Resets the cluster after a find. False if it is unfit for another case. */
  async recover(): Promise<boolean> {
    const statuses = await this.#statuses();
    if (statuses.some((one) => isBeingRepaired(one) || one.mysql.standstill !== null)) return false;
    await this.reset();
    const { find } = await this.#settle();
    this.#incidents.take();
    return find === null;
  }

  async run(statements: readonly Statement[], ending: Ending): Promise<ClusterRun> {
    using backup = ending === 'restore' ? new CaseBackup(this.#cluster) : null;
    await backup?.takeSnapshot();
    this.#restored ??= await RestoredCopy.start(this.#cluster, this.#program);
    this.#runCount += 1;
    const consumer = await this.#startConsumer();
    const dialogue = await this.#send(statements, consumer);
    const { answers } = dialogue;
    const isRejected = answers.some(isRejection);
    if (isRejected) await this.#allowAgain();
    const acknowledged = ending === 'kill' ? await this.#killPrimary() : null;
    const { contents, find } = await this.#settle();
    const finds = find === null ? [] : [find];
    const loss = acknowledged && contents && firstMismatch(acknowledged, contents);
    if (loss !== null)
      finds.push(contentsFind('a failover leaves a difference', ['before', 'after'], loss));
    const [restoreFinds] = await Promise.all([
      this.#checkRestore(contents),
      contents && this.#checkStream(consumer),
    ]);
    finds.push(...restoreFinds);
    if (backup !== null && contents !== null) finds.push(...(await backup.restore(contents)));
    const incidents = this.#incidents.take().map((one) => ({ ...one, isRepaired: find === null }));
    const isRetry = ({ kind }: Find): boolean => kind.startsWith(retryKind);
    if (isRejected && !incidents.some(({ kind }) => kind === rejectionKind))
      finds.push({ kind: 'no node has logged the rejection of a statement', details: [] });
    const isExpected = (one: Find): boolean =>
      isRetry(one) || (isRejected && one.kind === rejectionKind);
    return {
      ...dialogue,
      contents,
      refusals: refusalsOf(statements, answers),
      streamRefusals: consumer.refusals,
      finds: [...finds, ...incidents.filter((one) => !isExpected(one)), ...consumer.finds],
      retries: incidents.filter(isRetry),
    };
  }

  async #checkRestore(primary: Contents | null): Promise<readonly Find[]> {
    const find = (primary && (await this.#restored?.check(primary))) ?? null;
    if (primary === null || find?.kind === restoreFailure) {
      await this.#restored?.[Symbol.asyncDispose]();
      this.#restored = null;
    }
    return find === null ? [] : [find];
  }

  async #checkStream(consumer: StreamConsumer): Promise<void> {
    await consumer.check(await this.#administer(selectTables));
  }

  /** Cases take turns at the binlog ports too. */
  async #startConsumer(): Promise<StreamConsumer> {
    const ports = this.#cluster.nodes.map(({ binlogPort }) => binlogPort);
    const first = this.#runCount % ports.length;
    const [[row]] = await this.#administer((one) =>
      one.query<RowDataPacket[]>('SELECT @@GLOBAL.gtid_executed AS cursor_text'),
    );
    return new StreamConsumer({
      program: this.#program,
      login: this.#login(),
      binlogPorts: [...ports.slice(first), ...ports.slice(0, first)],
      cursor: row?.['cursor_text'],
    });
  }

  /**
   * Waits for the failover after a rejection. The command stays refused for a while, and later
   * cases send the same `CALL p()` with other statements in it.
   */
  async #allowAgain(): Promise<void> {
    await eventually(async () => {
      await this.#administer((one) => one.query('DO 0'));
      const refusing = (await this.#statuses()).filter((one) => one.refusedStatements?.length);
      for (const { node, refusedStatements = [] } of refusing) {
        for (const { digest } of refusedStatements)
          await fetch(`http://127.0.0.1:${this.#cluster.node(node).adminPort}/statements`, {
            method: 'POST',
            headers: {
              authorization: this.#cluster.administrator,
              'content-type': 'application/json',
            },
            body: JSON.stringify({ allow: digest }),
          });
      }
      return refusing.length === 0 || null;
    }, 'a primary serves, and refuses no command');
  }

  /** Returns what the primary held. `binraft up` starts its node again. */
  async #killPrimary(): Promise<Contents> {
    const { node, pid, mysql } = await this.#cluster.leader();
    const contents = await readContents(await this.#root(node));
    await Promise.all([pid, mysql.pid].map((one) => killAndAwait(one)));
    this.#closeRoots();
    return contents;
  }

  /** Runs take turns at the read-write ports of all nodes. */
  async #send(statements: readonly Statement[], consumer: StreamConsumer): Promise<Dialogue> {
    await using sessions = new Sessions(this.#login());
    const answers: Promise<Answer>[] = [];
    const numbered = new Map<number, NumberedRows | null>();
    for (const [position, statement] of statements.entries()) {
      const { sql, runs = sql, numbers, isRacing } = statement;
      answers.push(sessions.send(statement));
      if (isRacing === true) continue;
      const given = await Promise.all(answers);
      if (given.some(isRejection) || mayEndSession(statement, given[position])) break;
      // A pause after the last statement would give the nodes time before a kill.
      const isRunning = position < statements.length - 1 && given[position]?.outcome === 'OK';
      if (numbers !== undefined && given[position]?.outcome === 'OK')
        numbered.set(position, await this.#administer((one) => readNumberedRows(one, numbers)));
      if (isRunning && changesTable.test(runs) && !onlyDefines.test(runs))
        await this.#checkStream(consumer);
    }
    return { answers: await Promise.all(answers), numbered };
  }

  /** Waits until the nodes agree, or until `status` shows nothing that could make them agree. */
  async #settle(): Promise<Outcome> {
    const deadline = performance.now() + settleMsMax;
    await delay(logReadMs);
    for (;;) {
      const statuses = await this.#statuses();
      const isBusy = statuses.some(mayStillChange);
      const reading = isBusy ? unreadable(activityOf(statuses)) : await this.#read(statuses);
      if (reading.find === null || performance.now() > deadline) return reading;
      if (reading.isFinal && (await this.#staysAtRest(statuses))) return reading;
      await delay(pollMs);
    }
  }

  /** Whether no node has had anything to verify or to repair since these statuses were read. */
  async #staysAtRest(before: readonly NodeStatus[]): Promise<boolean> {
    if (before.every(({ verification }) => verification === undefined)) return true;
    if (before.some(mayStillChange)) return false;
    await delay(noticeMs);
    return !(await this.#statuses()).some(mayStillChange);
  }

  async #statuses(): Promise<readonly NodeStatus[]> {
    return await eventually(
      () => Promise.all(this.#cluster.nodes.map(({ id }) => this.#cluster.nodeStatus(id))),
      'all nodes report their status',
    );
  }

  async #read(statuses: readonly NodeStatus[]): Promise<Reading> {
    const primary = statuses.find(({ mysql }) => mysql.role === 'primary');
    if (primary === undefined) return unreadable('no node is the primary');
    const stop = statuses.map(replicationStopFind).find((find) => find !== null);
    if (stop !== undefined) return { contents: null, find: stop, isFinal: true };
    try {
      const replicas = statuses.filter((one) => one !== primary).map(({ node }) => node);
      const reading = await this.#compare(primary.node, replicas);
      return { ...reading, find: reading.find ?? disputeFind(primary) };
    } catch (thrown) {
      this.#closeRoots();
      return unreadable(messageOf(thrown));
    }
  }

  async #compare(primary: string, replicas: readonly string[]): Promise<Reading> {
    const executed = await this.#value(primary, 'SELECT @@GLOBAL.gtid_executed');
    for (const id of replicas)
      if ((await this.#value(id, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}', 1)`)) !== '0')
        return unreadable(`${id} has not applied ${executed}`);
    const contents = await readContents(await this.#root(primary));
    for (const id of replicas) {
      const mismatch = firstMismatch(contents, await readContents(await this.#root(id)));
      if (mismatch === null) continue;
      const find = contentsFind('the nodes differ', ['the primary', `replica ${id}`], mismatch);
      return { contents, find, isFinal: true };
    }
    return { contents, find: null, isFinal: true };
  }

  async #value(id: string, sql: string): Promise<string> {
    const [rows] = await (await this.#root(id)).query<RowDataPacket[]>(sql);
    return String(rows.flatMap(Object.values)[0]);
  }

  async #root(id: string): Promise<Connection> {
    const root = this.#roots.get(id) ?? (await connectRoot(this.#cluster.node(id)));
    this.#roots.set(id, root);
    return root;
  }

  #closeRoots(): void {
    for (const root of this.#roots.values()) root.destroy();
    this.#roots.clear();
  }

  #login(): Login {
    const { nodes, directory } = this.#cluster;
    return {
      port: nodes[this.#runCount % nodes.length]?.readWritePort ?? 0,
      user: 'administrator',
      password: readFileSync(join(directory, 'administrator.password'), 'utf8').trim(),
    };
  }

  async #administer<Result>(use: (connection: Connection) => Promise<Result>): Promise<Result> {
    const connection = await connect(this.#login());
    return await use(connection).finally(() => connection.end());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closeRoots();
    await this.#restored?.[Symbol.asyncDispose]();
    await this.#cluster[Symbol.asyncDispose]();
  }
}

function refusalsOf(
  statements: readonly Statement[],
  answers: readonly Answer[],
): ReadonlyMap<number, Find> {
  const entries = answers.flatMap((answer, position) => {
    const kind = refusalKind(statements.slice(0, position + 1), answer);
    const details = [answer.aspects['message'] ?? ''];
    return kind === null ? [] : [[position, { kind, details }] as const];
  });
  return new Map(entries);
}

function unreadable(reason: string): Reading {
  const find = { kind: 'the cluster does not come to rest', details: [reason] };
  return { contents: null, find, isFinal: false };
}

function replicationStopFind({ node, mysql: { standstill } }: NodeStatus): Find | null {
  return standstill && stopFind(standstill.number, `${node}: ${standstill.error}`);
}

function disputeFind({ verification }: NodeStatus): Find | null {
  const details = (verification?.disputes ?? []).map(({ name, detail }) => `${name}: ${detail}`);
  return details.length === 0 ? null : { kind: 'verification reports a difference', details };
}

function isBeingRepaired({ mysql, verification }: NodeStatus): boolean {
  if (verification === undefined) return false;
  const isServing = mysql.role === 'primary' || mysql.role === 'replica';
  return verification.reseed !== null || mysql.rebuild !== 'none' || !isServing;
}

function mayStillChange(status: NodeStatus): boolean {
  return isBeingRepaired(status) || (status.verification?.unverifiedStatements ?? 0) > 0;
}

function activityOf(statuses: readonly NodeStatus[]): string {
  return statuses
    .filter(mayStillChange)
    .map(
      ({ node, mysql, verification }) => `${node}: ${mysql.role}, ${JSON.stringify(verification)}`,
    )
    .join('; ');
}
