import type { TokenList } from './token-list.ts';

/** What an `ALTER TABLE` says about keys. Only the server knows the rest. */
export interface KeyChange {
  /** Which tokens of the statement make up the name of the table. */
  readonly nameAt: readonly number[];
  /** It makes a column AUTO_INCREMENT, which numbers the rows of the table. */
  readonly numbersRows: boolean;
  /** The token that names that column in MODIFY or CHANGE; null for a column that is added. */
  readonly numberedAt: number | null;
  /** The tokens that name dropped columns. */
  readonly droppedAt: readonly number[];
  /** The statement itself drops the primary key, or names the generated invisible primary key. */
  readonly namesOldKey: boolean;
  /** It has the table option AUTO_INCREMENT, which gives the first number. */
  readonly namesCounter: boolean;
  /** The tokens at which the names of the parents of new foreign keys begin. */
  readonly parentsAt: readonly number[];
}

/** The column of MySQL's generated invisible primary key. */
export const invisibleKey = 'my_row_id';

/** Ends an `ALTER TABLE … ORDER BY` of the proxy's, in which only equal rows sort as equal. */
export const sortMark = '/* binraft: the same order on all servers */';
/** Its ORDER BY takes no expression, so this column holds the checksum that decides a tie. */
export const tieBreaker = 'binraft_order';

const notColumns =
  /^(?:check|constraint|foreign|fulltext|index|key|partition|primary|spatial|unique)$/;

/** Null unless the statement is an `ALTER TABLE` that adds a primary key or numbers rows. */
export function keyChangeOf(statement: TokenList): KeyChange | null {
  if (statement.word(0) !== 'alter' || statement.word(1) !== 'table') return null;
  const { tokens } = statement;
  const has = (word: string, next: string): boolean =>
    tokens.some((_, at) => statement.word(at) === word && statement.name(at + 1) === next);
  const changesAt = statement.afterName(2);
  const clauses = statement.listed({ from: changesAt, to: tokens.length });
  const numbering = clauses.find((from, index) =>
    isNumbering(statement, from, clauses[index + 1] ?? tokens.length),
  );
  if (numbering === undefined && !has('primary', 'key')) return null;
  const isAdded = numbering === undefined || statement.word(numbering) === 'add';
  return {
    nameAt: changesAt === 3 ? [2] : [2, 4],
    numbersRows: numbering !== undefined,
    numberedAt: isAdded ? null : statement.after(numbering + 1, 'column'),
    droppedAt: clauses
      .filter((at) => statement.word(at) === 'drop' && !notColumns.test(statement.word(at + 1)))
      .map((at) => statement.after(at + 1, 'column')),
    namesOldKey:
      has('drop', 'primary') ||
      tokens.some((_, at) => statement.name(at).toLowerCase() === invisibleKey),
    namesCounter: clauses.some((from, index) =>
      isCounterOption(statement, from, clauses[index + 1] ?? tokens.length),
    ),
    parentsAt: [...tokens.keys()].filter((at) => statement.word(at - 1) === 'references'),
  };
}

/** Whether the clause in this token range defines a column as AUTO_INCREMENT or SERIAL. */
function isNumbering(statement: TokenList, from: number, to: number): boolean {
  const verb = statement.word(from);
  const columnAt = statement.after(from + 1, 'column');
  if (!/^(?:add|modify|change)$/.test(verb) || notColumns.test(statement.word(columnAt)))
    return false;
  const isList = statement.mark(columnAt) === '(';
  const typesAt = isList
    ? statement.listed({ from: columnAt + 1, to }).map((at) => at + 1)
    : [columnAt + (verb === 'change' ? 2 : 1)];
  if (typesAt.some((at) => statement.word(at) === 'serial')) return true;
  for (let at = typesAt[0] ?? to; at < to; at += 1) {
    const word = statement.word(at);
    if (word === 'serial' && statement.word(at + 1) === 'default') return true;
    if (word === 'auto_increment' && statement.word(at - 1) !== 'after') return true;
  }
  return false;
}

/** Table options need no comma between them. MySQL takes a zero as no option. */
function isCounterOption(statement: TokenList, from: number, to: number): boolean {
  const at = statement.find(from, 'auto_increment');
  const valueAt = at + (statement.mark(at + 1) === '=' ? 2 : 1);
  return valueAt < to && /^0*[1-9]\d*$/.test(statement.word(valueAt));
}
