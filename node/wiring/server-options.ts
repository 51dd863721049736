import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { defaultTuning } from '../../mysql-bridge/server/config/server-config.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import type { MysqldOptions } from '../../mysql-bridge/server/options/mysqld-options.ts';
import { chosenOptions } from '../../mysql-bridge/server/options/option-names.ts';
import { abandonedStatementsMax } from '../../proxy/worker/abandoned-statements.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import type { ClusterSecrets } from '../config/secret-files.ts';
import { dataPath } from '../directory/layout.ts';
import { derivePasswordKey } from '../identity/password-key.ts';
import { derivePassword, deriveServerId } from '../identity/secrets.ts';
import { uuidPrefixOf } from '../identity/uuid-prefix.ts';
import { internalUser } from './proxy-options.ts';

/** The rest is for the node, the administrator's reserve, and connections that are ending. */
const spareConnections = abandonedStatementsMax + 150;

/** A start fails after this long without progress. */
const startTimeoutMs = 10 * 60 * 1000;

/** The options of the node's mysqld, from `node.yaml`. */
export function serverOptions(
  config: NodeConfig,
  context: {
    readonly installation: MySqlInstallation;
    readonly secrets: ClusterSecrets;
    /** See `MysqldOptions.identity`. */
    readonly identity: string | null;
    readonly addressKey?: string | undefined;
    readonly clock: Clock;
    readonly logger: Logger;
  },
): MysqldOptions {
  const {
    secrets: { secret, oldSecret },
    ...others
  } = context;
  const { redoLogMiB, options } = config.mysql;
  const hasOwnKey = chosenOptions(options).has('caching_sha2_password_private_key_path');
  let key: Promise<string> | undefined;
  const passwordKey = (): Promise<string> => {
    key ??= derivePasswordKey(secret, config.clusterId);
    return key;
  };
  return {
    ...others,
    directory: dataPath(config.dataDirectory, 'mysql'),
    port: config.mysql.port,
    adminPort: config.mysql.adminPort,
    serverId: deriveServerId(config.clusterId, config.node),
    uuidPrefix: uuidPrefixOf(config),
    account: {
      user: internalUser,
      password: derivePassword(secret, 'mysqld'),
      formerPassword: oldSecret && derivePassword(oldSecret, 'mysqld'),
    },
    secretFile: config.accounts.clusterSecretFile,
    passwordKey: hasOwnKey ? undefined : passwordKey,
    tuning: {
      ...defaultTuning,
      bufferPoolBytes: config.mysql.bufferPoolMiB * 1024 * 1024,
      ...(redoLogMiB !== null && { redoLogBytes: redoLogMiB * 1024 * 1024 }),
      maxConnections: 2 * config.proxy.sessionsMax + spareConnections,
      performanceSchema: config.mysql.statistics,
      extraOptions: extraOptions(config),
    },
    isLogCopied: config.mysql.logToStdout,
    startTimeoutMs,
  };
}

/** Returns `mysql.options` with all values as strings. */
export function extraOptions({
  mysql,
}: Pick<NodeConfig, 'mysql'>): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(mysql.options).map(([name, value]) => [name, String(value)]),
  );
}

/** The `proxy.sessionsMax` from which a server's `max_connections` follows by default. */
export function sessionsMaxOf(maxConnections: number): number {
  return maxConnections > spareConnections
    ? Math.floor((maxConnections - spareConnections) / 2)
    : maxConnections;
}
