import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { PeerAccess } from '../../admin/client/peer-request.ts';
import { ownAddress } from '../../base/host.ts';
import { peerAccess } from '../identity/admin-access.ts';
import { makeNodeCredentials } from '../identity/node-credentials.ts';
import { ownMember } from '../wiring/raft-wiring.ts';
import { judgeNodeConfig } from './config.ts';
import type { NodeConfig } from './config-schema.ts';
import { environment } from './environment.ts';
import { readSecrets } from './secret-files.ts';

/** Where a host keeps the files of its node, unless they are in the current folder. */
export const hostFolder = '/var/lib/binraft';
/** Where a command looks for the node of its host, in this order. */
export const usualConfigFiles: readonly string[] =
  environment.configFile === undefined
    ? ['node.yaml', `${hostFolder}/node.yaml`]
    : [environment.configFile];

/** The `node.yaml` of this host; null when there is none, or this user may not look. */
export function findConfigFile(): string | null {
  return usualConfigFiles.map((path) => resolve(path)).find(existsSync) ?? null;
}

/** The admin port of this host's node; null when there is no `node.yaml` that says it. */
export function ownAdminAddress(): { readonly host: string; readonly port: number } | null {
  const file = findConfigFile();
  if (file === null) return null;
  try {
    const { config } = judgeNodeConfig(file);
    return config && adminAddressOf(config);
  } catch {
    // Not to be read by this user: who asks is told that no node answers at the default port.
    return null;
  }
}

/** As a program on the node's own machine reaches it. */
export function adminAddressOf(config: NodeConfig): {
  readonly host: string;
  readonly port: number;
} {
  return { host: ownAddress(config.listen.host), port: ownMember(config).adminPort };
}

/** How this host asks nodes as one of them. Rejects when it cannot read the cluster secret. */
export async function accessOfHost(config: NodeConfig): Promise<PeerAccess> {
  const secrets = readSecrets(config.accounts.clusterSecretFile);
  const credentials = await makeNodeCredentials({ ...config, ...secrets });
  return peerAccess(config, { ...secrets, identity: null, credentials });
}

/** Wrong usage when none is named and none is where it usually is. */
export function configFileOf(named: string | undefined, command: Command): string {
  const file = named === undefined ? findConfigFile() : resolve(named);
  if (file !== null) return file;
  const places = usualConfigFiles.join(', and no ');
  const ways = '`binraft init` and `binraft join` create one; for another path, give --config';
  return command.error(`error: there is no ${places}: ${ways}`);
}
