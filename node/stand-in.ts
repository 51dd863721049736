import { AdminServer } from '../admin/admin-server.ts';
import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import { ClusterWatch } from '../cluster/cluster-watch.ts';
import { waitingRole } from '../cluster/status/cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from '../cluster/status/node-status.ts';
import type { OwnProblem } from '../cluster/status/problems.ts';
import { createProxy, type NodeProxy, type ProxyView } from '../proxy/index.ts';
import { emptyMembership } from '../raft/core/membership.ts';
import { logIndex, nodeId, term } from '../raft/core/types.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import { readAppAccount } from './config/config.ts';
import type { MemberConfig, NodeConfig } from './config/config-schema.ts';
import { adminAccess } from './identity/admin-access.ts';
import { OwnCertificates } from './identity/own-certificates.ts';
import { noServer, passingProxy, serverlessHost, serverlessStatus } from './serverless.ts';
import { systemSecrets } from './system-world.ts';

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
    this.#proxy = createProxy(passingProxy(options));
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
    const { config, problem } = this.#options;
    const since = new Date(this.#sinceMs).toISOString();
    return {
      ...serverlessStatus(this.#options, { proxy: this.#proxy, startedMs: this.#startedMs }),
      raft: noRaft(config.node),
      mysql: {
        ...noServer,
        role: waitingRole,
        reason: problem.text,
        since,
        complaints: [problem.text],
      },
      problems: [problem],
      refusals: [],
      writes: this.#watch.writes,
    };
  }

  #buildAdmin(): AdminServer {
    const { config, certificates, problem, clock, logger } = this.#options;
    const reason = `${config.node} cannot run now: ${problem.text}`;
    const { administrator } = config.accounts;
    const account = administrator && readAppAccount(administrator);
    return new AdminServer({
      listen: { host: config.listen.host, port: this.#self.adminPort },
      self: config.node,
      members: config.members,
      access: adminAccess(config, certificates, { administrator: () => account }),
      host: serverlessHost(() => this.status(), { proxy: this.#proxy, clock, reason }),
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
