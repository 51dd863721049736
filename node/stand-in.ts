import { AdminServer } from '../admin/admin-server.ts';
import { waitingRole } from '../admin/cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from '../admin/node-status.ts';
import type { OwnProblem } from '../admin/problems.ts';
import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import { addressText } from '../base/host.ts';
import type { Logger } from '../base/logger.ts';
import { CommitTimings } from '../mysql-bridge/intake/commit-timings.ts';
import { createProxy, type NodeProxy, type ProxyView } from '../proxy/index.ts';
import { emptyMembership } from '../raft/core/membership.ts';
import { logIndex, nodeId, term } from '../raft/core/types.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import { adminAccess } from './admin-access.ts';
import { ClusterWatch } from './cluster-watch.ts';
import { readAppAccount } from './config.ts';
import type { MemberConfig, NodeConfig } from './config-schema.ts';
import { latencyReport } from './latency-report-view.ts';
import { OwnCertificates } from './own-certificates.ts';
import { proxyOptions } from './proxy-options.ts';
import { systemSecrets } from './system-world.ts';
import { packageVersion } from './version.ts';

export interface StandInOptions {
  readonly config: NodeConfig;
  readonly configFile: string;
  /** Why the node itself cannot run. */
  readonly problem: OwnProblem;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Options extends StandInOptions {
  readonly certificates: OwnCertificates;
}

/**
 * Has the ports of a node that cannot run now: says why to whoever asks for its status, and passes
 * clients on to nodes that serve. It touches no data, does not vote and stores nothing.
 */
export class StandIn {
  readonly #options: Options;
  readonly #self: MemberConfig;
  readonly #sinceMs: number;
  readonly #startedMs: number;
  readonly #proxy: NodeProxy;
  readonly #admin: AdminServer;
  readonly #watch: ClusterWatch;
  #cluster: ClusterStatus | null = null;
  #stopRenewals: (() => void) | null = null;

