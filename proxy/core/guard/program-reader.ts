import type { Statement } from './statement.ts';

const programKinds: readonly string[] = ['procedure', 'function', 'trigger', 'event'];
/** The words between the parameters of a procedure and its body. */
const characteristics = [
  'comment',
  'contains',
  'data',
  'definer',
  'deterministic',
  'invoker',
  'language',
  'modifies',
  'no',
  'not',
  'reads',
  'security',
  'sql',
];
/** A function must return, so its body is RETURN or a compound statement. */
const functionBodies = ['return', 'begin', 'if', 'case', 'while', 'loop', 'repeat'];
/** An operand follows these words. So `end` or `do` after them is a name, not a keyword. */
const beforeOperand =
  /^(?:and|between|binary|case|div|else|elseif|if|interval|like|mod|not|or|regexp|rlike|then|when|while|xor)$/;

/** The token index at which a stored program's body begins; null if the statement defines none. */
export function programBodyOf(statement: Statement): number | null {
  if (!/^(?:create|alter)$/.test(statement.word(0)) || !programKinds.includes(statement.kind))
    return null;
  const at = bodyAt(statement);
  return at < statement.tokens.length ? at : null;
}

function bodyAt(statement: Statement): number {
  const afterName = statement.afterObject;
  if (statement.kind === 'event') return statement.find(afterName, 'do') + 1;
  if (statement.kind === 'trigger') {
    const at = statement.find(afterName, 'each') + 2;
    return /^(?:follows|precedes)$/.test(statement.word(at)) ? at + 2 : at;
  }
  if (statement.mark(afterName) !== '(') return statement.tokens.length;
  if (statement.kind === 'function') return statement.find(afterName, ...functionBodies);
  let at = statement.afterBrackets(afterName);
  while (characteristics.includes(statement.word(at)))
    at += statement.word(at) === 'comment' ? 2 : 1;
  return at;
}

/**
 * Follows the compound statements of one stored program (MySQL manual, "Compound Statement
 * Syntax"), to tell where a simple statement begins. Any other word is a name or an expression.
 */
export class ProgramReader {
  /** How many compound statements are open. */
  #depth = 0;

  /** The parts read so far make a whole program. */
  get isComplete(): boolean {
    return this.#depth <= 0;
  }

  /**
   * Reads the next part of the body, which ends at a semicolon. Returns where its simple statement
   * begins, or the end of the part if it has none.
   */
  read(part: Statement, from: number): number {
    let at = from;
    for (let next = this.#afterOpening(part, at); next !== null;) {
      at = next;
      next = this.#afterOpening(part, at);
    }
    return Math.min(at, part.tokens.length);
  }

  /** Skips a label, keyword or condition of a compound statement. Returns null if `at` has none. */
  #afterOpening(part: Statement, at: number): number | null {
    if (part.mark(at + 1) === ':' && part.mark(at + 2) !== '=') return at + 2;
    const word = part.word(at);
    if (/^(?:begin|loop|repeat|if|case|while)$/.test(word)) this.#depth += 1;
    if (word === 'end' || word === 'until') this.#depth -= 1;
    if (/^(?:begin|loop|repeat|else)$/.test(word)) return at + 1;
    if (/^(?:if|elseif|case|when)$/.test(word)) return afterCondition(part, at + 1, 'then');
    if (word === 'while') return afterCondition(part, at + 1, 'do');
    const isHandler = word === 'declare' && part.word(at + 3) === 'for';
    return isHandler && part.word(at + 2) === 'handler'
      ? afterHandlerConditions(part, at + 4)
      : null;
  }
}

/** Skips an expression, which may contain CASE expressions, and the keyword that ends it. */
function afterCondition(part: Statement, from: number, keyword: 'then' | 'do'): number {
  let openCases = 0;
  let at = part.find(from, keyword, 'case', 'end');
  for (; at < part.tokens.length; at = part.find(at + 1, keyword, 'case', 'end')) {
    const followsOperand =
      part.mark(at - 1) === ')' ||
      (part.mark(at - 1) === '' && !beforeOperand.test(part.word(at - 1)));
    const word = part.word(at);
    if (word === 'case') openCases += 1;
    else if (followsOperand && word === 'end') openCases -= 1;
    else if (followsOperand && openCases === 0) break;
  }
  return at + 1;
}

/** Skips the list of conditions in `DECLARE … HANDLER FOR`. */
function afterHandlerConditions(part: Statement, from: number): number {
  const at = part.after(from, 'not', 'sqlstate', 'value') + 1;
  return part.mark(at) === ',' ? afterHandlerConditions(part, at + 1) : at;
}
