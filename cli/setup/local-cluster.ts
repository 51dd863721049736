import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import type { Clock } from '../../base/clock.ts';
import { replaceFileSync } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { usableMemoryBytes } from '../../base/memory-limit.ts';
import { poll } from '../../base/poll.ts';
import { tickMsMax, tickMsMin } from '../../node/config/config-schema.ts';
import type { ClusterSecrets } from '../../node/config/secret-files.ts';
import { readSecrets } from '../../node/config/secret-files.ts';
import { authoritiesOf } from '../../node/identity/authorities.ts';
import { mayChange } from '../../node/identity/secret-change.ts';
import { clusterAuthority, writeAuthority } from '../../node/identity/tls-identity.ts';
import type { PortUse } from '../../node/ports.ts';
import { defaultBasePort } from './base-port.ts';
import { firstSettings } from './first-settings.ts';
import { joined, withKeptSettings } from './kept-settings.ts';
import { sizesForMemory } from './sizing.ts';

/**
 * The ports of node `number` (1, 2, …) of a local cluster. The first five and `grpc` are for
 * people, and the others are used between processes.
 */
export interface LocalPorts {
  readonly readWrite: number;
  readonly readOnly: number;
  readonly binlog: number;
  readonly raft: number;
  readonly admin: number;
  readonly mysql: number;
  readonly mysqlAdmin: number;
  readonly forwardReadWrite: number;
  readonly forwardReadOnly: number;
  readonly grpc: number;
}

export interface LocalNode {
  readonly id: string;
  readonly ports: LocalPorts;
  readonly configPath: string;
  readonly logPath: string;
}

/** A cluster on this machine, as it is stored in a data directory. */
export interface LocalCluster {
  readonly directory: string;
  readonly clusterId: string;
  readonly nodes: readonly LocalNode[];
  /** How many of `nodes` are members already; the others are still to be added. */
  readonly memberCount: number;
  readonly appPasswordPath: string;
}

export interface LocalClusterOptions {
  readonly directory: string;
  /** Null keeps the existing number of nodes, or creates 3. */
  readonly nodeCount: number | null;
  /** Null keeps the existing password, or generates one. */
  readonly appPassword: string | null;
  /** 7000 unless tests run beside each other. */
  readonly basePort: number;
  readonly mysqld: string;
  readonly reads: 'read-index' | 'lease';
  /** Length of a Raft tick; null leaves it to the default of `node.yaml`. */
  readonly tickMs: number | null;
}

export { defaultBasePort };

const defaultNodeCount = 3;
const nodeCounts = [1, 3, 5, 7];
const loopback = '127.0.0.1';
const portMax = 65_535;
const identityFile = 'cluster.json';
const secretFile = 'cluster.secret';
const administratorFile = 'administrator.password';
const configHead =
  '# Written by `binraft up` at each start. What you add stays, such as mysql.options.\n';

/**
 * These settings apply only to new clusters: an older one may already have an account of that name,
 * or be monitored from elsewhere. Once written, they are treated like the user's additions.
 */
function newClusterDefaults(nodeCount: number): object {
  const administrator = { user: 'administrator', passwordFile: `../${administratorFile}` };
  const sizes = sizesForMemory(usableMemoryBytes() / nodeCount);
  return { accounts: { administrator }, ...firstSettings(sizes) };
}

export function localPorts(basePort: number, number: number): LocalPorts {
  const first = basePort + number * 100;
  return {
    readWrite: first + 1,
    readOnly: first + 2,
    binlog: first + 3,
    raft: first + 4,
    admin: first + 5,
    mysql: first + 6,
    mysqlAdmin: first + 7,
    forwardReadWrite: first + 8,
    forwardReadOnly: first + 9,
    grpc: first + 10,
  };
}

export function portUses(node: LocalNode): PortUse[] {
  return Object.entries(node.ports).map(([name, port]: [string, number]) => ({
    port,
    purpose: `${node.id} ${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`,
  }));
}

/**
 * Describes the cluster in the directory, or the one that a first start would create. It writes
 * nothing, so a refused start leaves no trace. Throws the FatalError CONFIG_INVALID if the cluster
 * has more nodes than requested, and DATA_FOREIGN if the directory is not binraft's.
 */
