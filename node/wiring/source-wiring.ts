import { ownAddress } from '../../base/host.ts';
import type { Logger } from '../../base/logger.ts';
import type { PausableFeed } from '../../mysql-bridge/consistency/compare/pausable-feed.ts';
import type { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { Replay } from '../../mysql-bridge/replication/replay/replay.ts';
import type { SourceServerOptions } from '../../mysql-bridge/replication/source/source-server.ts';
import { requiresTls } from '../../mysql-bridge/server/config/login-policy.ts';
import { defaultTuning } from '../../mysql-bridge/server/config/server-config.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import {
  chosenOptions,
  hasLowerCaseNames,
} from '../../mysql-bridge/server/options/option-names.ts';
import { WayBackFeed } from '../changes/move/way-back-feed.ts';
import type { NamedAccounts } from '../config/account-files.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { deriveServerId, deriveUuid } from '../identity/secrets.ts';
import type { NodeRaft, NodeSource, World } from '../world.ts';
import type { IntakeHolder } from './bridge-wiring.ts';
import { internalUser, replicaUser } from './proxy-options.ts';
import { extraOptions } from './server-options.ts';

/** Who may use the binlog port, and where logins are recorded. */
export type SourceAccess = Required<
  Pick<SourceServerOptions, 'accounts' | 'audit' | 'consumers' | 'logins'>
>;

/** The binlog port of a node. */
export function buildSource(
  wiring: SourceAccess & {
    readonly config: NodeConfig;
    readonly world: World;
    readonly logger: Logger;
    readonly raft: NodeRaft;
    readonly ledger: TransactionLedger;
    readonly feed: PausableFeed;
    readonly replay: Replay | undefined;
    readonly intake: IntakeHolder;
    readonly installation: MySqlInstallation;
  },
): NodeSource {
  const { config, logger, world, raft, ledger, feed, intake, accounts } = wiring;
  const isTlsRequired = requiresTls(chosenOptions(config.mysql.options));
  return world.createSource({
    requiresTls: isTlsRequired,
    accounts,
    logins: wiring.logins,
    consumers: wiring.consumers,
    audit: wiring.audit,
    internalUser,
    raft,
    ledger,
    logger,
    listen: { ...config.listen, port: config.listen.binlogPort },
    primary: {
      endpoint: {
        kind: 'tcp',
        host: ownAddress(config.listen.host),
        port: config.listen.readWritePort,
        ...(isTlsRequired && { tls: { rejectUnauthorized: false } }),
      },
      loginTimeoutMs: config.proxy.failoverWaitMs + config.proxy.loginTimeoutMs,
      readIndex: () => raft.readIndexOfLeader(),
    },
    ownFeed: {
      serverId: deriveServerId(config.clusterId, config.node),
      ledger: feed,
      appliers: appliersOf(config),
      open: wiring.replay?.openFeed,
    },
    wayBackFeed: (wayBack) => (output) => new WayBackFeed(output, wayBack),
    formatDescription: () => intake.current?.formatDescription ?? null,
    // The same on every node: a stock replica that reconnects elsewhere finds the same source.
    serverUuid: deriveUuid(config.clusterId, 'source'),
    serverId: deriveServerId(config.clusterId, 'source'),
    chosenVariables: () => chosenVariablesOf(config),
    hasLeader: () => raft.status.leaderId !== null,
    version: wiring.installation.version,
    clock: world.clock,
  });
}

/** MySQL runs at least one applier thread, whatever the option says. */
function appliersOf(config: NodeConfig): number {
  const chosen = Number(chosenOptions(extraOptions(config)).get('replica_parallel_workers'));
  return Number.isSafeInteger(chosen) ? Math.max(1, chosen) : defaultTuning.replicaWorkers;
}

function chosenVariablesOf(config: NodeConfig): Readonly<Record<string, string>> {
  const chosen = chosenOptions(extraOptions(config));
  // MySQL also takes the number of a value, and its first letters.
  const isFull = /^[f1]/i.test(chosen.get('binlog_row_metadata') ?? 'FULL');
  return {
    binlog_row_metadata: isFull ? 'FULL' : 'MINIMAL',
    lower_case_table_names: hasLowerCaseNames(extraOptions(config)) ? '1' : '0',
  };
}

/** The accounts whose passwords the binlog port knows. The node's own parts share the first. */
export function sourceAccounts(
  { administrator, binlog }: Pick<NamedAccounts, 'administrator' | 'binlog'>,
  replicaPassword: string,
): SourceServerOptions['accounts'] {
  return [
    { user: replicaUser, password: replicaPassword },
    ...(binlog === null ? [] : [{ ...binlog, isConsumer: true }]),
    ...(administrator === null ? [] : [{ ...administrator, isConsumer: true, isRelayed: true }]),
  ];
}
