import { fromLatin1 } from '../../../base/bytes.ts';
import { tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';

const requestBytesMax = 1024;

/**
 * A script's statement after the client's, such as UNLOCK TABLES, clears the warnings. This
 * answers the client's next SHOW WARNINGS with those that the script has read before.
 */
export class KeptWarnings {
  #shown: OwnAnswer | undefined;

  get hasAny(): boolean {
    return this.#shown !== undefined && this.#shown.rows.length > 0;
  }

  /** Runs a script, and keeps the warnings of its answer. */
  *keeping(script: Script): Script {
    const result = yield* script;
    if (typeof result !== 'string') this.#shown = result?.warnings;
    return result;
  }

  /** Null unless the text asks for warnings that are kept. Any other statement clears them. */
  scriptFor(text: Uint8Array | null): Script | null {
    const shown = this.#shown;
    if (shown !== undefined && text !== null && isRequest(text)) return answerWith(shown);
    this.clear();
    return null;
  }

  clear(): void {
    this.#shown = undefined;
  }
}

function isRequest(text: Uint8Array): boolean {
  if (text.length > requestBytesMax) return false;
  const words = tokensOf(fromLatin1(text)).map((token) => token.text);
  return /^show warnings(?: ;)?$/.test(words.join(' '));
}

function* answerWith(shown: OwnAnswer): Script {
  const answer = yield null;
  return answer.error === null ? shown : answer;
}
