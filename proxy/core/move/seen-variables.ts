import { fromLatin1, fromUtf8, utf8 } from '../../../base/bytes.ts';
import { variableNamesIn } from '../../../mysql-bridge/formats/protocol/variable-names.ts';
import type { StatementKind } from '../statement-kind.ts';

const atSign = 0x40;
/** The limit for each of the two sets of names. */
const namesMax = 400;
const textBytesMax = 64 * 1024;

/**
 * The names of user variables that have occurred in the statements of a session. They only say
 * where to look: the server counts the variables, and a session with an unknown one is ended.
 */
export class SeenVariables {
  readonly #inCode = new Set<string>();
  /** Strings may become statements. They have their own list, because most are only data. */
  readonly #inStrings = new Set<string>();

  get names(): readonly string[] {
    return [...this.#inCode.union(this.#inStrings)];
  }

  record(text: Uint8Array, kind: StatementKind): void {
    if (!text.includes(atSign)) return;
    const head = text.subarray(0, textBytesMax);
    const decoded = fromUtf8(head);
    const sql = decoded.includes('\ufffd') ? fromLatin1(head) : decoded;
    const names = variableNamesIn(sql, 'anywhere');
    if (names.length === 0) return;
    add(this.#inCode, variableNamesIn(sql, 'outside-strings'));
    if (kind !== 'write') add(this.#inStrings, names);
  }

  clear(): void {
    this.#inCode.clear();
    this.#inStrings.clear();
  }
}

function add(known: Set<string>, names: readonly string[]): void {
  for (const name of names) {
    // The name is copied, because a part of a string keeps the whole statement in memory.
    if (known.size < namesMax && !known.has(name)) known.add(fromUtf8(utf8(name)));
  }
}
