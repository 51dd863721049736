import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Connection } from 'mysql2/promise';
import { parse, stringify } from 'yaml';
import { addressText } from '../../base/host.ts';
import { joined } from '../../cli/setup/kept-settings.ts';
import {
  type LocalClusterOptions,
  localPorts,
  planLocalCluster,
  writeLocalCluster,
} from '../../cli/setup/local-cluster.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { reportOn } from './cluster-report.ts';
import { testSettings } from './cluster-settings.ts';
import { deadlineScale, patientDeadlines, patientTickMs } from './deadline-scale.ts';
import { eventually } from './eventually.ts';
import { chosenMysqld } from './mysql-server.ts';
import { prepareServers } from './prepare-servers.ts';
import { isDead, kill, lifeOf, processesNaming } from './processes.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const allIds = ['n1', 'n2', 'n3', 'n4', 'n5'];

/**
 * Unsupervised `binraft node` processes, as on separate hosts, each with an editable `node.yaml`.
 * Five nodes are configured, and the first three list only each other as members. Their deadlines
 * are multiplied by the deadline scale.
 */
export class LoneNodes implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'binraft-nodes-'));
  readonly #basePort: number;
  readonly #hostOf: (id: string) => string;
  readonly #processes = new Map<string, { readonly child: ChildProcess; output: string }>();
  readonly #endReports = reportOn(() =>
    [...this.#processes.keys()].map((id) => ({
      id,
      status: () => this.status(id),
      log: () => this.outputOf(id),
    })),
  );

  /** `hostOf` returns the loopback address at which the other nodes reach a node. */
  constructor(basePort: number, hostOf: (id: string) => string = () => '127.0.0.1') {
    this.#basePort = basePort;
    this.#hostOf = hostOf;
    const options: LocalClusterOptions = {
      directory: this.directory,
      basePort,
      nodeCount: 5,
      appPassword: 'secret',
      mysqld: chosenMysqld,
      reads: 'read-index',
      tickMs: patientTickMs,
    };
    writeLocalCluster(planLocalCluster(options), options);
    for (const id of allIds) this.configure(id, { ...testSettings(), listen: { grpcPort: null } });
    for (const id of ['n1', 'n2', 'n3']) this.editMembers(id, ['n1', 'n2', 'n3']);
  }

  /** Creates nodes with initialised data directories, which saves seconds at their first start. */
  static async prepared(basePort: number): Promise<LoneNodes> {
    const nodes = new LoneNodes(basePort);
    await prepareServers(nodes.directory, allIds);
    return nodes;
  }

  /** The node's output since its last start. */
  outputOf(id: string): string {
    return this.#processes.get(id)?.output ?? '';
  }

  directoryOf(id: string): string {
    return join(this.directory, id);
  }

  ports(id: string): ReturnType<typeof localPorts> {
    return localPorts(this.#basePort, Number(id.slice(1)));
  }

  /** The value for `--admin`. */
  adminAddress(id: string): string {
    return addressText(this.#hostOf(id), this.ports(id).admin);
  }

  /** Replaces the member list in a node's `node.yaml`. With `relay`, all are reached there. */
  editMembers(id: string, ids: readonly string[], relay?: string): void {
    const path = join(this.directoryOf(id), 'node.yaml');
    const config = parse(readFileSync(path, 'utf8'));
    const members = [...new Set(ids)].map((member) => {
      const ports = this.ports(member);
      const { raft: raftPort, admin: adminPort } = ports;
      const { forwardReadWrite: forwardReadWritePort, forwardReadOnly: forwardReadOnlyPort } =
        ports;
      return {
        id: member,
        host: relay ?? this.#hostOf(member),
        raftPort,
        adminPort,
        forwardReadWritePort,
        forwardReadOnlyPort,
      };
    });
    config.listen.host = this.#hostOf(id);
    writeFileSync(path, stringify({ ...config, members }));
  }

  /** Adds or changes settings in a node's `node.yaml`. */
  configure(id: string, settings: Record<string, unknown>): void {
    const path = join(this.directoryOf(id), 'node.yaml');
    writeFileSync(path, stringify(joined(settings, parse(readFileSync(path, 'utf8')))));
  }

  /** `program` is the `main.ts` of another release. `runtime` is the command of another Node. */
  start(id: string, program: string = main, runtime: readonly string[] = [process.execPath]): void {
    const [command = '', ...args] = [...runtime, program];
    const config = join(this.directoryOf(id), 'node.yaml');
    const child = spawn(command, [...args, 'node', '--config', config], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...patientDeadlines },
    });
    const started = { child, output: '' };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => {
        started.output += chunk.toString();
      });
    this.#processes.set(id, started);
  }

  /** Waits for the end of a process that ends by itself. */
  async ended(id: string): Promise<{ readonly status: number | null; readonly output: string }> {
    const started = this.#processes.get(id);
    if (started === undefined) throw new Error(`${id} was not started`);
    const { child } = started;
    if (child.exitCode === null && child.signalCode === null)
      await new Promise((resolve) => child.once('close', resolve));
    return { status: child.exitCode, output: started.output };
  }

  async stop(id: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#processes.get(id)?.child.kill(signal);
    await this.ended(id);
    const left = processesNaming(`${this.directoryOf(id)}/`).map(lifeOf);
    for (const { pid } of left) kill(pid, 'SIGKILL');
    await eventually(async () => (left.every(isDead) ? true : null), `all of ${id} is gone`);
  }

  /** Moves away everything but the configuration, as docs/operating/replace-node.md describes. */
  empty(id: string): void {
    for (const name of readdirSync(this.directoryOf(id))) {
      if (name !== 'node.yaml') rmSync(join(this.directoryOf(id), name), { recursive: true });
    }
  }

  async status(id: string): Promise<NodeStatus> {
    const response = await fetch(`http://${this.adminAddress(id)}/status`, {
      signal: AbortSignal.timeout(1500 * deadlineScale),
    });
    return (await response.json()) as NodeStatus;
  }

  /** The reachable nodes that accept writes. */
  async primaries(): Promise<readonly string[]> {
    const statuses = await Promise.allSettled(
      [...this.#processes.keys()].map((id) => this.status(id)),
    );
    return statuses.flatMap((asked) =>
      asked.status === 'fulfilled' && asked.value.proxy.isGateOpen ? [asked.value.node] : [],
    );
  }

  async connect(id: string): Promise<Connection & AsyncDisposable> {
    const port = this.ports(id).readWrite;
    const login = { host: this.#hostOf(id), port, user: 'app', password: 'secret' };
    const connection = await eventually(
      () => createConnection({ ...login, connectTimeout: 120_000 }),
      `${id} lets app log in`,
    );
    connection.on('error', () => undefined);
    return Object.assign(connection, {
      [Symbol.asyncDispose]: () => Promise.resolve(connection.destroy()),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#endReports();
    await Promise.all([...this.#processes.keys()].map((id) => this.stop(id, 'SIGKILL')));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
