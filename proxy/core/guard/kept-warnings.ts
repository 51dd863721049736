import { fromLatin1 } from '../../../base/bytes.ts';
import { tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { asksAboutPreviousStatement, firstStatement } from '../move/previous-statement.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import { refuse } from './refusal.ts';
import { answering, refusedAnswer } from './script-steps.ts';

const requestBytesMax = 1024;

const questionRefusal = refuse('PROXY_STATEMENT_REFUSED', {
  what: 'this question about the previous statement',
  reason: 'the proxy has run a statement of its own after that DDL',
  instead: "use the DDL's own response, or send SHOW WARNINGS by itself",
});

/**
 * The error for a command that begins by asking for a row count or warnings which the proxy's
 * statement has replaced; null for any other. `shown` are the warnings of the client's statement.
 */
export function misledQuestion(text: Uint8Array, shown: OwnAnswer): OwnAnswer | null {
  const first = firstStatement(text);
  const lost = { programs: [], hadWarnings: shown.rows.length > 0 };
  if (!asksAboutPreviousStatement(first, lost)) return null;
  const isDefinition = /^(?:create|alter)$/.test(tokensOf(fromLatin1(first))[0]?.text ?? '');
  return isDefinition ? null : refusedAnswer(questionRefusal);
}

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

  /** Null unless the text asks about the client's statement. Any other one clears the warnings. */
  scriptFor(text: Uint8Array | null): Script | null {
    const shown = this.#shown;
    if (shown !== undefined && text !== null) {
      if (isRequest(text)) return answerWith(shown);
      const refusal = misledQuestion(text, shown);
      if (refusal !== null) return answering(refusal);
    }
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
