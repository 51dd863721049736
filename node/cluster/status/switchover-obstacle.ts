import { isDisputing, mayReseed } from '../../../mysql-bridge/consistency/repair/core/verdict.ts';
import { takeOverMsMax } from '../../../mysql-bridge/replication/flow/backlog-limits.ts';
import type { NodeStatus } from './node-status.ts';
import {
  type Candidate,
  candidatesOf,
  isOutOfService,
  maySwitchOverAgainst,
  type RankReason,
  whyBetter,
} from './rank.ts';
import {
  couldLead,
  currentLagMsMax,
  isLagUnknown,
  readyInMs,
  serverHealthOf,
} from './server-health.ts';

// Why a switchover must not go to a node now. Pure.

export interface Obstacle {
  /** A `backlog` takes about the node's estimate, and a `passing` obstacle an unknown time. */
  readonly kind: 'backlog' | 'passing' | 'lasting';
  readonly text: string;
}

export interface Switchover {
  /** The nodes that answer. */
  readonly all: readonly NodeStatus[];
  /** The node that gives up leadership. */
  readonly self: string;
  /** The most time that the target may need before it can be the primary. */
  readonly takeOverMsMax: number;
  /** The target was asked for by name. */
  readonly isNamed: boolean;
}

/** Null also for a voter that does not answer, about which Raft decides. */
export function switchoverObstacle(id: string, switchover: Switchover): Obstacle | null {
  const { all, self } = switchover;
  const [primary, target] = [self, id].map((one) => all.find(({ node }) => node === one));
  if (primary?.raft.peers.some((peer) => peer.id === id && peer.kind === 'learner'))
    return lasting('it does not vote');
  if (target === undefined) return null;
  if (target.drain === 'stopping') return lasting('it is stopping');
  const disputes = primary?.verification?.disputes ?? [];
  // The primary compares all other tables before it orders the reseed, which can take long.
  const dispute = mayReseed(disputes) ? disputes.find(({ odd }) => odd.includes(id)) : undefined;
  const isChosen = switchover.isNamed && isDisputing(disputes, id);
  return (
    rankObstacle(id, switchover, isChosen) ??
    (dispute && passing(`it differs from the primary in ${dispute.name}, and will be reseeded`)) ??
    serverObstacle(target, switchover.takeOverMsMax)
  );
}

/** Why this replica could not take over soon if it had a vote; null if it could. */
export function takeOverObstacle(status: NodeStatus): string | null {
  if (isOutOfService(status)) return `it is ${status.drain}`;
  const lag = status.mysql.standstill ? null : lagObstacle(status, currentLagMsMax);
  return (lag ?? serverObstacle(status, currentLagMsMax))?.text ?? null;
}

/** A replica may need longer for a statement than its estimate says. */
export function lagObstacle(status: NodeStatus, lagMsMax: number): Obstacle | null {
  const health = serverHealthOf(status);
  const lagMs = health.lagMs ?? 0;
  // `serverObstacle` has a better text for an unknown lag.
  if (lagMs <= lagMsMax || isLagUnknown(health)) return null;
  return { kind: 'backlog', text: `it is ${Math.ceil(lagMs / 1000)} s behind` };
}

/** Refuses a target that would pass leadership on before it serves. */
function rankObstacle(id: string, { all, self }: Switchover, isChosen: boolean): Obstacle | null {
  const candidates = candidatesOf(all);
  const [own, target] = [self, id].map((one) => candidates.find(({ node }) => node === one));
  if (target === undefined) return null;
  // A drained node takes over only from a worse one, such as a primary with a newer MySQL.
  if (isOutOfService(target) && (own === undefined || whyBetter(target, own) === null))
    return lasting('it is drained');
  const texts = candidates.filter(couldLead).flatMap((other) => {
    const rule = whyBetter(other, target);
    if (rule === null || maySwitchOverAgainst(rule, target, isChosen)) return [];
    const counts = rule === 'older-mysql' ? other.isOk : readyInMs(other) <= takeOverMsMax;
    return counts ? (rankTexts(other)[rule] ?? []) : [];
  });
  return texts[0] === undefined ? null : lasting(texts[0]);
}

/** `serverObstacle` names a known fault of the data. */
function rankTexts({ node, mysqlVersion }: Candidate): Partial<Record<RankReason, string>> {
  return {
    'older-mysql': `MySQL ${mysqlVersion} of ${node} cannot replicate from a newer version`,
    'full-disk': `its disk is full, and ${node} has free space`,
    drained: 'it is drained',
    'slow-disk': `its disk is slow, and the disk of ${node} is not`,
    'data-in-doubt': 'its data is in doubt until `binraft check` or the primary has compared it',
  };
}

function serverObstacle(status: NodeStatus, backlogMsMax: number): Obstacle | null {
  const { role, reason, standstill, heldBy } = status.mysql;
  const health = serverHealthOf(status);
  const { phase, hang, takeOverMs } = health;
  if (standstill) {
    const text = `its replication has stopped at ${standstill.gtid}`;
    return standstill.kind === 'passing' ? passing(text) : lasting(text);
  }
  const roleText = phase === 'replica' ? null : `its MySQL is ${role}, ${reason}`;
  const text = dataFaultOf(status) ?? hang ?? roleText ?? heldBy;
  if (text) return phase === 'down' && role !== 'rebuilding' ? lasting(text) : passing(text);
  if (takeOverMs <= backlogMsMax)
    return isLagUnknown(health) ? passing('it has not caught up since its MySQL started') : null;
  const seconds = Math.ceil(takeOverMs / 1000);
  return { kind: 'backlog', text: `it has to apply the log for about ${seconds} s first` };
}

function dataFaultOf(status: NodeStatus): string | null {
  const { mysql, verification } = status;
  if (verification?.reseed) return `it is being reseeded, because ${verification.reseed.reason}`;
  if (serverHealthOf(status).data === 'differs') return 'its data differs, and will be repaired';
  return mysql.repair?.damage ?? null;
}

function lasting(text: string): Obstacle {
  return { kind: 'lasting', text };
}

function passing(text: string): Obstacle {
  return { kind: 'passing', text };
}
