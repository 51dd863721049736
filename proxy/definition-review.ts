import { messageOf } from '../base/errors.ts';
import type { NodeQuestion } from '../mysql-bridge/formats/protocol/definition-question.ts';
import type { ProxyClientError } from './core/client-error.ts';
import type { ProxyOptions } from './options.ts';

/** Main thread: returns the node's objection to a session's question, or null. Never rejects. */
export async function reviewDefinitions(
  options: Pick<ProxyOptions, 'reviewDefinitions' | 'isOrdered'>,
  question: NodeQuestion,
): Promise<ProxyClientError | null> {
  if ('numbering' in question) {
    const isOrdered = options.isOrdered?.(question) ?? true;
    return isOrdered ? null : { code: 'PROXY_NOT_REPLICATED', detail: 'the order is unknown' };
  }
  try {
    const detail = (await options.reviewDefinitions?.(question)) ?? null;
    return detail === null ? null : { code: 'PROXY_NOT_REPLICATED', detail };
  } catch (thrown) {
    const detail = `the statement was not executed, because the node could not check its definitions (${messageOf(thrown)}); connect again and repeat it`;
    return { code: 'PROXY_NOT_EXECUTED', detail };
  }
}
