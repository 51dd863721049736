import type { MemberReport, MemberRequest } from '../../node/cluster/member-change.ts';
import { bodyOfRequest } from '../../node/cluster/member-change.ts';

const timeoutMs = 90_000;

/** Asks any node for a change of members; `password` is derived from the cluster secret. */
export async function requestMemberChange(
  address: { readonly host: string; readonly port: number; readonly password: string },
  request: MemberRequest,
): Promise<MemberReport> {
  const response = await fetch(`http://${address.host}:${address.port}/members`, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      authorization: `Bearer ${address.password}`,
    },
    body: JSON.stringify(bodyOfRequest(request)),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const body = await response.json();
  if (!response.ok) throw new Error(`HTTP status ${response.status}: ${JSON.stringify(body)}`);
  return body as MemberReport;
}
