import { scaledDeadline } from '../../base/deadline.ts';
import type { TransferReport } from '../../node/cluster/local-member.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import { type WarmingShell, warmSuccessor } from './warm-successor.ts';

const timeoutMs = scaledDeadline(90_000);

/** Any node passes the request on to the leader. Without `warming`, the leader warms the target. */
export async function requestTransfer(
  address: AdminAddress,
  target: string | null,
  warming?: WarmingShell & {
    /** Runs after the wait for warmth. If it rejects, there is no switchover. */
    readonly checkAgain?: () => Promise<void>;
    /** An operator keeps the target's data, so it need not be verified. */
    readonly isKept?: boolean;
  },
): Promise<TransferReport> {
  const replaced = warming === undefined ? null : await warmSuccessor(address, target, warming);
  // The request would move the primary a second time, perhaps back to the node that has a fault.
  if (replaced !== null && target === null) {
    const reason = `${replaced} lost leadership while its successor was being warmed`;
    return { outcome: 'refused', reason, from: replaced, to: null, durationMs: 0 };
  }
  await warming?.checkAgain?.();
  const request = {
    body: { target, warm: warming === undefined, keep: warming?.isKept },
    timeoutMs,
  };
  return (await answerOf(await askNode(address, '/transfer', request))) as TransferReport;
}
