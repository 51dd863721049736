import { scaledDeadline } from '../../../base/deadline.ts';
import {
  type DataState,
  dataRules,
  dataStateOf,
  hasKnownFault,
} from '../../../mysql-bridge/consistency/repair/core/data-states.ts';
import {
  failoverMsMax,
  takeOverMsMax,
} from '../../../mysql-bridge/replication/flow/backlog-limits.ts';
import { isServerUp } from '../../../mysql-bridge/replication/role/core/role-servers.ts';
import type { DrainState, NodeStatus } from './node-status.ts';

// What the status of a node says about its MySQL server, and the jobs for which that is good
// enough. Pure.

/** A replica that is further behind gets no long read, and no vote for a transfer to its zone. */
export const currentLagMsMax: number = scaledDeadline(5000);

/** The roles from which a server becomes a replica by itself, with the data that it has. */
const startingRoles: readonly string[] = ['fencing', 'undecided', 'cutting', 'starting'];

export interface ServerHealth {
  /** A `changing` server runs, and is between two roles. */
  readonly phase: 'primary' | 'replica' | 'changing' | 'starting' | 'down';
  readonly data: DataState;
  readonly isVoter: boolean;
  readonly drain: DrainState;
  /** The node has no complaint, and knows a leader. */
  readonly isOk: boolean;
  /** How the server or its disk hangs; null if neither does. */
  readonly hang: string | null;
  /** It hangs, or shows the first sign of that. */
  readonly isUnwell: boolean;
  readonly hasFullDisk: boolean;
  /** It waits for a rebuild, or has not caught up after one. */
  readonly isRebuilding: boolean;
  /** False while the node leaves leadership to one with better data. */
  readonly isElectable: boolean;
  readonly takeOverMs: number;
  /** Infinite until a replica has measured it. Null for other servers. */
  readonly lagMs: number | null;
}

export function serverHealthOf(status: NodeStatus): ServerHealth {
  const { mysql, raft, verification, problems, drain } = status;
  const { role, repair, rebuild } = mysql;
  const hang = problems.find(({ code }) => code === 'server-hangs' || code === 'disk-fault');
  const isReplicationStopped = Boolean(mysql.standstill);
  const mayBeDamaged = mysql.isSuspect === true;
  return {
    phase: phaseOf(role),
    // A witness, or a node in degraded mode, has no MySQL and so no version of it.
    data:
      mysql.version === ''
        ? 'discarded'
        : dataStateOf({ role, isReplicationStopped, mayBeDamaged, repair, verification }),
    isVoter: raft.memberKind === 'voter',
    drain,
    isOk: mysql.health === 'ok',
    hang: hang?.text ?? null,
    isUnwell: hang !== undefined || mysql.isUnwell === true,
    hasFullDisk: status.space?.level === 'full',
    isRebuilding: rebuild !== 'none',
    isElectable: repair?.mayLead ?? !verification?.reseed,
    takeOverMs: 1000 * (mysql.takeOverSeconds ?? 0),
    lagMs: lagMsOf(mysql),
  };
}

function lagMsOf({ role, lagSeconds }: NodeStatus['mysql']): number | null {
  if (typeof lagSeconds === 'number') return 1000 * lagSeconds;
  return role === 'replica' && lagSeconds === null ? Number.POSITIVE_INFINITY : null;
}

/** Whether the server is a replica that has started, and does not know its lag yet. */
export function isLagUnknown({ lagMs }: ServerHealth): boolean {
  return lagMs === Number.POSITIVE_INFINITY;
}

/** How long writes would wait for this node. Nobody knows how long a start takes. */
export function readyInMs(health: ServerHealth): number {
  const isUnknown = health.phase === 'starting' || health.phase === 'down' || isLagUnknown(health);
  return isUnknown ? Number.POSITIVE_INFINITY : health.takeOverMs;
}

function phaseOf(role: string): ServerHealth['phase'] {
  if (role === 'primary' || role === 'replica') return role;
  if (isServerUp(role)) return 'changing';
  return startingRoles.includes(role) ? 'starting' : 'down';
}

/** Whether the node could be the primary, now or once it has started and caught up. */
export function couldLead({ isVoter, drain, phase, hang, data }: ServerHealth): boolean {
  const isAvailable = isVoter && drain !== 'stopping' && phase !== 'down' && hang === null;
  return isAvailable && dataRules[data].mayLead !== 'no';
}

/** Whether the replica would accept leadership, and serve within `msMax`. */
export function canTakeOver(health: ServerHealth, msMax: number = takeOverMsMax): boolean {
  const { phase, isElectable } = health;
  return couldLead(health) && phase === 'replica' && isElectable && readyInMs(health) <= msMax;
}

/** Whether it is worth killing a primary that hangs, to promote this replica. */
export function isHealthyStandby(health: ServerHealth): boolean {
  const { isOk, isUnwell, hasFullDisk } = health;
  return isOk && !isUnwell && !hasFullDisk && canTakeOver(health, failoverMsMax);
}

/** Whether the replica should get new read-only sessions. */
export function isFitForReads(health: ServerHealth, lagMsMax: number): boolean {
  const { phase, isOk, drain, data, lagMs } = health;
  const isServing = phase === 'replica' && isOk && drain === 'none';
  return isServing && dataRules[data].mayServe === 'yes' && (lagMs ?? 0) <= lagMsMax;
}

/** Whether a backup or an export may read this replica in place of the primary. */
export function isFitForLongReads(health: ServerHealth): boolean {
  const { data, isRebuilding, lagMs } = health;
  const isCurrent = lagMs !== null && isFitForReads(health, currentLagMsMax);
  return isCurrent && !isRebuilding && dataRules[data].mayBeCopied === 'yes';
}

/** Whether the replica can be cloned, or take a snapshot, in place of the primary. */
export function isFitForCopies({ phase, isRebuilding, data }: ServerHealth): boolean {
  return phase === 'replica' && !isRebuilding && !hasKnownFault(data);
}

/** A replica that differs is compared too, because only a comparison ends that state. */
export function isFitForComparisons(health: ServerHealth): boolean {
  const { phase, data } = health;
  const isReadable = data === 'differs' || !hasKnownFault(data);
  return phase === 'replica' && isReadable && readyInMs(health) <= takeOverMsMax;
}
