import { scaledDeadline } from '../../base/deadline.ts';
import type { TransferReport } from '../../cluster/local-member.ts';
import type { AdminAddress } from './admin-client.ts';
import { answerOf, askNode } from './admin-client.ts';

const timeoutMs = scaledDeadline(90_000);

/** Any node passes the request on to the leader. */
export async function requestTransfer(
  address: AdminAddress,
  target: string | null,
): Promise<TransferReport> {
  const request = { body: { target }, timeoutMs };
  return (await answerOf(await askNode(address, '/transfer', request))) as TransferReport;
}
