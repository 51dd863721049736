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
  warming?: WarmingShell,
): Promise<TransferReport> {
  if (warming !== undefined) await warmSuccessor(address, target, warming);
  const request = { body: { target, warm: warming === undefined }, timeoutMs };
  return (await answerOf(await askNode(address, '/transfer', request))) as TransferReport;
}
