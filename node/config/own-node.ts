import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { ownAddress } from '../../base/host.ts';
import { validateNodeConfig } from './config.ts';
import type { NodeConfig } from './config-schema.ts';
import { environment } from './environment.ts';
import { ownMember } from './own-member.ts';

/** The default directory of a host's node. */
export const hostDirectory = '/var/lib/binraft';
/** The paths at which a command searches for its host's `node.yaml`, in order. */
export const usualConfigFiles: readonly string[] =
  environment.configFile === undefined
    ? ['node.yaml', `${hostDirectory}/node.yaml`]
    : [environment.configFile];

/** The `node.yaml` of this host; null if there is none, or this user may not access it. */
export function findConfigFile(): string | null {
  return usualConfigFiles.map((path) => resolve(path)).find(existsSync) ?? null;
}

/** The admin port of this host's node; null when there is no `node.yaml` that says it. */
export function ownAdminAddress(): { readonly host: string; readonly port: number } | null {
  const file = findConfigFile();
  if (file === null) return null;
  try {
    const { config } = validateNodeConfig(file);
    return config && adminAddressOf(config);
  } catch {
    // This user cannot read the file, so the caller tries the default port.
    return null;
  }
}

/** The address of the admin port for a program on the node's own machine. */
export function adminAddressOf(config: NodeConfig): {
  readonly host: string;
  readonly port: number;
} {
  return { host: ownAddress(config.listen.host), port: ownMember(config).adminPort };
}

/** Returns the given or the default `node.yaml`. It is a usage error if there is neither. */
export function configFileOf(named: string | undefined, command: Command): string {
  const file = named === undefined ? findConfigFile() : resolve(named);
  if (file !== null) return file;
  const paths = usualConfigFiles.join(', and no ');
  const ways = '`binraft init` and `binraft join` create one; for another path, give --config';
  return command.error(`error: there is no ${paths}: ${ways}`);
}
