import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { poll } from '../base/poll.ts';
import { withinDeadline } from '../base/within-deadline.ts';
import { takeOverMsMax } from '../mysql-bridge/replication/flow/backlog-limits.ts';
import { writableTerm } from '../mysql-bridge/replication/role/core/role-machine.ts';
import type { HandOverCause, NodeDrain } from './cluster/drain.ts';
import {
  type AwaitedSuccessor,
  awaitedSuccessor,
  chooseSuccessor,
} from './cluster/status/successor.ts';
import { requestWarmUpMs } from './cluster/warm-up.ts';
import type { NodeParts } from './parts.ts';

/** How long a primary that is stopping waits for its successor to be verified. */
const verifyMsMax = scaledDeadline(3000);
/** The roles of a primary during a switchover, and how long they may last together. */
const switchingRoles: readonly string[] = ['quiescing', 'handing-over', 'resuming'];
const switchingMsMax = scaledDeadline(15_000);
/** In the last switchover before a stop, a statement or transaction may run for this long. */
const busyMsMax = scaledDeadline(1000);
const blockerPollMs = 200;

interface HandOverShell {
  readonly drain: Pick<NodeDrain, 'state'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Switches over to another node before a drain or a stop. See `DrainedParts.handOver`. */
export async function handOver(
  cause: HandOverCause,
  parts: NodeParts,
  shell: HandOverShell,
): Promise<string | null> {
  const { clock, logger } = shell;
  await untilSettled(parts, clock);
  if (cause === 'warm-and-drain') return await handOverForDrain(parts, shell, requestWarmUpMs);
  if (cause === 'drained') return await handOverForDrain(parts, shell, 0);
  if (cause === 'stopping') return await handOverForStop(parts, logger);
  // Clients may begin new long statements until the switchover holds them, so once is not enough.
  const stop = poll(clock, { everyMs: blockerPollMs }, () => endBlockers(parts, logger));
  return await handOverForStop(parts, logger).finally(stop);
}

/** Waits for the end of a switchover that has failed, or that a fault has begun. */
async function untilSettled({ bridge }: NodeParts, clock: Clock): Promise<void> {
  const isSettled = (): boolean => !switchingRoles.includes(bridge.state.kind);
  if (isSettled()) return;
  const settled = Promise.withResolvers<void>();
  const unsubscribe = bridge.onState(() => isSettled() && settled.resolve());
  await withinDeadline(settled.promise, switchingMsMax, clock);
  unsubscribe();
}

/**
 * The stop would end these sessions anyway, and by a failover. `KILL` does not release a commit
 * that waits for a majority (docs/internals/mysql-facts.md).
 */
async function endBlockers({ bridge, proxy }: NodeParts, logger: Logger): Promise<void> {
  const { sessions } = await proxy.listSessions();
  if (bridge.state.kind !== 'quiescing') return;
  const blockers = sessions.filter(
    ({ port, busyMs }) => port === 'read-write' && (busyMs ?? 0) > busyMsMax,
  );
  for (const { user, client, busyMs } of blockers)
    logger.warn('stop-ends-session', { user, client, busyMs });
  await bridge
    .killConnections(blockers.map(({ connectionId }) => connectionId))
    .catch((thrown) => logger.warn('kill-failed', { reason: messageOf(thrown) }));
}

async function handOverForDrain(
  parts: NodeParts,
  { drain, clock }: HandOverShell,
  warmMs: number,
): Promise<string | null> {
  const { local, operations } = parts.control;
  const leads = (): boolean => local.status().raft.role === 'leader';
  if (!leads()) return null;
  const { outcome, reason } = await operations.transfer(null, {
    isForwarded: true,
    warmMs,
    isWanted: () => drain.state === 'drained',
  });
  if (outcome === 'handed-over') return null;
  if (outcome === 'aborted') return reason;
  // The reaction to a fault may have overtaken this switchover.
  await untilSettled(parts, clock);
  return leads() ? reason : null;
}

/** The replica that a planned stop of this node should wait for; null if it need not wait. */
export async function successorToAwait(parts: NodeParts): Promise<AwaitedSuccessor | null> {
  const isPrimary = (): boolean => writableTerm(parts.bridge.state) !== null;
  if (!isPrimary()) return null;
  const { askedNode: self, nodes } = await parts.control.peers.status();
  return isPrimary() ? awaitedSuccessor(nodes, { self, takeOverMsMax }) : null;
}

/**
 * A switchover before a stop, when the wait for a successor is over. If none is ready, it takes
 * the one that is least behind, or leaves the choice to Raft: any successor is better than a
 * failover, even one that is not verified. Returns why this node still leads; null if it does not.
 */
async function handOverForStop(parts: NodeParts, logger: Logger): Promise<string | null> {
  const { bridge, verification } = parts;
  const isPrimary = (): boolean => bridge.state.kind === 'primary';
  if (!isPrimary()) return null;
  let target = await targetForStop(parts);
  const obstacle =
    target === null ? null : await verification.handOver.prepare(target, verifyMsMax);
  if (obstacle !== null) {
    logger.warn('stop-unverified', { reason: obstacle });
    target = await targetForStop(parts);
  }
  if (!isPrimary()) return null;
  const { outcome, reason } = await bridge.transfer(target);
  logger.info('transfer-before-stop', { outcome, reason });
  if (outcome === 'handed-over') await parts.proxy.drain.awaitForwarded();
  return outcome === 'handed-over' ? null : reason;
}

async function targetForStop({ control }: NodeParts): Promise<string | null> {
  const { askedNode: self, nodes } = await control.peers.status();
  // A node that does not answer must not be preferred to one that is known to be behind.
  const reached = nodes.filter(({ kind }) => kind === 'reached');
  const soonestMs = awaitedSuccessor(nodes, { self, takeOverMsMax })?.takeOverMs ?? takeOverMsMax;
  const limits = { takeOverMsMax: soonestMs, mustName: true };
  const successor = chooseSuccessor(reached, { self, target: null, ...limits });
  return successor.kind === 'ready' ? successor.target : null;
}
