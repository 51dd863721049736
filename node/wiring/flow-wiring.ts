import { dataRules } from '../../mysql-bridge/consistency/repair/core/data-states.ts';
import { Backlog } from '../../mysql-bridge/replication/flow/backlog.ts';
import { CommitFlowControl } from '../../mysql-bridge/replication/flow/flow-control.ts';
import type { RoleState } from '../../mysql-bridge/replication/role/core/role-types.ts';
import { witnessRole } from '../cluster/status/cluster-summary.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from '../cluster/status/node-status.ts';
import { serverHealthOf } from '../cluster/status/server-health.ts';
import type { NodeShell } from '../shell.ts';
import type { NodeStorage } from './storage-wiring.ts';

/** The state of this node's server, and whether its responses may leave. */
interface ServerState {
  readonly state: RoleState;
  readonly isGateOpen: boolean;
}

/** Flow control, with what it needs to know of this node and of the others. */
export class NodeFlow {
  readonly backlog: Backlog;
  readonly control: CommitFlowControl;
  /** The members that were unfit to lead when they last answered a poll. */
  readonly #unfit = new Set<string>();

  constructor(
    { config, clock, logger }: Pick<NodeShell, 'config' | 'clock' | 'logger'>,
    { raft, ledger }: Pick<NodeStorage, 'raft' | 'ledger'>,
    server: () => ServerState,
  ) {
    this.backlog = new Backlog({ log: raft, ledger });
    this.control = new CommitFlowControl({
      limitMs: 1000 * config.flowControl.limitSeconds,
      raft,
      backlog: this.backlog,
      role: () => roleOf(server()),
      mayLead: (id) => !this.#unfit.has(id),
      clock,
      logger,
    });
  }

  /** Call this with the result of each poll of all members. */
  observePoll(cluster: ClusterStatus): void {
    for (const status of reachedOf(cluster)) {
      if (mayLead(status)) this.#unfit.delete(status.node);
      else this.#unfit.add(status.node);
    }
  }
}

/** With the gate closed, commits that have bypassed semi-sync must reach the log at once. */
function roleOf({ state, isGateOpen }: ServerState): 'primary' | 'leaving' | 'other' {
  if (!isGateOpen) return 'other';
  return state.kind === 'primary' ? 'primary' : 'leaving';
}

/**
 * A poll is seconds old, so only lasting states count. Flow control itself detects stopped
 * replication.
 */
function mayLead(status: NodeStatus): boolean {
  const { data, drain, isElectable } = serverHealthOf(status);
  const isLastResort = dataRules[data].mayLead === 'last-resort';
  return status.mysql.role !== witnessRole && drain === 'none' && isElectable && !isLastResort;
}
