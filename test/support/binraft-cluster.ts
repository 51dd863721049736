import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parse, stringify } from 'yaml';
import { fetchCluster } from '../../cli/client/admin-client.ts';
import { basicAuthorization } from '../../cli/client/administrator.ts';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { localPorts } from '../../cli/setup/local-cluster.ts';
import { requestTransfer } from '../../cli/transfer/request-transfer.ts';
import type { ClusterStatus, NodeStatus } from '../../node/cluster/status/node-status.ts';
import { reportOn } from './cluster-report.ts';
import { combined, productionOptions, testSettings } from './cluster-settings.ts';
import {
  deadlineScale,
  defaultDeadlines,
  patientDeadlines,
  patientTickMs,
} from './deadline-scale.ts';
import { eventually, until } from './eventually.ts';
import { prepareServers } from './prepare-servers.ts';
import { isDead, kill, killAndAwait, lifeOf, processesNaming, whilePaused } from './processes.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const nextNodeMs = 200;
const loopback = '127.0.0.1';

/** One node as tests see it. */
export interface TestNode {
  readonly id: string;
  readonly readWritePort: number;
  readonly readOnlyPort: number;
  readonly adminPort: number;
  readonly binlogPort: number;
  readonly mysqlSocket: string;
  readonly directory: string;
}

export interface TestClusterOptions {
  readonly nodeCount?: number;
  /** Nodes use the ports from `basePort + 101`. Concurrent test files need different values. */
  readonly basePort: number;
  /** A given directory is kept. The default is a temporary one, which is removed at the end. */
  readonly directory?: string;
  readonly args?: readonly string[];
  /** The `main.ts` of another version of binraft; see `ReleasedProgram`. */
  readonly main?: string;
  /** A command prefix, such as `setpriv --pdeathsig KILL`. */
  readonly launcher?: readonly string[];
  /** Ends `binraft up` when it aborts; a start under way rejects then. */
  readonly signal?: AbortSignal;
  /**
   * Scales all deadlines, for tests that need a steady leader. A test without it must accept any
   * leader and any number of elections.
   */
  readonly isPatient?: boolean;
  /**
   * Makes the nodes initialise their servers and load the time zones, which takes seconds. Without
   * it, they start on initialised data directories and load no time zones.
   */
  readonly isFirstStart?: boolean;
  /** YAML that is added to each `node.yaml`. */
  readonly settings?: string;
  /** Adds `productionOptions`, with which clients need TLS and strong passwords. */
  readonly hasProductionOptions?: boolean;
}

/**
 * A cluster that is started with `binraft up`, in its own directory. Disposal kills all its
 * processes. `output` has the output of `up`.
 */
