import { ownAddress } from '../../base/host.ts';
import type { Logger } from '../../base/logger.ts';
import type { BridgeOptions } from '../../mysql-bridge/replication/role/bridge-parts.ts';
import type { NamedAccounts } from '../config/account-files.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { ensureTimeZones, type TimeZonesOptions } from '../time-zones.ts';
import { replicaUser } from './proxy-options.ts';

/** The settings of the bridge, from `node.yaml`. */
export function bridgeOptions(
  config: NodeConfig,
  context: TimeZonesOptions & {
    readonly accounts: NamedAccounts;
    readonly replicaPassword: string;
    readonly logger: Logger;
  },
): BridgeOptions {
  return {
    source: {
      host: ownAddress(config.listen.host),
      port: config.listen.binlogPort,
      user: replicaUser,
      password: context.replicaPassword,
    },
    appAccount: context.accounts.app,
    administrator: context.accounts.administrator,
    binlogAccount: context.accounts.binlog,
    ...(config.mysql.timeZones && { prepare: () => ensureTimeZones(context) }),
    probeTimeoutMs: config.mysql.probeTimeoutMs,
    diskTimeoutMs: config.mysql.diskTimeoutMs,
    transferDeadlineMs: config.transferDeadlineMs,
    readerHoldMs: config.mysql.readerHoldMs,
  };
}
