import { type DdlToken, ddlTokensOfText } from '../../formats/sql/statement-tokens.ts';

/** The function, and the item of GET DIAGNOSTICS. */
const reads = /\brow_count\W{0,2}\s*(?:\(|\/\*|--|#)|=\s*row_count\b/gi;
/** Dynamic SQL never sees an earlier row count, because PREPARE sets it to 0. */
const setters: ReadonlySet<string> = new Set(['insert', 'update', 'delete', 'replace', 'execute']);
const statementStarts: ReadonlySet<string> = new Set([
  ...[';', 'begin', 'then', 'else'],
  ...['do', 'loop', 'repeat'],
]);
/** After these words, the statements before them may have been skipped. */
const branchEnds: ReadonlySet<string> = new Set(['end', 'else', 'elseif', 'when']);

/**
 * Whether a stored program may read the row count of the statement before its call. It cannot if
 * each read follows a write that has surely run.
 */
export function readsPreviousRowCount(body: string): boolean {
  const tokens = ddlTokensOfText(body);
  let isWriting = false;
  let isSet = false;
  let safeReads = 0;
  for (const [at, { word }] of tokens.entries()) {
    if (isRead(tokens, at)) {
      if (!isSet) return true;
      safeReads += 1;
    }
    isWriting ||= beginsWrite(tokens, at);
    if (isWriting && word === ';') [isSet, isWriting] = [true, false];
    else if (!isWriting && branchEnds.has(word)) isSet = false;
  }
  // MySQL lists a body without the escapes of its strings, so code can look like a string.
  return safeReads < (body.match(reads)?.length ?? 0);
}

function isRead(tokens: readonly DdlToken[], at: number): boolean {
  const isUsed = tokens[at + 1]?.word === '(' || tokens[at - 1]?.word === '=';
  return tokens[at]?.word === 'row_count' && isUsed;
}

/** INSERT and REPLACE are also the names of functions. */
function beginsWrite(tokens: readonly DdlToken[], at: number): boolean {
  const [before = '', word = '', after] = [-1, 0, 1].map((step) => tokens[at + step]?.word);
  return setters.has(word) && statementStarts.has(before) && after !== '(';
}