export class BinraftCluster implements AsyncDisposable {
  readonly directory: string;
  readonly basePort: number;
  readonly nodes: readonly TestNode[];
  readonly #options: TestClusterOptions;
  readonly #isTemporary: boolean;
  #up: ChildProcess | null = null;
  readonly #endReports = reportOn(() =>
    this.nodes.map(({ id }) => ({
      id,
      status: () => this.nodeStatus(id),
      log: () => this.#logText(id),
    })),
  );
  output = '';

  private constructor(options: TestClusterOptions) {
    this.#options = options;
    this.basePort = options.basePort;
    this.#isTemporary = options.directory === undefined;
    this.directory = options.directory ?? mkdtempSync(join(tmpdir(), 'binraft-e2e-'));
    this.nodes = Array.from({ length: options.nodeCount ?? 3 }, (_, index) => {
      const id = `n${index + 1}`;
      const ports = localPorts(options.basePort, index + 1);
      return {
        id,
        readWritePort: ports.readWrite,
        readOnlyPort: ports.readOnly,
        adminPort: ports.admin,
        binlogPort: ports.binlog,
        mysqlSocket: '',
        directory: join(this.directory, id),
      };
    });
  }

  static async start(options: TestClusterOptions): Promise<BinraftCluster> {
    const cluster = new BinraftCluster(options);
    try {
      if (options.isFirstStart !== true)
        await prepareServers(
          cluster.directory,
          cluster.nodes.map(({ id }) => id),
        );
      await cluster.#writeSettings();
      await cluster.up();
    } catch (thrown) {
      await cluster[Symbol.asyncDispose]();
      throw thrown;
    }
    return cluster;
  }

  get appPassword(): string {
    return readFileSync(join(this.directory, 'app.password'), 'utf8').trim();
  }

  /** The administrator's `Authorization` header for an admin port. */
  get administrator(): string {
    const password = readFileSync(join(this.directory, 'administrator.password'), 'utf8').trim();
    return basicAuthorization('administrator', password);
  }

  node(id: string): TestNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  get requiresTls(): boolean {
    return this.#options.hasProductionOptions === true;
  }

  async #writeSettings(): Promise<void> {
    const { isFirstStart = false, hasProductionOptions, settings: own = '{}' } = this.#options;
    // A first start without further settings begins with an empty directory, as a user's does.
    if (isFirstStart && !hasProductionOptions) return;
    const settings = combined(
      parse(own),
      { mysql: { timeZones: isFirstStart } },
      hasProductionOptions ? await productionOptions() : {},
      // An earlier release would refuse the fields that it does not know.
      this.#options.main === undefined ? testSettings() : {},
    );
    for (const { directory } of this.nodes) {
      const path = join(directory, 'node.yaml');
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      if (!existsSync(path)) writeFileSync(path, stringify(settings), { mode: 0o600 });
    }
  }

  /** Starts `binraft up` and waits for its table. */
  async up(): Promise<void> {
    const [program = '', ...launcherArgs] = [...(this.#options.launcher ?? []), process.execPath];
    const child = spawn(
      program,
      [
        ...launcherArgs,
        this.#options.main ?? main,
        'up',
        '--data-dir',
        this.directory,
        '--base-port',
        String(this.basePort),
        ...(this.#options.nodeCount === undefined ? [] : ['--nodes', String(this.nodes.length)]),
        ...(this.#options.isPatient === true ? ['--tick-ms', String(patientTickMs)] : []),
        ...(this.#options.args ?? []),
      ],
      {
        stdio: ['ignore', 'pipe', 'pipe'],
        env: { ...process.env, ...(this.#options.isPatient ? patientDeadlines : defaultDeadlines) },
        killSignal: 'SIGKILL',
        ...(this.#options.signal !== undefined && { signal: this.#options.signal }),
      },
    );
    this.#up = child;
    this.output = '';
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const read = (chunk: Buffer): void => {
      this.output += chunk.toString();
      if (this.output.includes('Ctrl-C stops the cluster')) resolve();
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    child.once('error', reject);
    child.once('exit', (status) => reject(new Error(`up ended with ${status}:\n${this.output}`)));
    await promise;
  }

  /** Stops `binraft up` as Ctrl-C does, and resolves with its exit status. */
  async stop(): Promise<number | null> {
    const child = this.#up;
    if (child === null || child.exitCode !== null) return child?.exitCode ?? null;
    const gone = new Promise<number | null>((resolve) => child.once('exit', resolve));
    child.kill('SIGINT');
    const status = await gone;
    this.#up = null;
    return status;
  }

  /** Kills a node, and pauses `binraft up`, so that it restarts the node only after the work. */
  async whileDown(id: string, work: () => Promise<void>): Promise<void> {
    const upPid = this.#up?.pid;
    if (upPid === undefined) throw new Error('the cluster is not running');
    const { pid } = await this.nodeStatus(id);
    await whilePaused(upPid, async () => {
      await killAndAwait(pid);
      await work();
    });
  }

  /** SIGKILL to `binraft up` alone: its nodes notice by themselves. */
  killUp(): void {
    this.#up?.kill('SIGKILL');
  }

  /**
   * Sends SIGKILL to `binraft up`, all nodes and all MySQL servers at once. Their ports and files
   * are free afterwards.
   */
  async killEverything(): Promise<void> {
    const child = this.#up;
    const dying = this.processIds().map(lifeOf);
    const gone =
      child === null || child.exitCode !== null || child.signalCode !== null
        ? Promise.resolve(null)
        : new Promise((resolve) => child.once('exit', resolve));
    child?.kill('SIGKILL');
    for (const { pid } of dying) kill(pid, 'SIGKILL');
    await gone;
    this.#up = null;
    await until(() => {
      // A process may have started a child just before it was killed.
      for (const pid of this.processIds()) {
        dying.push(lifeOf(pid));
        kill(pid, 'SIGKILL');
      }
      return dying.every(isDead);
    }, 'every process of the cluster is gone');
  }

  /**
   * The live processes whose command line names this cluster's directory: nodes, MySQL servers and
   * their wrappers.
   */
  processIds(): number[] {
    return processesNaming(this.directory).filter(
      (pid) => pid !== process.pid && pid !== this.#up?.pid,
    );
  }

  /**
   * Returns the cluster status from any node that responds. Rejects if none does. Each request
   * makes every node work, so a further node is asked only after a failure or a delay.
   */
  async status(): Promise<ClusterStatus> {
    const attempts: Promise<ClusterStatus>[] = [];
    // A node that is cut off sees no other, so a wait must not always ask the same one.
    const first = Math.floor(Math.random() * this.nodes.length);
    for (const { adminPort } of [...this.nodes.slice(first), ...this.nodes.slice(0, first)]) {
      attempts.push(fetchCluster({ host: loopback, port: adminPort }));
      const answer = Promise.any(attempts).catch(() => null);
      if (await Promise.race([answer, delay(nextNodeMs, null, { ref: false })])) break;
    }
    return await Promise.any(attempts);
  }

  async nodeStatus(id: string): Promise<NodeStatus> {
    const response = await fetch(`http://${loopback}:${this.node(id).adminPort}/status`, {
      signal: AbortSignal.timeout(1500 * deadlineScale),
    });
    return (await response.json()) as NodeStatus;
  }

  /** The events in a node's log, across all its restarts, oldest first. */
  logOf(id: string): readonly unknown[] {
    const text = this.#logText(id);
    // Skip the output of Node.js itself, and an incomplete last line.
    const lines = text.split('\n').filter((line) => line.startsWith('{') && line.endsWith('}'));
    return lines.map((line): unknown => JSON.parse(line));
  }

  #logText(id: string): string {
    return readFileSync(join(this.node(id).directory, 'node.log'), 'utf8');
  }

  /** The node whose primary serves; waits for one. Its server runs, unless it died a moment ago. */
  async leader(): Promise<ServingNode> {
    return await eventually(async () => {
      const cluster = await this.status();
      const serving = cluster.nodes.flatMap((member) =>
        member.kind === 'reached' ? servingNode(member.status) : [],
      );
      return serving.sort((left, right) => right.raft.term - left.raft.term)[0] ?? null;
    }, 'a primary serves');
  }

  /**
   * Waits until one node is primary, all others are its replicas, and everything committed is
   * applied everywhere. That is rarely so while a client writes; `caughtUp` is for that case.
   */
  async settled(): Promise<readonly NodeStatus[]> {
    return await eventually(async () => {
      const { nodes } = await this.status();
      const statuses = nodes.flatMap((member) =>
        member.kind === 'reached' ? [member.status] : [],
      );
      return statuses.length === this.nodes.length && isSettled(statuses) ? statuses : null;
    }, 'all nodes are settled');
  }

  /** Waits until every node has applied what is committed now. */
  async caughtUp(timeoutMs?: number): Promise<void> {
    const { commitIndex } = (await this.leader()).raft;
    for (const { id } of this.nodes) {
      const hasApplied = async (): Promise<true | null> =>
        (await this.nodeStatus(id)).mysql.appliedIndex >= commitIndex || null;
      await eventually(hasApplied, `${id} has caught up`, timeoutMs);
    }
  }

  /** Requests a switchover through the first node, once that node knows the leader. */
  async transfer(target: string | null): ReturnType<typeof requestTransfer> {
    const [first] = this.nodes;
    if (first === undefined) throw new Error('a cluster has nodes');
    await eventually(async () => {
      const leader = await this.leader();
      const { raft } = await this.nodeStatus(first.id);
      return raft.leaderId === leader.node && raft.term === leader.raft.term ? true : null;
    }, `${first.id} knows the leader`);
    return await requestTransfer({ host: loopback, port: first.adminPort }, target);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#endReports();
    await this.killEverything();
    // BINRAFT_TEST_KEEP keeps the directory, so that its logs can be inspected.
    if (this.#isTemporary && process.env['BINRAFT_TEST_KEEP'] === undefined)
      rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A primary with its gate open, and its server's process. */
export type ServingNode = NodeStatus & { readonly mysql: { readonly pid: number } };

function servingNode(status: NodeStatus): ServingNode[] {
  const { mysql, proxy } = status;
  if (!proxy.isGateOpen || mysql.pid === null) return [];
  return [{ ...status, mysql: { ...mysql, pid: mysql.pid } }];
}
