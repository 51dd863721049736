import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { replaceFileSync } from '../../../base/durable-files.ts';
import { smallLog } from '../../../cli/fault-test/nemesis/clone.ts';
import type { NodeHosts, ScratchNode } from '../../../cli/scratch/scratch-files.ts';
import { scratchNode, writeScratchFiles } from '../../../cli/scratch/scratch-files.ts';
import { usualMember } from '../../../node/member-book.ts';
import { type Settings, testSettings } from '../../support/cluster-settings.ts';
import { chosenMysqld } from '../../support/mysql-server.ts';
import type { FaultNode } from '../site.ts';

/** Most transactions of the workload `large` do not leave an absent node behind. */
export const usualSnapshots = { ...smallLog, heldLogMiB: 32 };

/** A machine with its network address, and the node on it. */
export interface SiteNode extends ScratchNode, FaultNode {
  /** The id of the latest node on this machine. */
  id: string;
}

/** Sections of `node.yaml` that differ from those of a usual fault run. */
export type NodeSettings = Settings & { readonly snapshots?: Readonly<Record<string, number>> };

export interface ClusterFilesOptions {
  readonly directory: string;
  readonly nodeCount: number;
  /** The number of extra machines without a node. */
  readonly spareCount: number;
  readonly basePort: number;
  readonly tickMs: number | null;
  readonly confirmsOnce: boolean;
  readonly settings?: NodeSettings;
  hosts(id: string): NodeHosts;
}

/**
 * Writes the directories, secrets and configurations as `binraft up` does, but with separate
 * addresses for each node.
 */
export async function writeClusterFiles(options: ClusterFilesOptions): Promise<{
  readonly machines: readonly SiteNode[];
  readonly appPassword: string;
  readonly adminPassword: string;
}> {
  const { appPassword, adminPassword } = await writeScratchFiles({
    ...options,
    mysqld: chosenMysqld,
    settings: testSettings({
      // The test reads the status from another host.
      admin: { openReads: 'everywhere' },
      snapshots: usualSnapshots,
      ...(options.confirmsOnce && { proxy: { confirmOnce: 'all' } }),
      ...options.settings,
    }),
  });
  const length = options.nodeCount + options.spareCount;
  return {
    machines: Array.from({ length }, (_, index) => machine(index + 1, options)),
    appPassword,
    adminPassword,
  };
}

function machine(number: number, options: ClusterFilesOptions): SiteNode {
  const node = scratchNode(number, options);
  mkdirSync(node.directory, { recursive: true });
  // Outside the data directory, the log loses nothing in a power cut.
  const logPath = `${node.directory}.log`;
  return { ...node, logPath, raftAddress: `${node.peerHost}:${node.ports.raft}` };
}

/**
 * Writes the `node.yaml` of a new node: that of the first member, with its own name and addresses.
 */
export function writeNewcomer(
  { id, host, ports, configPath }: SiteNode,
  members: readonly SiteNode[],
  snapshots: Readonly<Record<string, number>>,
): void {
  const model = parse(readFileSync(members[0]?.configPath ?? '', 'utf8'));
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
  replaceFileSync(configPath, stringify(config));
}

/** Takes effect at the node's next start. */
export function restoreCloneRate(node: { readonly directory: string }): void {
  const path = join(node.directory, 'node.yaml');
  const config = parse(readFileSync(path, 'utf8'));
  config.snapshots.mebibytesPerSecond = usualSnapshots.mebibytesPerSecond;
  replaceFileSync(path, stringify(config));
}

/** Removes everything except `node.yaml`. */
export function emptyDataDirectory(node: { readonly directory: string }): void {
  const { log, mysql } = dataDirectories(node);
  // Volumes may be mounted here, so the directories are kept.
  for (const directory of [log, mysql]) empty(directory, () => false);
  empty(node.directory, (name) => ['node.yaml', 'log', 'mysql'].includes(name));
}

function empty(directory: string, isKept: (name: string) => boolean): void {
  for (const name of readdirSync(directory)) {
    if (!isKept(name)) rmSync(join(directory, name), { recursive: true, force: true });
  }
}

/** The directories of a node on which a separate volume can be mounted. */
export function dataDirectories(node: { readonly directory: string }): {
  readonly log: string;
  readonly mysql: string;
} {
  return { log: join(node.directory, 'log'), mysql: join(node.directory, 'mysql') };
}
