import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { replaceFileSync } from '../../base/durable-files.ts';
import { readPassword, readSecret } from '../../node/config/secret-files.ts';
import { derivePassword } from '../../node/identity/secrets.ts';
import {
  type LocalClusterOptions,
  type LocalNode,
  localPorts,
  makeClusterDirectory,
  planLocalCluster,
  writeClusterAuthority,
  writeLocalCluster,
} from '../setup/local-cluster.ts';

export interface NodeHosts {
  /** The address on which the node listens, and which clients use. */
  readonly host: string;
  /** The address that the other nodes use. It differs if a proxy is in between. */
  readonly peerHost: string;
}

export interface ScratchNode extends LocalNode, NodeHosts {
  readonly directory: string;
  readonly readWritePort: number;
  readonly readOnlyPort: number;
  readonly adminPort: number;
}

export interface ScratchLayout extends Omit<LocalClusterOptions, 'appPassword' | 'reads'> {
  /** Fields to add to each `node.yaml`, by section. */
  readonly settings?: Readonly<Record<string, object>>;
  hosts(id: string): NodeHosts;
}

export interface ScratchFiles<Node extends ScratchNode = ScratchNode> {
  readonly nodes: readonly Node[];
  readonly appPassword: string;
  /** The bearer token of the admin ports. */
  readonly adminPassword: string;
}

/** Writes the secrets and configurations as `binraft up` does, with the addresses of `hosts`. */
export async function writeScratchFiles(layout: ScratchLayout): Promise<ScratchFiles> {
  const local: LocalClusterOptions = { ...layout, appPassword: null, reads: 'read-index' };
  const cluster = planLocalCluster(local);
  makeClusterDirectory(layout.directory);
  writeLocalCluster(cluster, local);
  for (const node of cluster.nodes) adjustConfig(node, layout);
  await writeClusterAuthority(cluster);
  return {
    nodes: cluster.nodes.map((_, index) => scratchNode(index + 1, layout)),
    appPassword: readPassword(cluster.appPasswordPath),
    adminPassword: derivePassword(readSecret(join(layout.directory, 'cluster.secret')), 'admin'),
  };
}

export function scratchNode(
  number: number,
  layout: Pick<ScratchLayout, 'directory' | 'basePort' | 'hosts'>,
): ScratchNode {
  const id = `n${number}`;
  const directory = join(layout.directory, id);
  const ports = localPorts(layout.basePort, number);
  return {
    id,
    directory,
    ports,
    ...layout.hosts(id),
    configPath: join(directory, 'node.yaml'),
    logPath: join(directory, 'node.log'),
    readWritePort: ports.readWrite,
    readOnlyPort: ports.readOnly,
    adminPort: ports.admin,
  };
}

function adjustConfig(
  { id, configPath }: LocalNode,
  { hosts, settings = {} }: ScratchLayout,
): void {
  const config = parse(readFileSync(configPath, 'utf8'));
  for (const member of config.members) member.host = hosts(member.id).peerHost;
  config.listen.host = hosts(id).host;
  // Loading the time zones takes seconds, and no workload needs them.
  config.mysql.timeZones = false;
  for (const [section, fields] of Object.entries(settings))
    config[section] = { ...config[section], ...fields };
  replaceFileSync(configPath, stringify(config));
}
