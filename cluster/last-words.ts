import { type AdminPeer, type PeerAccess, requestPeer } from './peer-request.ts';
import type { LastWords } from './status/node-status.ts';

const timeoutMs = 1000;
const codePattern = /^[A-Z][A-Z_]{0,63}$/;
const messageLengthMax = 1000;

export interface LastWordsOfNode extends LastWords {
  readonly node: string;
}

/** Null when the body is none of ours. */
export function lastWordsOf(body: unknown): LastWordsOfNode | null {
  if (typeof body !== 'object' || body === null) return null;
  if (!('node' in body && 'code' in body && 'message' in body)) return null;
  const { node, code, message } = body;
  if (typeof node !== 'string' || typeof code !== 'string' || typeof message !== 'string')
    return null;
  return codePattern.test(code)
    ? { node, code, message: message.slice(0, messageLengthMax) }
    : null;
}

/** Tells the others why a node ends. Settles soon, whoever listens. */
export async function sayLastWords(
  others: readonly AdminPeer[],
  words: LastWordsOfNode,
  access: PeerAccess,
): Promise<void> {
  const signal = AbortSignal.timeout(timeoutMs);
  const body = { ...words, message: words.message.slice(0, messageLengthMax) };
  await Promise.allSettled(
    others.map((other) => requestPeer(other, { path: '/last-words', body, signal }, access)),
  );
}
