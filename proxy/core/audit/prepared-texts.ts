import type { StatementContext } from './audit-event.ts';
import { type ReadStatement, sizeOf } from './read-statement.ts';

/** A statement, and the context in which the server has parsed it. */
export interface ParsedStatement {
  readonly statement: ReadStatement;
  readonly context: StatementContext;
}

const keptBytesMax = 8 * 1024 * 1024;

/** The prepared statements of a session. One that is missing here counts as unread. */
export class PreparedTexts<Key> {
  readonly #statements = new Map<Key, ParsedStatement>();
  #keptBytes = 0;

  get(key: Key): ParsedStatement | undefined {
    return this.#statements.get(key);
  }

  set(key: Key, parsed: ParsedStatement): void {
    this.delete(key);
    if (this.#keptBytes >= keptBytesMax) return;
    this.#statements.set(key, parsed);
    this.#keptBytes += sizeOf(parsed.statement);
  }

  delete(key: Key): void {
    const found = this.#statements.get(key);
    if (found === undefined) return;
    this.#statements.delete(key);
    this.#keptBytes -= sizeOf(found.statement);
  }

  clear(): void {
    this.#statements.clear();
    this.#keptBytes = 0;
  }

  copy(): PreparedTexts<Key> {
    const copy = new PreparedTexts<Key>();
    for (const [key, parsed] of this.#statements) copy.set(key, parsed);
    return copy;
  }
}