  private constructor(options: Options) {
    const { config, clock, logger } = options;
    const self = config.members.find((member) => member.id === config.node);
    assert(self !== undefined, 'the configuration names this node');
    this.#options = options;
    this.#self = self;
    this.#sinceMs = clock.wallMs();
    this.#startedMs = clock.monotonicMs();
    this.#proxy = createProxy({
      ...proxyOptions(config, self),
      tls: options.certificates.identity,
      nodeCredentials: options.certificates.credentials,
      // Nothing is served here, so nobody asks.
      host: { readIndex: () => Promise.resolve(logIndex(0)), leaseUntilMs: () => 0 },
      killConnections: () => Promise.resolve(),
      readAccounts: () => Promise.resolve([]),
      clock,
      logger,
    });
    this.#admin = this.#buildAdmin();
    this.#watch = new ClusterWatch({
      ask: async () => {
        this.#cluster = await this.#admin.cluster();
        return this.#cluster;
      },
      onLook: () => this.#proxy.setView(this.#view()),
      clock,
      logger,
    });
  }

  /** Rejects FatalError CONFIG_INVALID when the cluster secret cannot be read. */
  static async create(options: StandInOptions): Promise<StandIn> {
    const { config, clock, logger } = options;
    // Its disk may have no room for what clients verify nodes with.
    const world = systemSecrets(clock, null);
    const certificates = await OwnCertificates.make({ config, world, logger });
    return new StandIn({ ...options, certificates });
  }

  /** Rejects FatalError PORT_TAKEN. `close` is due in any case. */
  async open(): Promise<void> {
    await this.#proxy.open();
    await this.#admin.open();
    this.#stopRenewals = this.#options.certificates.keepFresh(({ identity, credentials }) =>
      this.#proxy.setCertificates({ tls: identity, nodeCredentials: credentials }),
    );
    void this.#watch.run();
  }

  async close(): Promise<void> {
    this.#stopRenewals?.();
    this.#watch.close();
    await this.#admin.close();
    await this.#proxy.close();
  }

  status(): NodeStatus {
    const { config, problem, configFile, certificates, clock } = this.#options;
    const { listen, mysql, accounts, dataDirectory } = config;
    const since = new Date(this.#sinceMs).toISOString();
    const { secretCheck, oldSecretCheck } = certificates.secretStatus;
    return {
      node: config.node,
      clusterId: config.clusterId,
      version: packageVersion,
      pid: process.pid,
      uptimeMs: Math.round(clock.monotonicMs() - this.#startedMs),
      raft: noRaft(config.node),
      mysql: {
        ...noServer,
        role: waitingRole,
        reason: problem.text,
        since,
        complaints: [problem.text],
      },
      proxy: { ...this.#proxy.counts(), isGateOpen: false },
      ports: {
        readWrite: listen.readWritePort,
        readOnly: listen.readOnlyPort,
        binlog: listen.binlogPort,
        raft: this.#self.raftPort,
        admin: this.#self.adminPort,
        mysql: mysql.port,
      },
      problems: [problem],
      refusals: [],
      secretCheck,
      ...(oldSecretCheck !== undefined && { oldSecretCheck }),
      writes: this.#watch.writes,
      admin: addressText(this.#self.host, this.#self.adminPort),
      files: {
        config: configFile,
        data: dataDirectory,
        clusterSecret: accounts.clusterSecretFile,
        mysqldLog: `${dataDirectory}/mysql/log/mysqld.log`,
      },
    };
  }

  #buildAdmin(): AdminServer {
    const { config, certificates, problem, clock, logger } = this.#options;
    const reason = `${config.node} cannot run now: ${problem.text}`;
    const timings = new CommitTimings({ clock, onAck: () => undefined });
    const { administrator } = config.accounts;
    const account = administrator && readAppAccount(administrator);
    return new AdminServer({
      listen: { host: config.listen.host, port: this.#self.adminPort },
      self: config.node,
      members: config.members,
      access: adminAccess(config, certificates, { administrator: () => account }),
      host: {
        status: () => this.status(),
        sessions: () => this.#proxy.sessions(),
        latency: () =>
          latencyReport({
            node: config.node,
            raft: noRaft(config.node),
            uptimeMs: clock.monotonicMs() - this.#startedMs,
            timings: timings.snapshot(),
            ackToClient: this.#proxy.timings.snapshot(),
          }),
        transfer: (to) =>
          Promise.resolve({ outcome: 'refused', reason, from: config.node, to, durationMs: 0 }),
        changeMembers: () => Promise.resolve({ outcome: 'refused', reason }),
        requireTls: () => Promise.resolve({ outcome: 'refused', reason }),
        // No server runs here that a statement could be kept from.
        heedStatements: () => undefined,
      },
      logger,
    });
  }

  /** To the node whose primary serves, and to any that has a replica. */
  #view(): ProxyView {
    const statuses = (this.#cluster?.nodes ?? []).flatMap((member) =>
      member.kind === 'reached' ? [member.status] : [],
    );
    const placeOf = (status: NodeStatus | undefined): MemberConfig | undefined =>
      this.#options.config.members.find(({ id }) => id === status?.node);
    const primary = placeOf(statuses.find(({ proxy }) => proxy.isGateOpen));
    const replica = placeOf(statuses.find(({ mysql }) => mysql.role === 'replica'));
    return {
      readWrite: remote(primary, 'forwardReadWritePort'),
      readOnly: remote(replica, 'forwardReadOnlyPort'),
      // Releases before TLS between nodes do not say it.
      plainNodes: statuses
        .filter(({ isTlsRequired }) => isTlsRequired === undefined)
        .map(({ node }) => nodeId(node)),
      reason: this.#watch.reason ?? this.#options.problem.text,
    };
  }
}

function remote(
  member: MemberConfig | undefined,
  port: 'forwardReadWritePort' | 'forwardReadOnlyPort',
): ProxyView['readWrite'] {
  if (member === undefined) return null;
  return { kind: 'remote', nodeId: nodeId(member.id), host: member.host, port: member[port] };
}

const noServer = {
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

/** What is in the log is not looked at: it may be what cannot be opened. */
function noRaft(id: string): RaftStatus {
  const none = logIndex(0);
  return {
    id: nodeId(id),
    role: 'follower',
    term: term(0),
    leaderId: null,
    firstIndex: logIndex(1),
    lastIndex: none,
    persistedIndex: none,
    commitIndex: none,
    appliedIndex: none,
    leaderReadyIndex: null,
    isTailDecided: false,
    isTransferring: false,
    installingIndex: null,
    peers: [],
    membership: emptyMembership,
    membershipIndex: none,
    memberKind: null,
    isRemoved: false,
    waitsFor: null,
  };
}
