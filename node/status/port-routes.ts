import { dataRules } from '../../mysql-bridge/consistency/repair/core/data-states.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import type { RoleState } from '../../mysql-bridge/replication/role/core/role-types.ts';
import type { Freshness } from '../../mysql-bridge/replication/role/freshness.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import type { Raft } from '../../raft/raft-api.ts';
import type { ClusterStatus } from '../cluster/status/node-status.ts';
import { isFitForReads, serverHealthOf } from '../cluster/status/server-health.ts';
import type { ControlPlane, NodeShell } from '../shell.ts';
import { IsolationWatch } from './isolation-watch.ts';
import { proxyView } from './proxy-view.ts';

export interface PortRoutesOptions {
  readonly shell: Pick<NodeShell, 'clock' | 'config' | 'forwardingFaults' | 'logger'>;
  readonly raft: Pick<Raft, 'abdicate' | 'status'>;
  readonly control: Pick<ControlPlane, 'peers' | 'watch'>;
  /** Null on a witness. */
  readonly freshness: Pick<Freshness, 'lagMs' | 'onChange'> | null;
  /** Absent on a witness. */
  readonly bridge?: Pick<Bridge, 'condition' | 'dataState'>;
  /** The view may have changed for another reason than Raft or the role of the server. */
  readonly onChange: () => void;
}

/** Keeps track of which replicas are fit and whether this node is cut off, for `proxyView`. */
export class PortRoutes {
  readonly #options: PortRoutesOptions;
  readonly #isolation: IsolationWatch;
  /** By node, as of the latest poll. */
  #fitness: ReadonlyMap<string, boolean> = new Map();
  #isLocalFit = false;

  constructor(options: PortRoutesOptions) {
    const { control, freshness, onChange, raft } = options;
    const { clock, config, logger } = options.shell;
    this.#options = options;
    this.#isolation = new IsolationWatch({
      config,
      raft: () => raft.status,
      abdicate: (reason) => raft.abdicate(reason),
      peers: control.peers,
      onChange,
      clock,
      logger,
    });
    control.watch.subscribe((cluster) => this.#observeCluster(cluster));
    freshness?.onChange(() => this.#observeLag(freshness.lagMs));
  }

  /** Where the two ports lead now, while the local server has this role. */
  view(role: RoleState): ProxyView {
    const { control, raft, shell } = this.#options;
    const { config } = shell;
    this.#isolation.observeLeader(raft.status.leaderId);
    return proxyView({
      self: config.node,
      members: config.members,
      mysqlPort: config.mysql.port,
      raft: raft.status,
      role,
      reason: control.watch.reason,
      isLocalFit: this.#isLocalFit,
      fitness: this.#fitness,
      forwardingFaults: shell.forwardingFaults,
      leaderLoss: this.#isolation.loss,
      isPatient: this.#isolation.isPatient,
    });
  }

  close(): void {
    this.#isolation.close();
  }

  #observeCluster({ nodes }: ClusterStatus): void {
    const lagMaxMs = this.#options.shell.config.proxy.replicaLagMaxMs;
    this.#fitness = new Map(
      nodes.map((member) => [
        member.id,
        member.kind === 'reached' && isFitForReads(serverHealthOf(member.status), lagMaxMs),
      ]),
    );
    this.#options.onChange();
  }

  #observeLag(lagMs: number | null): void {
    const { bridge, shell } = this.#options;
    const isHung = bridge?.condition.fault?.kind === 'no-answer';
    const mayServe = bridge !== undefined && dataRules[bridge.dataState].mayServe === 'yes';
    const isCurrent = lagMs !== null && lagMs <= shell.config.proxy.replicaLagMaxMs;
    const isFit = isCurrent && !isHung && mayServe;
    if (isFit === this.#isLocalFit) return;
    this.#isLocalFit = isFit;
    this.#options.onChange();
  }
}
