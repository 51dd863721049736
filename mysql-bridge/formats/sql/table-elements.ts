import type { TokenList } from './token-list.ts';

// The parts of a CREATE TABLE.

/** The token range of a column, key or constraint, up to but not including `to`. */
export interface TableElement {
  readonly from: number;
  readonly to: number;
}

const keyWords = /^(?:check|constraint|foreign|fulltext|index|key|primary|spatial|unique)$/;
const queryWords = /^(?:select|table|row|with)$/;
/** Of tables, indexes and partitions, apart from the engine, character set and collation. */
const optionWords =
  /^(?:auto_increment|autoextend_size|avg_row_length|checksum|comment|compression|delay_key_write|encryption|invisible|key_block_size|m(?:ax|in)_rows|pack_keys|row_format|stats_\w+|tablespace|using|\w*engine_attribute)$/;

export function elementsOf(statement: TokenList): readonly TableElement[] {
  const open = statement.afterObject;
  if (statement.mark(open) !== '(' || queryWords.test(statement.word(open + 1))) return [];
  const end = statement.afterBrackets(open);
  const starts = statement.listed({ from: open + 1, to: end - 1 });
  return starts.map((from, index) => ({ from, to: (starts[index + 1] ?? end) - 1 }));
}

export function isColumn(statement: TokenList, { from }: TableElement): boolean {
  return !keyWords.test(statement.word(from));
}

/** Whether it has an option that MySQL does not print under the SQL mode ANSI. */
export function hasTableOptions(statement: TokenList): boolean {
  const elements = elementsOf(statement);
  const isOption = (at: number): boolean => optionWords.test(statement.word(at));
  for (const { from, to } of elements.filter((one) => !isColumn(statement, one)))
    for (let at = from; at < to; at = statement.afterBrackets(at)) if (isOption(at)) return true;
  const rest = elements.at(-1)?.to ?? statement.afterObject;
  for (let at = rest; at < statement.tokens.length; at += 1) {
    if (queryWords.test(statement.word(at))) break;
    if (isOption(at)) return true;
  }
  return false;
}
