import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { FatalError } from '../../base/fatal.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { readMembersFile } from '../../node/config/members-file.ts';
import { isWitness } from '../../node/config/own-member.ts';
import { recordedOptions } from '../../node/config/recorded-options.ts';
import { readSecrets } from '../../node/config/secret-files.ts';
import type { Predecessor } from '../../node/directory/predecessor-file.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import type { SurvivingNode } from '../restore/surviving-node.ts';

type Survivor = Pick<SurvivingNode, 'directory' | 'identity'>;
/** The surviving nodes, with the most recent data first. */
type Survivors = readonly [Survivor, ...Survivor[]];

/**
 * Describes the old cluster of these nodes, with the secret that a `node.yaml` names: `configFile`,
 * or a file in or above a data directory. Returns null if none is usable, because a lost secret
 * must not prevent recovery. Throws the FatalError CONFIG_INVALID for an unusable `configFile`.
 */
export function findPredecessor(nodes: Survivors, configFile: string | null): Predecessor | null {
  return fromConfig(nodes, configFile, (config) => predecessorBy(config, nodes));
}

/** The server options of these nodes, from a `node.yaml` that is found in the same way. */
export function findServerOptions(
  nodes: Survivors,
  configFile: string | null,
): MySqlOptions | null {
  return fromConfig(nodes, configFile, (config) => {
    const { options } = config.mysql;
    // A witness runs without options, so their absence says nothing about the servers.
    return isWitness(config) && Object.keys(options).length === 0 ? null : recordedOptions(options);
  });
}

function fromConfig<Found>(
  nodes: Survivors,
  configFile: string | null,
  read: (config: NodeConfig) => Found,
): Found | null {
  const { clusterId } = nodes[0].identity;
  const readFrom = (file: string): Found => {
    const config = readNodeConfig(file);
    if (config.clusterId !== clusterId)
      throw new FatalError('CONFIG_INVALID', `${file} is not of cluster ${clusterId}`);
    return read(config);
  };
  if (configFile !== null) return readFrom(configFile);
  const near = nodes.flatMap(({ directory }) => [directory, dirname(directory)]);
  for (const file of near.map((directory) => join(directory, 'node.yaml')).filter(existsSync)) {
    try {
      const found = readFrom(file);
      if (found !== null) return found;
    } catch (thrown) {
      if (!(thrown instanceof FatalError)) throw thrown;
    }
  }
  return null;
}

function predecessorBy(config: NodeConfig, nodes: Survivors): Predecessor {
  const { clusterId, node } = nodes[0].identity;
  // The surviving nodes are included, because their directories may be copies.
  const known = [
    ...nodes.flatMap(({ directory }) => readMembersFile({ dataDirectory: directory }).members),
    ...config.members,
  ];
  const members = known.filter(({ id }, at) => known.findIndex((one) => one.id === id) === at);
  return { clusterId, node, members, ...readSecrets(config.accounts.clusterSecretFile) };
}
