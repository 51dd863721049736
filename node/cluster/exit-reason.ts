import { cutText } from '../../base/cut-text.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { AdminPeer, ClusterLink } from './cluster-link.ts';
import type { ExitError } from './status/node-status.ts';

// A node that exits with an error tells the other members why, so that their status can show it.

const timeoutMs = scaledDeadline(1000);
const codePattern = /^[A-Z][A-Z_]{0,63}$/;
const messageLengthMax = 1000;

export interface ExitReason extends ExitError {
  readonly node: string;
}

/** Parses a request body; null if it is not an exit reason. */
export function exitReasonOf(body: unknown): ExitReason | null {
  if (typeof body !== 'object' || body === null) return null;
  if (!('node' in body && 'code' in body && 'message' in body)) return null;
  const { node, code, message } = body;
  if (typeof node !== 'string' || typeof code !== 'string' || typeof message !== 'string')
    return null;
  return codePattern.test(code)
    ? { node, code, message: cutText(message, messageLengthMax) }
    : null;
}

/** Resolves within a second, whether or not the other members answer. */
export async function announceExit(
  others: readonly AdminPeer[],
  { node, code, message }: ExitReason,
  link: ClusterLink,
): Promise<void> {
  const reason = { code, message: cutText(message, messageLengthMax) };
  await Promise.all(
    others.map((other) => link.send(other, { kind: 'exit-reason', node, reason }, { timeoutMs })),
  );
}
