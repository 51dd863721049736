import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { FatalReason } from '../../../base/fatal.ts';
import { unlessAborted } from '../../../base/unless-aborted.ts';
import { LinkProxies, proxyHost } from '../../../cli/fault-test/nemesis/link-proxies.ts';
import type { FaultNetwork } from '../../../cli/fault-test/nemesis/site.ts';
import { ScratchCluster } from '../../../cli/scratch/scratch-cluster.ts';
import type { NodeHosts } from '../../../cli/scratch/scratch-files.ts';
import type { SqlTarget } from '../../../cli/scratch/sql-target.ts';
import { until } from '../../support/eventually.ts';
import { testInstallation } from '../../support/mysql-server.ts';
import { kill, processesNaming } from '../../support/processes.ts';
import type { FaultDisks, FaultSite } from '../site.ts';
import { Clocks } from './clocks.ts';
import {
  emptyDataDirectory,
  type NodeSettings,
  type SiteNode,
  usualSnapshots,
  writeClusterFiles,
  writeNewcomer,
} from './cluster-files.ts';
import { removeRun, thawAll } from './leftovers.ts';
import { NamespaceNetwork, Namespaces } from './namespaces.ts';
import type { RunIdentity } from './run-identity.ts';
import { Volumes } from './volumes.ts';

export interface SiteOptions {
  readonly run: RunIdentity;
  readonly nodeCount: number;
  /** One machine more, so that a dead one can be replaced. */
  readonly withSpare: boolean;
  /** The directory is created if necessary, and is kept. */
  readonly directory: string;
  readonly basePort: number;
  /** Null for the default. */
  readonly tickMs: number | null;
  readonly confirmsOnce: boolean;
  readonly settings?: NodeSettings;
  readonly network: FaultNetwork['kind'];
  /** The data directory, the log and the MySQL server of each node get disks of their own. */
  readonly withDisks: boolean;
  /** Whether the wall clocks of the node processes can be changed. */
  readonly withClocks: boolean;
  /** Receives one line for each process event. */
  onLine(line: string): void;
}

const stopDeadlineMs = 8000;

/**
 * Starts a cluster and waits until it serves. After a failure, only its files remain. The run must
 * already have its state file.
 */
export async function startSite(options: SiteOptions, signal: AbortSignal): Promise<RunningSite> {
  const { run, directory, nodeCount, basePort, tickMs, confirmsOnce } = options;
  try {
    // Download MySQL now if necessary, because nodes in namespaces can reach only each other.
    await unlessAborted(signal, testInstallation());
    const spareCount = Number(options.withSpare);
    const ids = Array.from({ length: nodeCount + spareCount }, (_, index) => `n${index + 1}`);
    const namespaces =
      options.network === 'namespaces' ? await Namespaces.create({ run, ids }) : null;
    signal.throwIfAborted();
    const { machines, appPassword, adminPassword } = await writeClusterFiles({
      directory,
      nodeCount,
      spareCount,
      basePort,
      tickMs,
      confirmsOnce,
      settings: options.settings ?? {},
      hosts: (id) => hostsOf(id, namespaces),
    });
    const disks = options.withDisks ? await Volumes.create(machines, signal) : null;
    const clocks = options.withClocks ? new Clocks(machines) : null;
    const proxies = new LinkProxies();
    const site = new RunningSite(options, {
      machines,
      disks,
      clocks,
      appPassword,
      adminPassword,
      namespaces,
      network: namespaces === null ? proxies : new NamespaceNetwork(namespaces, machines),
    });
    try {
      if (namespaces === null) await proxies.open(machines, (id) => site.nodePid(id));
      await site.open(signal);
    } catch (thrown) {
      // Otherwise the supervisors would restart the processes that `removeRun` kills.
      await site[Symbol.asyncDispose]();
      await proxies[Symbol.asyncDispose]();
      throw thrown;
    }
    return site;
  } catch (thrown) {
    await removeRun(run);
    throw thrown;
  }
}

function hostsOf(id: string, namespaces: Namespaces | null): NodeHosts {
  if (namespaces === null) return { host: '127.0.0.1', peerHost: proxyHost(id) };
  return { host: namespaces.host(id), peerHost: namespaces.host(id) };
}

interface SiteParts {
  /** The spare machines come last. A machine keeps its object when its node is replaced. */
  readonly machines: readonly SiteNode[];
  readonly appPassword: string;
  readonly adminPassword: string;
  readonly network: FaultNetwork;
  readonly disks: FaultDisks | null;
  readonly clocks: Clocks | null;
  readonly namespaces: Namespaces | null;
}

