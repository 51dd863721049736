import type { AdminHost } from '../admin/admin-server.ts';
import type { Clock } from '../base/clock.ts';
import { addressText } from '../base/host.ts';
import type { Logger } from '../base/logger.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { CommitTimings } from '../mysql-bridge/intake/commit-timings.ts';
import type { NodeProxy } from '../proxy/node-proxy.ts';
import type { ProxyOptions } from '../proxy/options.ts';
import { logIndex } from '../raft/core/types.ts';
import type { NodeConfig } from './config/config-schema.ts';
import type { OwnCertificates } from './identity/own-certificates.ts';
import { latencyReport } from './status/latency-report-view.ts';
import { packageVersion } from './version.ts';
import { proxyOptions } from './wiring/proxy-options.ts';
import { ownMember } from './wiring/raft-wiring.ts';

// What a witness and a stand-in have in common: ports and a status, and no MySQL.

export interface ServerlessParts {
  readonly config: NodeConfig;
  readonly configFile: string | null;
  readonly certificates: OwnCertificates;
  readonly clock: Clock;
  readonly logger: Logger;
}

export const noServer = {
  standstill: null,
  rebuild: 'none',
  health: 'down',
  version: '',
  pid: null,
  gtidExecuted: '',
  appliedIndex: 0,
  entriesBehind: 0,
  logHash: '',
  logHashIndex: 0,
  unackedTransactions: 0,
} as const;

/** For a proxy that passes every client on. */
export function passingProxy({
  config,
  certificates,
  clock,
  logger,
}: ServerlessParts): ProxyOptions {
  return {
    ...proxyOptions(config, ownMember(config)),
    tls: certificates.identity,
    nodeCredentials: certificates.credentials,
    // Nothing is served here, so nobody asks.
    host: { readIndex: () => Promise.resolve(logIndex(0)), leaseUntilMs: () => 0 },
    killConnections: () => Promise.resolve(),
    readAccounts: () => Promise.resolve([]),
    ...{ clock, logger },
  };
}

/** Answers questions, and refuses orders for this reason. */
export function serverlessHost(
  status: () => NodeStatus,
  {
    proxy,
    clock,
    reason,
  }: { readonly proxy: NodeProxy; readonly clock: Clock; readonly reason: string },
): AdminHost {
  const timings = new CommitTimings({ clock, onAck: () => undefined });
  const refused = { outcome: 'refused', reason } as const;
  return {
    status,
    sessions: () => proxy.sessions(),
    latency: () => {
      const { node, raft, uptimeMs } = status();
      return latencyReport({
        node,
        raft,
        uptimeMs,
        timings: timings.snapshot(),
        ackToClient: proxy.timings.snapshot(),
      });
    },
    transfer: (to) => Promise.resolve({ ...refused, from: status().node, to, durationMs: 0 }),
    changeMembers: () => Promise.resolve(refused),
    requireTls: () => Promise.resolve(refused),
    // No server runs here that a statement could be kept from.
    heedStatements: () => undefined,
  };
}

export function serverlessStatus(
  { config, configFile, certificates, clock }: ServerlessParts,
  { proxy, startedMs }: { readonly proxy: NodeProxy; readonly startedMs: number },
): Omit<NodeStatus, 'mysql' | 'raft'> {
  const { listen, mysql, accounts, dataDirectory } = config;
  const { secretCheck, oldSecretCheck } = certificates.secretStatus;
  const self = ownMember(config);
  return {
    node: config.node,
    clusterId: config.clusterId,
    version: packageVersion,
    pid: process.pid,
    uptimeMs: Math.round(clock.monotonicMs() - startedMs),
    proxy: { ...proxy.counts(), isGateOpen: false },
    ports: {
      readWrite: listen.readWritePort,
      readOnly: listen.readOnlyPort,
      binlog: listen.binlogPort,
      raft: self.raftPort,
      admin: self.adminPort,
      mysql: mysql.port,
    },
    secretCheck,
    ...(oldSecretCheck !== undefined && { oldSecretCheck }),
    admin: addressText(self.host, self.adminPort),
    files: {
      config: configFile,
      data: dataDirectory,
      clusterSecret: accounts.clusterSecretFile,
      mysqldLog: `${dataDirectory}/mysql/log/mysqld.log`,
    },
  };
}
