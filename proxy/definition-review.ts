import { messageOf } from '../base/errors.ts';
import type { DefinitionQuestion } from '../mysql-bridge/formats/protocol/definition-question.ts';
import type { ProxyClientError } from './core/client-error.ts';
import type { ProxyOptions } from './options.ts';

/** Main thread: returns the error for a command with these definitions, or null. Never rejects. */
export async function reviewDefinitions(
  options: Pick<ProxyOptions, 'reviewDefinitions'>,
  question: DefinitionQuestion,
): Promise<ProxyClientError | null> {
  try {
    const detail = (await options.reviewDefinitions?.(question)) ?? null;
    return detail === null ? null : { code: 'PROXY_NOT_REPLICATED', detail };
  } catch (thrown) {
    const detail = `the statement was not executed, because the node could not check its definitions (${messageOf(thrown)}); connect again and repeat it`;
    return { code: 'PROXY_NOT_EXECUTED', detail };
  }
}