export function planLocalCluster(options: LocalClusterOptions): LocalCluster {
  const { directory, basePort } = options;
  const identity = clusterIdentity(options);
  // The password is stored as the first line of a file.
  if (options.appPassword !== null && !/^[^\r\n]+$/.test(options.appPassword)) {
    throw new FatalError('CONFIG_INVALID', '--app-password must be one line, and not empty');
  }
  const { tickMs } = options;
  if (tickMs !== null && (tickMs < tickMsMin || tickMs > tickMsMax)) {
    const message = `--tick-ms is ${tickMs}; allowed: ${tickMsMin} to ${tickMsMax}`;
    throw new FatalError('CONFIG_INVALID', message);
  }
  const highestPort = localPorts(basePort, identity.nodes).grpc;
  if (highestPort > portMax) {
    const message = `--base-port is ${basePort}; allowed: at most ${basePort - highestPort + portMax}`;
    throw new FatalError('CONFIG_INVALID', message);
  }
  const nodes = Array.from({ length: identity.nodes }, (_, index): LocalNode => {
    const id = `n${index + 1}`;
    return {
      id,
      ports: localPorts(basePort, index + 1),
      configPath: join(directory, id, 'node.yaml'),
      logPath: join(directory, id, 'node.log'),
    };
  });
  const appPasswordPath = join(directory, 'app.password');
  return {
    directory,
    clusterId: identity.clusterId,
    nodes,
    memberCount: identity.members ?? identity.nodes,
    appPasswordPath,
  };
}

/** Creates the directory if needed. Throws the FatalError DATA_NOT_WRITABLE or DISK_FULL. */
export function makeClusterDirectory(directory: string): void {
  writing(directory, () => makeDirectory(directory));
}

/** Writes the planned identity, the secrets (mode 600) and each `node.yaml`, at every start. */
export function writeLocalCluster(cluster: LocalCluster, options: LocalClusterOptions): void {
  const { directory, clusterId, nodes, memberCount } = cluster;
  const identityPath = join(directory, identityFile);
  const isNew = !existsSync(identityPath);
  const configs = nodes.map((node, at) => {
    const written =
      at < memberCount
        ? nodeConfig(options, clusterId, nodes.slice(0, memberCount), node)
        : { ...nodeConfig(options, clusterId, nodes, node), newcomer: true };
    // An added node inherits the user's additions to the first node's settings.
    const isAdded = at >= memberCount && !existsSync(node.configPath);
    const config = withKeptSettings((isAdded ? (nodes[0] ?? node) : node).configPath, written);
    return { node, config: isNew ? joined(config, newClusterDefaults(nodes.length)) : config };
  });
  writing(directory, () => {
    if (isNew) keepSecret(join(directory, administratorFile), null);
    if (isNew || memberCount < nodes.length) writeClusterIdentity(cluster);
    keepSecret(join(directory, secretFile), null);
    keepSecret(cluster.appPasswordPath, options.appPassword);
    keepSecret(join(directory, 'binlog.password'), null);
    for (const { node, config } of configs) {
      makeDirectory(join(directory, node.id));
      replaceFileSync(node.configPath, `${configHead}${stringify(config)}`);
    }
  });
}

export function writeClusterIdentity({
  directory,
  clusterId,
  nodes,
  memberCount: members,
}: LocalCluster): void {
  const identity: ClusterIdentity = {
    clusterId,
    nodes: nodes.length,
    ...(members < nodes.length && { members }),
  };
  writing(directory, () =>
    replaceFileSync(join(directory, identityFile), `${JSON.stringify(identity, null, 2)}\n`),
  );
}

/** Writes the `ca.pem` with which clients verify the nodes, and returns its path. */
export async function writeClusterAuthority(
  { directory, clusterId }: LocalCluster,
  secrets: ClusterSecrets = readSecrets(join(directory, secretFile)),
): Promise<string> {
  const { current, old } = await authoritiesOf(secrets, (one) => clusterAuthority(one, clusterId));
  return await writeAuthority(directory, current, old).catch((cause: unknown) => {
    throw writeError(directory, cause);
  });
}

const secretPollMs = 1000;

/** Writes `ca.pem` now, and again whenever the cluster secret changes. */
export async function keepClusterAuthority(
  cluster: LocalCluster,
  clock: Clock,
): Promise<Disposable & { readonly path: string }> {
  const secretPath = join(cluster.directory, secretFile);
  let written = readSecrets(secretPath);
  const path = await writeClusterAuthority(cluster, written);
  const update = async (): Promise<void> => {
    const secrets = readSecrets(secretPath);
    if (isDeepStrictEqual(secrets, written) || !mayChange(written, secrets)) return;
    await writeClusterAuthority(cluster, secrets);
    written = secrets;
  };
  // `binraft status` reports a secret that cannot be read, and a full disk.
  const stop = poll(clock, { everyMs: secretPollMs }, () => update().catch(() => undefined));
  return { path, [Symbol.dispose]: stop };
}

