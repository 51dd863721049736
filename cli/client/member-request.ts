import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import {
  bodyOfRequest,
  type MemberReport,
  type MemberRequest,
} from '../../node/cluster/member-change.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AdminAddress, answerOf, askNode } from './admin-client.ts';

// What the commands that change the membership share.

export const requestTimeoutMs: number = scaledDeadline(60_000);

export interface MemberShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Stops waiting for a new member. The member continues to catch up. */
  readonly signal?: AbortSignal;
  /** Asks the operator before the fault tolerance is reduced. Absent: nobody is asked. */
  readonly confirm?: (question: string) => Promise<boolean>;
}

export async function requestChange(
  admin: AdminAddress,
  request: MemberRequest,
): Promise<MemberReport> {
  const question = { body: bodyOfRequest(request), timeoutMs: requestTimeoutMs };
  return (await answerOf(await askNode(admin, '/members', question))) as MemberReport;
}

/** Throws ADMIN_MEMBERS_FAILED unless the change is committed. */
export function mustHaveChanged({ outcome, reason }: MemberReport): void {
  if (outcome === 'changed') return;
  const isUnknown = outcome === 'unknown';
  throw failed(`${isUnknown ? 'whether the members were changed is unknown: ' : ''}${reason}`);
}

export function failed(message: string): OperationalError {
  return new OperationalError('ADMIN_MEMBERS_FAILED', message, { retryable: true });
}
