import { scaledDeadline } from '../base/deadline.ts';
import type { Logger } from '../base/logger.ts';
import { chooseSuccessor } from '../cluster/status/successor.ts';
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

/**
 * A switchover before a stop. It does not wait for a successor that is ready, because any successor
 * is better than a failover. Returns why this node still leads; null if it does not.
 */
export async function handOverForStop(parts: NodeParts, logger: Logger): Promise<string | null> {
  const { bridge, control, verification } = parts;
  if (verification?.status.unverifiedStatements) await verification.verifyNow(verifyMsMax);
  if (bridge.state.kind !== 'primary') return null;
  const { askedNode: self, nodes } = await control.peers.status();
  const successor = chooseSuccessor(nodes, { self, target: null, takeOverMsMax });
  const target = successor.kind === 'ready' ? successor.target : null;
  const { outcome, reason } = await bridge.transfer(target);
  logger.info('transfer-before-stop', { outcome, reason });
  if (outcome === 'handed-over') await parts.proxy.drain.awaitForwarded();
  return outcome === 'handed-over' ? null : reason;
}