/** A scratch cluster whose nodes can have their own network namespaces, disks and clocks. */
export class RunningSite extends ScratchCluster<SiteNode> implements FaultSite {
  spares: readonly SiteNode[];
  readonly network: FaultNetwork;
  readonly disks: FaultDisks | null;
  readonly clocks: Clocks | null;
  readonly #options: SiteOptions;
  readonly #exits = new Map<string, string[]>();
  readonly #namespaces: Namespaces | null;
  #namesUsed: number;
  #isOpen = false;

  constructor(
    options: SiteOptions,
    { machines, network, disks, clocks, namespaces, ...passwords }: SiteParts,
  ) {
    super({ ...passwords, nodes: machines.slice(0, options.nodeCount) }, options);
    this.#options = options;
    this.network = network;
    this.disks = disks;
    this.clocks = clocks;
    this.spares = machines.slice(options.nodeCount);
    this.#namespaces = namespaces;
    this.#namesUsed = options.nodeCount;
  }

  override async open(signal: AbortSignal): Promise<void> {
    this.#isOpen = true;
    await this.network.apply([]);
    await super.open(signal);
  }

  get heldLogMiB(): number {
    return this.#options.settings?.snapshots?.['heldLogMiB'] ?? usualSnapshots.heldLogMiB;
  }

  exits(id: string): readonly string[] {
    return this.#exits.get(id) ?? [];
  }

  override stop(id: string, stallMs: number = stopDeadlineMs): Promise<void> {
    return super.stop(id, stallMs);
  }

  async revive(id: string): Promise<void> {
    if (!this.givenUp.includes(id)) return;
    // The supervisor of a node that gave up has a timer, which would keep this process alive.
    await this.stop(id);
    this.start(id);
  }

  /** Imitates the loss of a machine: the node is killed, loses its data, and is not restarted. */
  async destroy(id: string): Promise<void> {
    const node = this.node(id);
    await this.kill(id);
    await until(() => processesNaming(`${node.directory}/`).length === 0, `all of ${id} is gone`);
    emptyDataDirectory(node);
  }

  async replaceMachine(id: string, snapshots: Readonly<Record<string, number>>): Promise<SiteNode> {
    const dead = this.node(id);
    const [machine] = this.spares;
    if (machine === undefined) throw new Error('there is no spare machine');
    await this.destroy(id);
    this.#namesUsed += 1;
    const name = `n${this.#namesUsed}`;
    this.#namespaces?.succeed(machine.id, name);
    machine.id = name;
    rmSync(machine.logPath, { force: true });
    writeNewcomer(machine, [...this.nodes, machine], { heldLogMiB: this.heldLogMiB, ...snapshots });
    this.nodes = [...this.nodes.filter((node) => node !== dead), machine];
    this.spares = [dead];
    this.start(name);
    return machine;
  }

  /** Nodes in namespaces are other hosts, which get a password only if they are verified. */
  override get target(): SqlTarget {
    if (this.#namespaces === null) return super.target;
    const authority = readFileSync(join(this.#options.directory, 'ca.pem'), 'utf8');
    return { ...super.target, authority };
  }

  asking(id: string): readonly string[] {
    const { host, adminPort } = this.node(id);
    const at = (name: string): string => join(this.#options.directory, name);
    return [
      ...['--admin', `${host}:${adminPort}`, '--ca-file', at('ca.pem')],
      ...['--password-file', at('administrator.password')],
    ];
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.close(stopDeadlineMs);
  }

  /** Nodes have `deadlineMs` to stop gracefully. */
  async close(deadlineMs: number): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    // Remove the faults first, so that all nodes, including paused ones, can stop gracefully.
    await this.network.apply([]).catch(() => undefined);
    await thawAll(this.#options.run);
    for (const pid of processesNaming(`${this.#options.directory}/`)) kill(pid, 'SIGCONT');
    const stopped = this.nodes.map(({ id }) => this.stop(id, deadlineMs));
    // A process that is blocked on a frozen disk ignores even SIGKILL. `removeRun` thaws and kills
    // it.
    await Promise.race([Promise.all(stopped), delay(deadlineMs + stopDeadlineMs)]);
    await this.network[Symbol.asyncDispose]();
    await removeRun(this.#options.run);
  }

  protected override spawn(
    id: string,
    nodeArgs: readonly string[],
    options: SpawnOptions,
  ): ChildProcess {
    const [program = '', ...args] = [
      ...(this.#namespaces?.launcher(id) ?? []),
      ...[process.execPath, ...(this.clocks?.nodeOptions ?? []), ...nodeArgs],
    ];
    const env = { ...process.env, ...this.clocks?.environment(id) };
    return spawn(program, args, { ...options, env }).once('exit', (status, signal) => {
      this.#exits.set(id, [...this.exits(id), signal ?? reasonOf(status)]);
    });
  }
}

function reasonOf(status: number | null): string {
  const found = Object.entries(FatalReason).find(([, known]) => known === status);
  return found === undefined ? `exit status ${status}` : found[0];
}
