import { aborted } from '../../base/aborted.ts';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { FatalError } from '../../base/fatal.ts';
import { ProgressDeadline } from '../../base/progress-deadline.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { witnessRole } from '../../node/cluster/status/cluster-summary.ts';
import { type ClusterStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { NodeProgress } from '../../node/cluster/status/server-progress.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { acquireDirectoryLock } from '../../node/directory/directory-lock.ts';
import { checkPortsFree } from '../../node/ports.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { fetchCluster } from '../client/admin-client.ts';
import { ensureMember } from '../members/change-members.ts';
import type { LocalNode } from '../setup/local-cluster.ts';
import {
  defaultBasePort,
  keepClusterAuthority,
  type LocalCluster,
  type LocalClusterOptions,
  localPorts,
  makeClusterDirectory,
  planLocalCluster,
  portUses,
  writeClusterIdentity,
  writeLocalCluster,
} from '../setup/local-cluster.ts';
import { ownCommand } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import { type Cell, renderTable } from '../text/table.ts';
import type { Terminal } from '../text/terminal.ts';
import { appLogin } from './app-login.ts';
import { writeClientScript } from './client-script.ts';
import { NodeChild } from './node-child.ts';
import { verifyText } from './ready-notice.ts';

export interface UpOptions extends LocalClusterOptions {
  readonly clock: Clock;
  readonly terminal: Terminal;
  /** Finds a MySQL, or fetches one, showing its progress. */
  findMySql(): Promise<MySqlInstallation>;
}

const loopback = '127.0.0.1';
const stopSilenceMs = scaledDeadline(8000);
/** Longer than a node waits for a mysqld that makes no progress in its start. */
const readyStallMs = 12 * 60 * 1000;
const startMsMax = scaledDeadline(60_000);
const pollMs = 100;

/**
 * Runs a whole cluster on this machine until `signal` aborts. Settles when no process of it is
 * left.
 */
export async function runUp(options: UpOptions, signal: AbortSignal): Promise<void> {
  const { clock, terminal } = options;
  planLocalCluster(options);
  const installation = await options.findMySql();
  makeClusterDirectory(options.directory);
  const inUse = `the data directory ${options.directory} is in use by another \`binraft up\`; stop it, or give another --data-dir`;
  const lock = await acquireDirectoryLock(options.directory, 'up', inUse);
  try {
    // The plan is made again under the lock. Files are written only after all checks have passed.
    const cluster = planLocalCluster(options);
    await checkPortsFree(loopback, cluster.nodes.flatMap(portUses));
    writeLocalCluster(cluster, options);
    using authority = await keepClusterAuthority(cluster, clock);
    const access = {
      clientCommand: writeClientScript(cluster.directory, installation),
      authorityPath: authority.path,
    };
    const failure = Promise.withResolvers<never>();
    const stages = new Stages(terminal);
    const children = cluster.nodes.map(
      (node) =>
        new NodeChild(node, clock, {
          onProgress: (_node, text) => stages.print(text),
          onWait: ({ id }, code, message) => terminal.line(`${id}  waits: ${code}: ${message}`),
          onReturn: ({ id }) => terminal.line(`${id}  is back`),
          onFatal: ({ id }, code, message) => {
            terminal.line(`${id}  stopped, and will not be restarted: ${code}: ${message}`);
            if (children.every((child) => child.isGivenUp)) {
              failure.reject(new FatalError(fatalCode(code), message));
            }
          },
          onRestart: ({ id }, why) => terminal.line(`${id}  died (${why}); starting it again`),
        }),
    );
    try {
      terminal.line(
        `MySQL ${installation.version} (${installation.origin}), data in ${shortPath(cluster.directory)}`,
      );
      for (const child of children) child.start();
      const status = await Promise.race([
        addNewNodes(cluster, options, signal).then(() => waitUntilWritable(cluster, clock, signal)),
        failure.promise,
      ]);
      stages.end();
      if (status !== null) {
        const login = await appLogin(cluster, status, clock);
        announce(cluster, { ...access, login }, terminal, status);
      }
      await Promise.race([aborted(signal), failure.promise]);
    } finally {
      failure.promise.catch(() => undefined);
      terminal.line('stopping …');
      stages.begin();
      await Promise.all(children.map((child) => child.stop(stopSilenceMs)));
      terminal.line('stopped; the data stays where it is');
    }
  } finally {
    lock.close();
  }
}

/** Prints each stage of a start or a stop once, when the first node reaches it. */
class Stages {
  readonly #terminal: Terminal;
  readonly #printed = new Set<string>();
  #isEnded = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  print(text: string): void {
    if (this.#isEnded || this.#printed.has(text)) return;
    this.#printed.add(text);
    this.#terminal.line(`… ${text}`);
  }

  begin(): void {
    this.#isEnded = false;
  }

  end(): void {
    this.#isEnded = true;
  }
}

/** Adds the new nodes of `--nodes` to the cluster, one at a time. */
async function addNewNodes(
  cluster: LocalCluster,
  shell: UpOptions,
  signal: AbortSignal,
): Promise<void> {
  const { nodes, memberCount } = cluster;
  if (memberCount === nodes.length) return;
  const adminOf = (node?: LocalNode): AdminAddress => ({
    host: loopback,
    port: node?.ports.admin ?? 0,
  });
  const { clock } = shell;
  await waitUntilWritable({ ...cluster, nodes: nodes.slice(0, memberCount) }, clock, signal);
  for (const node of nodes.slice(memberCount)) {
    const endsMs = clock.monotonicMs() + startMsMax;
    while (
      !signal.aborted &&
      clock.monotonicMs() < endsMs &&
      !(await fetchCluster(adminOf(node)).catch(() => null))
    )
      await clock.delay(pollMs);
    if (signal.aborted) return;
    const newcomer = { node: node.id, address: { host: loopback, port: node.ports.raft } };
    await Promise.race([ensureMember(adminOf(nodes[0]), newcomer, shell), aborted(signal)]);
  }
  if (!signal.aborted) writeClusterIdentity({ ...cluster, memberCount: nodes.length });
}

/** Null when aborted before writes were possible. */
async function waitUntilWritable(
  cluster: LocalCluster,
  clock: Clock,
  signal: AbortSignal,
): Promise<ClusterStatus | null> {
  const deadline = new ProgressDeadline(readyStallMs, clock);
  const progress = new NodeProgress();
  while (!signal.aborted) {
    for (const node of cluster.nodes) {
      const status = await fetchCluster({ host: loopback, port: node.ports.admin }).catch(
        () => null,
      );
      if (status !== null && isServing(status)) return status;
      const own = status && reachedOf(status).find((one) => one.node === node.id);
      if (own && own.mysql.health !== 'ok' && progress.hasAdvanced(own, own.raft.commitIndex))
        deadline.advance();
    }
    if (deadline.hasPassed) {
      const logs = cluster.nodes.map((node) => shortPath(node.logPath)).join(', ');
      throw new FatalError(
        'START_TIMEOUT',
        `the cluster is not ready, and has made no progress for ${readyStallMs / 1000} s; see ${logs}`,
      );
    }
    await clock.delay(pollMs, { signal }).catch(() => undefined);
  }
  return null;
}

/** Writes are possible, and every node that answers has found its role. */
function isServing(cluster: ClusterStatus): boolean {
  const statuses = cluster.nodes.flatMap((member) =>
    member.kind === 'reached' ? [member.status] : [],
  );
  const isComplete = statuses.length === cluster.nodes.length;
  return (
    isComplete &&
    // Health is checked too, because the gate opens just before the application's account is
    // complete.
    statuses.some(({ proxy, mysql }) => proxy.isGateOpen && mysql.health === 'ok') &&
    statuses.every((status) => ['primary', 'replica', witnessRole].includes(status.mysql.role))
  );
}

function announce(
  cluster: LocalCluster,
  access: {
    readonly clientCommand: string;
    readonly login: string;
    readonly authorityPath: string;
  },
  terminal: Terminal,
  status: ClusterStatus,
): void {
  const roles = new Map(
    status.nodes.flatMap((member) =>
      member.kind === 'reached' ? [[member.id, member.status] as const] : [],
    ),
  );
  const headers = [
    'node',
    'raft',
    'mysql',
    'read-write',
    'read-only',
    'binlog',
    'raft port',
    'admin',
  ];
  const rows = cluster.nodes.map(({ id, ports }): Cell[] => {
    const role = roles.get(id)?.mysql.role ?? 'starting';
    return [
      id,
      roles.get(id)?.raft.role ?? '-',
      role === 'primary' ? { text: role, style: 'green' } : role,
      ...[ports.readWrite, ports.readOnly, ports.binlog, ports.raft, ports.admin].map(String),
    ];
  });
  const [first] = cluster.nodes;
  terminal.line('');
  terminal.line(renderTable(headers, rows, { colours: terminal.hasColours }));
  terminal.line('');
  terminal.line(
    'Writes are possible. Connect to any read-write port; each leads to the current primary:',
  );
  terminal.line('');
  const options = `--host=${loopback} --port=${first?.ports.readWrite ?? 0}`;
  terminal.line(`  ${access.clientCommand} ${options} ${access.login}`);
  terminal.line('');
  terminal.line(`The web page of the cluster is at http://${loopback}:${first?.ports.admin ?? 0}/`);
  terminal.line(verifyText(access.authorityPath));
  const grpcPort = first === undefined ? null : readNodeConfig(first.configPath).listen.grpcPort;
  const served = grpcPort === null ? '' : `, and gRPC serves them at ${loopback}:${grpcPort}`;
  terminal.line(`\`${ownCommand} changes\` prints row changes${served}.`);
  terminal.line(
    `Ctrl-C stops the cluster. \`${statusCommand(first?.ports.admin ?? 0)}\` shows it.`,
  );
}

function statusCommand(adminPort: number): string {
  const isDefault = adminPort === localPorts(defaultBasePort, 1).admin;
  return `${ownCommand} status${isDefault ? '' : ` --admin ${adminPort}`}`;
}

function fatalCode(code: string): ConstructorParameters<typeof FatalError>[0] {
  return code as ConstructorParameters<typeof FatalError>[0];
}
