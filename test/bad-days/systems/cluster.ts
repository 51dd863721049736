import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../base/assert.ts';
import { fetchCluster } from '../../../cli/client/admin-client.ts';
import { ScratchCluster } from '../../../cli/scratch/scratch-cluster.ts';
import {
  type ScratchFiles,
  scratchNode,
  writeScratchFiles,
} from '../../../cli/scratch/scratch-files.ts';
import { summarize } from '../../../node/cluster/status/cluster-summary.ts';
import { Clocks } from '../../faults/site/clocks.ts';
import type { SiteNode } from '../../faults/site/cluster-files.ts';
import { NamespaceNetwork, Namespaces } from '../../faults/site/namespaces.ts';
import { ownIdentity } from '../../faults/site/run-identity.ts';
import { needTool } from '../../faults/site/run-tool.ts';
import { mysqldOfSeries } from '../../run/other-mysql.ts';
import { defaultDeadlines } from '../../support/deadline-scale.ts';
import { chosenMysqld } from '../../support/mysql-server.ts';
import { prepareServers } from '../../support/prepare-servers.ts';
import { descendantsOf, kill } from '../../support/processes.ts';
import { connectRoot } from '../../support/root-connection.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { makeCertificate } from './certificate.ts';
import { mountVolume } from './host-volume.ts';
import { LogPipe } from './log-pipe.ts';
import type { Host, Setup, System } from './system.ts';

interface Machine extends SiteNode {
  readonly volume: Host['volume'];
  readonly logPipe: LogPipe;
  readonly clientsGiveUp: AbortController;
}

/** Only a timeout of its own tells a client that its host has vanished. */
const clientTimeoutMs = 3000;

/** Starts nodes with default settings, each with a network namespace and a volume of its own. */
export async function startCluster(
  stack: AsyncDisposableStack,
  directory: string,
  setup: Setup,
): Promise<Cluster> {
  const ids = Array.from({ length: setup.declaredMembers ?? 3 }, (_, index) => `n${index + 1}`);
  const namespaces = await Namespaces.create({ run: ownIdentity(), ids });
  const layout = {
    directory,
    basePort: 7000,
    hosts: (id: string) => ({ host: namespaces.host(id), peerHost: namespaces.host(id) }),
  };
  const nodes: Machine[] = [];
  for (const node of ids.map((_, index) => scratchNode(index + 1, layout))) {
    const volume = await mountVolume(stack, node.directory, setup);
    const logPath = join(directory, `${node.id}.log`);
    const logPipe = stack.use(new LogPipe(logPath));
    nodes.push({
      ...node,
      raftAddress: `${node.host}:${node.ports.raft}`,
      volume,
      logPath,
      logPipe,
      clientsGiveUp: new AbortController(),
    });
  }
  if (setup.mysqlSeries === undefined) await prepareServers(directory, ids);
  const files = await writeScratchFiles({
    ...layout,
    nodeCount: ids.length,
    tickMs: null,
    mysqld: setup.mysqlSeries === undefined ? chosenMysqld : mysqldOfSeries(setup.mysqlSeries),
    settings: {
      // This is the default of `node.yaml`, but not that of `binraft up`.
      admin: { openReads: 'everywhere' },
      ...(setup.hasOwnCertificate && { tls: await makeCertificate(directory) }),
      ...setup.settings,
    },
  });
  const cluster = stack.use(new Cluster({ ...files, nodes }, directory, namespaces, setup));
  const isDeclared = setup.declaredMembers !== undefined;
  if (isDeclared) {
    for (const { configPath } of nodes) appendFileSync(configPath, 'membership: declared\n');
  }
  await Promise.all([
    cluster.open(new AbortController().signal),
    isDeclared && mustSucceed(['bootstrap', '--config', cluster.node('n1').configPath]),
  ]);
  return cluster;
}