interface ClusterIdentity {
  readonly clusterId: string;
  readonly nodes: number;
  /** How many nodes are members; present only while nodes are being added. */
  readonly members?: number;
}

function clusterIdentity(options: LocalClusterOptions): ClusterIdentity {
  const { directory, nodeCount } = options;
  const wanted = nodeCount ?? defaultNodeCount;
  if (!nodeCounts.includes(wanted)) {
    throw new FatalError(
      'CONFIG_INVALID',
      `--nodes is ${wanted}; allowed: ${nodeCounts.join(', ')}`,
    );
  }
  const found = readIdentity(join(directory, identityFile));
  if (found === null) return { clusterId: randomUUID(), nodes: wanted };
  if (nodeCount === null || nodeCount === found.nodes) return found;
  if (nodeCount > found.nodes) return { members: found.nodes, ...found, nodes: nodeCount };
  throw new FatalError(
    'CONFIG_INVALID',
    `${directory} holds a cluster of ${found.nodes} nodes, --nodes asks for ${nodeCount}; ` +
      'leave the option out, or give another --data-dir',
  );
}

/** Null when there is none yet. */
function readIdentity(path: string): ClusterIdentity | null {
  let found: unknown;
  try {
    found = JSON.parse(readFileSync(path, 'utf8'));
  } catch (cause) {
    if (codeOf(cause) === 'ENOENT') return null;
    const message = `${path} cannot be read: ${messageOf(cause)}; give another --data-dir`;
    throw new FatalError('DATA_FOREIGN', message, { cause });
  }
  if (typeof found === 'object' && found !== null && 'clusterId' in found && 'nodes' in found) {
    const { clusterId, nodes } = found;
    const isKnown = typeof nodes === 'number' && nodeCounts.includes(nodes);
    const growth = 'members' in found && { members: Number(found.members) };
    if (typeof clusterId === 'string' && isKnown) return { clusterId, nodes, ...growth };
  }
  throw new FatalError('DATA_FOREIGN', `${path} names no cluster; give another --data-dir`);
}

/** Keeps an existing secret unless a value is given, and generates one the first time. */
function keepSecret(path: string, given: string | null): void {
  if (given === null && existsSync(path)) return;
  replaceFileSync(path, `${given ?? randomBytes(18).toString('base64url')}\n`);
}

function writing<Result>(directory: string, write: () => Result): Result {
  try {
    return write();
  } catch (cause) {
    throw writeError(directory, cause);
  }
}

function writeError(directory: string, cause: unknown): FatalError {
  const reason = codeOf(cause) === 'ENOSPC' ? 'DISK_FULL' : 'DATA_NOT_WRITABLE';
  const message = `cannot write to the data directory ${directory}: ${messageOf(cause)}`;
  return new FatalError(reason, message, { cause });
}

function nodeConfig(
  options: LocalClusterOptions,
  clusterId: string,
  nodes: readonly LocalNode[],
  self: LocalNode,
): Readonly<Record<string, unknown>> {
  const { ports } = self;
  return {
    clusterId,
    node: self.id,
    members: nodes.map((node) => ({
      id: node.id,
      host: loopback,
      raftPort: node.ports.raft,
      adminPort: node.ports.admin,
      forwardReadWritePort: node.ports.forwardReadWrite,
      forwardReadOnlyPort: node.ports.forwardReadOnly,
    })),
    reads: options.reads,
    ...(options.tickMs !== null && { timings: { tickMs: options.tickMs } }),
    dataDirectory: '.',
    listen: {
      host: loopback,
      readWritePort: ports.readWrite,
      readOnlyPort: ports.readOnly,
      binlogPort: ports.binlog,
      grpcPort: ports.grpc,
    },
    mysql: { mysqld: options.mysqld, port: ports.mysql, adminPort: ports.mysqlAdmin },
    accounts: {
      clusterSecretFile: `../${secretFile}`,
      app: { user: 'app', passwordFile: '../app.password' },
      binlog: { user: 'binlog', passwordFile: '../binlog.password' },
    },
  };
}
