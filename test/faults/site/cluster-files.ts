import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { readSecret } from '../../../node/config/secret-files.ts';
import { writePrivateFile } from '../../../node/directory/data-folder.ts';
import { derivePassword } from '../../../node/identity/secrets.ts';
import { usualMember } from '../../../node/member-book.ts';
import {
  type LocalClusterOptions,
  type LocalNode,
  localPorts,
  makeClusterFolder,
  planLocalCluster,
  writeClusterAuthority,
  writeLocalCluster,
} from '../../../tools/local/local-cluster.ts';
import { chosenMysqld } from '../../support/mysql-server.ts';
import type { FaultNode } from '../site.ts';

/** A minute of a run is a day in the life of a cluster. */
const usualSnapshots = { everyLogMiB: 1, everyHours: 1 / 60, kept: 1, heldLogMiB: 32 };

/** A machine with its place on the network, and the node on it. */
export interface SiteNode extends LocalNode, FaultNode {
  /** Of the last node that it was given to. */
  id: string;
  /** Where the other nodes reach it. */
  readonly peerHost: string;
}

/** Sections of `node.yaml` that differ from those of a usual fault run. */
export interface NodeSettings {
  readonly mysql?: Readonly<Record<string, number>>;
  readonly snapshots?: Readonly<Record<string, number>>;
}

export interface ClusterFilesOptions {
  readonly directory: string;
  readonly nodeCount: number;
  /** Machines behind those of the nodes, without a node. */
  readonly spareCount: number;
  readonly basePort: number;
  readonly tickMs: number | null;
  readonly confirmsOnce: boolean;
  readonly settings?: NodeSettings;
  hosts(id: string): { readonly host: string; readonly peerHost: string };
}

/**
 * Folder, secrets and configurations as `binraft up` writes them, each node with addresses of its
 * own.
 */
export async function writeClusterFiles(options: ClusterFilesOptions): Promise<{
  readonly machines: readonly SiteNode[];
  readonly appPassword: string;
  readonly adminPassword: string;
}> {
  const local: LocalClusterOptions = {
    directory: options.directory,
    nodeCount: options.nodeCount,
    appPassword: null,
    basePort: options.basePort,
    mysqld: chosenMysqld,
    reads: 'read-index',
    tickMs: options.tickMs,
  };
  makeClusterFolder(options.directory);
  const cluster = planLocalCluster(local);
  writeLocalCluster(cluster, local);
  for (const node of cluster.nodes) writeHosts(node, options);
  await writeClusterAuthority(cluster);
  const length = options.nodeCount + options.spareCount;
  return {
    machines: Array.from({ length }, (_, index) => machine(index + 1, options)),
    appPassword: readFileSync(cluster.appPasswordPath, 'utf8').trim(),
    adminPassword: derivePassword(readSecret(join(options.directory, 'cluster.secret')), 'admin'),
  };
}

function machine(number: number, options: ClusterFilesOptions): SiteNode {
  const id = `n${number}`;
  const directory = join(options.directory, id);
  const ports = localPorts(options.basePort, number);
  const { host, peerHost } = options.hosts(id);
  mkdirSync(directory, { recursive: true });
  return {
    ...{ id, directory, ports, host, peerHost, raftAddress: `${peerHost}:${ports.raft}` },
    ...{ configPath: join(directory, 'node.yaml'), logPath: join(directory, 'node.log') },
    ...{ readWritePort: ports.readWrite, readOnlyPort: ports.readOnly, adminPort: ports.admin },
  };
}

interface WrittenConfig {
  readonly members: readonly { readonly id: string; readonly host: string }[];
  readonly listen: { readonly host: string };
  readonly mysql: { readonly timeZones: boolean };
  readonly admin: { readonly openReads: string };
  readonly snapshots?: Readonly<Record<string, number>>;
}

function writeHosts(
  { id, configPath }: LocalNode,
  { confirmsOnce, hosts, settings }: ClusterFilesOptions,
): void {
  // What was written a moment ago.
  const config = parse(readFileSync(configPath, 'utf8')) as WrittenConfig;
  const placed: WrittenConfig = {
    ...config,
    members: config.members.map((member) => ({ ...member, host: hosts(member.id).peerHost })),
    listen: { ...config.listen, host: hosts(id).host },
    // Each rebuild would apply them again.
    mysql: { ...config.mysql, ...settings?.mysql, timeZones: false },
    // Whoever watches is on another host than the nodes.
    admin: { openReads: 'everywhere' },
    snapshots: settings?.snapshots ?? usualSnapshots,
    ...(confirmsOnce && { proxy: { confirmOnce: 'all' } }),
  };
  writePrivateFile(configPath, stringify(placed));
}

/** The `node.yaml` of a node that is to be added: but for its place, that of the first member. */
export function writeNewcomer(
  { id, host, ports, configPath }: SiteNode,
  members: readonly SiteNode[],
  snapshots: Readonly<Record<string, number>>,
): void {
  const model = parse(readFileSync(members[0]?.configPath ?? '', 'utf8')) as WrittenConfig;
  const { readWrite: readWritePort, readOnly: readOnlyPort, binlog: binlogPort } = ports;
  const config = {
    ...{ ...model, node: id, newcomer: true },
    members: members.map((one) =>
      usualMember(one.id, { host: one.peerHost, port: one.ports.raft }),
    ),
    listen: { host, readWritePort, readOnlyPort, binlogPort },
    mysql: { ...model.mysql, port: ports.mysql, adminPort: ports.mysqlAdmin },
    snapshots: { ...usualSnapshots, ...snapshots },
  };
  writePrivateFile(configPath, stringify(config));
}

/** All goes but `node.yaml`, `node.log` and what belongs to the machine. */
export function emptyDataFolder(node: { readonly directory: string }): void {
  const { log, mysql } = dataFolders(node);
  // Disks of their own may be mounted there: the folders stay, and so do the files that the disks
  // are in.
  for (const folder of [log, mysql]) empty(folder, () => false);
  empty(node.directory, (name) =>
    /^(?:node\.(?:yaml|log)|clock|(?:log|mysql)(?:\..+)?)$/.test(name),
  );
}

function empty(folder: string, isKept: (name: string) => boolean): void {
  for (const name of readdirSync(folder)) {
    if (!isKept(name)) rmSync(join(folder, name), { recursive: true, force: true });
  }
}

/** Where a node keeps what; the parts that a disk of their own can be put under. */
export function dataFolders(node: { readonly directory: string }): {
  readonly log: string;
  readonly mysql: string;
} {
  return { log: join(node.directory, 'log'), mysql: join(node.directory, 'mysql') };
}
