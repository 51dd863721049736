import { isWord } from '../sql/ddl-objects.ts';
import { parsingSettings } from '../sql/session-dependence.ts';
import { behind, lowerName, split, type Tokens, upTo } from './token-lists.ts';

const writingVerbs = ['alter', 'create', 'insert', 'replace', 'update'];

/** Follows the dynamic SQL of a procedure, in the order of its text. */
export class DynamicSql {
  /** The first setting that changes between a PREPARE and its EXECUTE. */
  staleSetting: string | null = null;
  readonly #changes: string[] = [];
  /** For each name, the number of changes before it was prepared. */
  readonly #preparedAt = new Map<string, number>();

  /** `part` ends with one simple statement, and may begin with the words of compound ones. */
  take(part: Tokens): void {
    const [prepared] = behind(part, 'prepare');
    if (prepared !== undefined) this.#preparedAt.set(lowerName(prepared), this.#changes.length);
    const [executed] = behind(part, 'execute');
    const at = executed && this.#preparedAt.get(lowerName(executed));
    if (at !== undefined) this.staleSetting ??= this.#changes[at] ?? null;
    const setting = changedSetting(part);
    if (setting !== null) this.#changes.push(setting);
  }
}

function changedSetting(part: Tokens): string | null {
  // In these statements, SET names columns.
  if (upTo(part, 'set').some((token) => isWord(token, ...writingVerbs))) return null;
  for (const item of split(behind(part, 'set'), ',')) {
    if (isWord(item[0], 'names', 'charset', 'character', 'char')) return 'the character set';
    const target = upTo(item, '=', ':');
    const isUserVariable = isWord(target[0], '@') && !isWord(target[1], '@');
    const name = lowerName(target.at(-1));
    const isParsing = parsingSettings.includes(name) || name === 'character_set_connection';
    if (isParsing && !isUserVariable) return name;
  }
  return null;
}
