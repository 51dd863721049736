import { scaledDeadline } from '../base/deadline.ts';
import type { Logger } from '../base/logger.ts';
import {
  type AwaitedSuccessor,
  awaitedSuccessor,
  chooseSuccessor,
} from '../cluster/status/successor.ts';
import { writableTerm } from '../mysql-bridge/role/core/role-machine.ts';
import type { NodeParts } from './parts.ts';

/** How long a primary that is stopping waits for its last statements to be verified. */
const verifyMsMax = scaledDeadline(3000);
const takeOverMsMax = scaledDeadline(2000);

/** A switchover for `binraft drain`. Returns why this node still leads; null if it does not. */
export async function handOverForDrain({ control }: NodeParts): Promise<string | null> {
  if (control.local.status().raft.role !== 'leader') return null;
  const { outcome, reason } = await control.operations.transfer(null, { isForwarded: true });
  return outcome === 'handed-over' ? null : reason;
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
 * failover. Returns why this node still leads; null if it does not.
 */
export async function handOverForStop(parts: NodeParts, logger: Logger): Promise<string | null> {
  const { bridge, control, verification } = parts;
  if (verification?.status.unverifiedStatements) await verification.verifyNow(verifyMsMax);
  if (bridge.state.kind !== 'primary') return null;
  const { askedNode: self, nodes } = await control.peers.status();
  // A node that does not answer must not be preferred to one that is known to be behind.
  const reached = nodes.filter(({ kind }) => kind === 'reached');
  const soonestMs = awaitedSuccessor(nodes, { self, takeOverMsMax })?.takeOverMs ?? takeOverMsMax;
  const successor = chooseSuccessor(reached, { self, target: null, takeOverMsMax: soonestMs });
  const target = successor.kind === 'ready' ? successor.target : null;
  const { outcome, reason } = await bridge.transfer(target);
  logger.info('transfer-before-stop', { outcome, reason });
  if (outcome === 'handed-over') await parts.proxy.drain.awaitForwarded();
  return outcome === 'handed-over' ? null : reason;
}