export class Cluster extends ScratchCluster<Machine> implements System {
  readonly name = 'binraft';
  readonly directory: string;
  readonly network: NamespaceNetwork;
  readonly clocks: Clocks | null;
  readonly #namespaces: Namespaces;
  readonly #vanished = new Set<string>();

  constructor(
    files: ScratchFiles<Machine>,
    directory: string,
    namespaces: Namespaces,
    setup: Setup,
  ) {
    super(files, {});
    this.directory = directory;
    this.network = new NamespaceNetwork(namespaces, files.nodes);
    this.clocks = setup.hasMovableClocks ? new Clocks(files.nodes) : null;
    this.#namespaces = namespaces;
  }

  async healthyHosts(): Promise<readonly [Host, ...Host[]]> {
    const { host, adminPort: port } = this.#remaining[0] ?? this.node('n1');
    const { primary, problems, reason } = summarize(await fetchCluster({ host, port }), Date.now());
    const problem = problems.find(
      ({ level, nodes }) => level !== 'info' && !nodes.some((id) => this.#vanished.has(id)),
    );
    if (problem !== undefined) throw new Error(`${problem.code}: ${problem.text}`);
    if (primary === null) throw new Error(`there is no primary: ${reason}`);
    const unready = await this.unreadyNodes();
    if (unready.length > 0) throw new Error(`not ready: ${unready.join(', ')}`);
    const replicas = this.#remaining.filter(({ id }) => id !== primary);
    return [this.#hostOf(this.node(primary)), ...replicas.map((node) => this.#hostOf(node))];
  }

  /** The nodes that a load balancer would leave out, or that do not vote. */
  async unreadyNodes(): Promise<readonly string[]> {
    const unready: string[] = [];
    for (const { id, host, adminPort } of this.#remaining) {
      const signal = AbortSignal.timeout(5000);
      const response = await fetch(`http://${host}:${adminPort}/ready?voter=true`, { signal });
      await response.body?.cancel();
      if (!response.ok) unready.push(id);
    }
    return unready;
  }

  /** The arguments of `binraft transfer`. */
  transferTo(id: string): readonly string[] {
    const { host, adminPort, directory } = this.node(id);
    return [
      ...['transfer', id, '--admin', `${host}:${adminPort}`],
      ...['--ca-file', join(directory, 'ca.pem')],
      ...['--password-file', join(this.directory, 'administrator.password')],
    ];
  }

  /** Unplugs a host before its processes die, so that nobody sees a connection close. */
  async vanish(id: string): Promise<void> {
    const pid = this.nodePid(id);
    assert(pid !== null, `${id} runs`);
    await needTool('ip', ['-n', this.#namespaces.name(id), 'link', 'set', 'eth0', 'down']);
    this.#vanished.add(id);
    const timeout = new Error('the client has timed out');
    setTimeout(() => this.node(id).clientsGiveUp.abort(timeout), clientTimeoutMs);
    for (const child of descendantsOf(pid)) kill(child, 'SIGKILL');
    await this.kill(id);
  }

  get #remaining(): readonly Machine[] {
    return this.nodes.filter(({ id }) => !this.#vanished.has(id));
  }

  #hostOf(node: Machine): Host {
    return {
      id: node.id,
      address: node.host,
      ports: node.ports,
      volume: node.volume,
      mountPoint: node.directory,
      givenUp: node.clientsGiveUp.signal,
      servicePid: () => this.nodePid(node.id),
      connectRoot: () => connectRoot(node),
    };
  }

  protected override spawn(
    id: string,
    nodeArgs: readonly string[],
    options: SpawnOptions,
  ): ChildProcess {
    const [program = '', ...args] = [
      ...this.#namespaces.launcher(id),
      ...[process.execPath, ...(this.clocks?.nodeOptions ?? []), ...nodeArgs],
    ];
    const { input } = this.node(id).logPipe;
    const env = { ...process.env, ...defaultDeadlines, ...this.clocks?.environment(id) };
    return spawn(program, args, { ...options, env, stdio: ['ignore', input, input, 'ipc'] });
  }
}
