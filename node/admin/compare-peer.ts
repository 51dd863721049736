import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import type {
  CompareAnswers,
  ComparedNode,
  CompareName,
  CompareReply,
  CompareRequest,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { CompareError } from '../../mysql-bridge/consistency/repair/compare-error.ts';
import type { AdminPeer } from '../cluster/cluster-link.ts';
import { type PeerAccess, type PeerAnswer, requestPeer } from './client/peer-request.ts';

/** The timeout of requests whose work does not grow with the data. */
const answerTimeoutMs = scaledDeadline(60_000);
/** The timeout of requests that a node answers at once. */
const quickTimeoutMs = scaledDeadline(2_000);
const quick: readonly CompareName[] = [
  'progress',
  'record',
  'verified',
  'checked',
  'differs',
  'disputed',
  'prepare',
];
/** These change nothing, and come several times for each table: they use a kept connection. */
const repeatable: readonly CompareName[] = [
  'progress',
  'objects',
  'changed',
  'nextKey',
  'hash',
  'indexes',
  'sample',
  'rows',
  'chosenRows',
  'entryZone',
  'prepare',
];

/** Another node in a comparison, reached through its admin port. Its responses are trusted. */
export function comparedPeer(
  peer: AdminPeer,
  options: { readonly session: string; readonly access: PeerAccess; readonly signal: AbortSignal },
): ComparedNode {
  const { session, access, signal } = options;
  return {
    id: peer.id,
    async ask<Name extends CompareName>(
      name: Name,
      details: CompareRequest<Name>['with'],
      stop?: AbortSignal,
    ): Promise<CompareAnswers[Name]> {
      let answer: PeerAnswer;
      try {
        const body = { name, session, with: details };
        const isRepeatable = repeatable.includes(name);
        const request = {
          path: '/compare',
          body,
          isRepeatable,
          signal: signalOf(name, signal, stop),
        };
        answer = await requestPeer(peer, request, access);
      } catch (cause) {
        signal.throwIfAborted();
        const reason = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause;
        const message = `${peer.id} does not answer: ${messageOf(reason)}`;
        throw new CompareError('unreachable', message, { cause });
      }
      if (!answer.isOk) {
        const message = `${peer.id} answered with HTTP status ${answer.status}`;
        throw new CompareError('unreachable', message);
      }
      return answerOf(answer.body as CompareReply) as CompareAnswers[Name];
    },
  };
}

/** The request that ends a comparison is sent even after the comparison was aborted. */
function signalOf(name: CompareName, signal: AbortSignal, stop?: AbortSignal): AbortSignal {
  if (name === 'end') return AbortSignal.timeout(quickTimeoutMs);
  const timeoutMs = quick.includes(name) ? quickTimeoutMs : answerTimeoutMs;
  return AbortSignal.any([signal, stop ?? AbortSignal.timeout(timeoutMs)]);
}

export function answerOf(reply: CompareReply): CompareAnswers[CompareName] {
  if ('answer' in reply) return reply.answer;
  throw new CompareError(reply.fault.kind, reply.fault.message);
}
