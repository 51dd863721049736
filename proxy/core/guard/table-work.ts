import type { Statement } from './statement.ts';
import type { Rewrite } from './text-edits.ts';

// Reads a statement whose duration may grow with the size of a table. Pure.
//
// MySQL says whether a change is instant, and whether it runs in place. It does not say whether a
// change in place reads the rows. So the few changes that run in place without doing so are listed
// here, and `test/integration/alter-limit.test.ts` compares the list with a real server.

export type AlterAlgorithm = 'INSTANT' | 'INPLACE';

/** A column that MODIFY or CHANGE redefines. A change of nullability rebuilds the table. */
export interface RedefinedColumn {
  readonly nameAt: number;
  readonly isNotNull: boolean;
}

/** The work that a statement may do on whole tables. Fields that end in `At` are token indexes. */
export interface TableWork {
  /** The kind of statement, such as `ALTER TABLE`. */
  readonly what: string;
  readonly tablesAt: readonly number[];
  /** Empty unless only these partitions are rewritten. */
  readonly partitionsAt: readonly number[];
  /** The algorithms under which the statement reads no rows, if the server accepts them. */
  readonly algorithms: readonly AlterAlgorithm[];
  /** INPLACE reads no rows only if each of these keeps its NULL or NOT NULL. */
  readonly columns: readonly RedefinedColumn[];
  /** Whether the statement names INPLACE itself, or has only changes that never need COPY. */
  readonly isKnownInPlace: boolean;
  /** The edits that make the statement demand an algorithm. */
  demanding(algorithm: AlterAlgorithm): readonly Rewrite[];
}

/** Changes of the definition alone, in the form that `shapeOf` gives. */
const metadataChanges: readonly RegExp[] = [
  /^drop (?:index|key|foreign key|check|constraint) \S+$/,
  /^rename /,
  /^alter (?!check |constraint )/,
  /^(?:disable|enable) keys$/,
  /^(?:(?:default )?(?:comment|auto_increment|stats_\w+|character set|charset|collate) (?:= )?\S+ ?)+$/,
];
/** With one of these, MODIFY or CHANGE may move the column, compute it or index it. */
const rewritingWords = ['first', 'after', 'as', 'key', 'unique', 'serial', 'check', 'references'];
/** These change no rows, or are not replicated. */
const quickPartitionVerbs = /^(?:analyze|check|drop|exchange|truncate)$/;

/** Null for a statement that is quick on a table of any size. */
export function tableWorkOf(statement: Statement): TableWork | null {
  const [verb, { kind }] = [statement.word(0), statement];
  if (verb === 'alter' && kind === 'table') return alterWork(statement);
  if ((verb === 'create' || verb === 'drop') && kind === 'index') return indexWork(statement);
  // OPTIMIZE LOCAL does not reach the replicas.
  if (verb !== 'optimize' || !/^tables?$/.test(kind)) return null;
  return rebuilding('OPTIMIZE TABLE', statement.listed({ from: 2, to: statement.tokens.length }));
}

function rebuilding(what: string, tablesAt: readonly number[]): TableWork {
  const none = { partitionsAt: [], algorithms: [], columns: [] };
  return { what, tablesAt, ...none, isKnownInPlace: false, demanding: () => [] };
}

function indexWork(statement: Statement): TableWork | null {
  const verb = statement.word(0);
  const tableAt = statement.find(statement.kindAt + 2, 'on') + 1;
  const optionsAt = ['algorithm', 'lock']
    .map((word) => statement.find(statement.afterName(tableAt), word))
    .filter((at) => at < statement.tokens.length);
  const added = (clause: string): Rewrite => appended(statement.tokens.length - 1, ` ${clause}`);
  const work = rebuilding(`${verb.toUpperCase()} INDEX`, [tableAt]);
  return withAlgorithms(work, { statement, optionsAt, added, isMetadata: verb === 'drop' });
}

function alterWork(statement: Statement): TableWork | null {
  const end = statement.tokens.length;
  const changesAt = statement.afterName(2);
  if (changesAt >= end) return null;
  const work = rebuilding('ALTER TABLE', [2]);
  const partitionAt = statement.find(changesAt, 'partition');
  if (partitionAt < end) return partitionWork(statement, partitionAt, work);
  if (statement.word(end - 2) === 'remove' && statement.word(end - 1) === 'partitioning')
    return work;

  const starts = statement.listed({ from: changesAt, to: end });
  const clauses = starts.map((from, index) => ({ from, to: (starts[index + 1] ?? end + 1) - 1 }));
  const columns = clauses.flatMap((clause) => redefinedColumn(statement, clause) ?? []);
  const listed = clauses.filter((clause) =>
    metadataChanges.some((change) => change.test(shapeOf(statement, clause))),
  );
  const optionsAt = starts.filter((at) => /^(?:algorithm|lock)$/.test(statement.word(at)));
  return withAlgorithms(
    { ...work, columns },
    {
      statement,
      optionsAt,
      added: (clause) => appended(changesAt - 1, ` ${clause},`),
      // Beside any other change, MySQL builds the indexes of a lengthened column again.
      isMetadata: [listed.length, columns.length].includes(clauses.length - optionsAt.length),
    },
  );
}

function partitionWork(statement: Statement, at: number, work: TableWork): TableWork | null {
  if (statement.word(at + 1) === 'by') return work;
  const verb = statement.word(at - 1);
  // Only RANGE and LIST partitions have VALUES. A new HASH partition moves all rows.
  const addsEmpty = verb === 'add' && statement.tokens.some(({ text }) => text === 'values');
  if (addsEmpty || quickPartitionVerbs.test(verb)) return null;
  const from = statement.after(at + 1, 'local', 'no_write_to_binlog');
  if (!/^(?:reorganize|rebuild)$/.test(verb) || statement.word(from) === 'all') return work;
  return { ...work, partitionsAt: statement.listed({ from, to: statement.find(from, 'into') }) };
}

interface AlgorithmFacts {
  readonly statement: Statement;
  /** The token indexes of the options ALGORITHM and LOCK. */
  readonly optionsAt: readonly number[];
  /** Adds a clause to the statement. */
  readonly added: (clause: string) => Rewrite;
  readonly isMetadata: boolean;
}

function withAlgorithms(work: TableWork, facts: AlgorithmFacts): TableWork | null {
  const { statement, optionsAt, added, isMetadata } = facts;
  const valuesOf = (option: string): number[] =>
    optionsAt
      .filter((at) => statement.word(at) === option)
      .map((at) => at + (statement.mark(at + 1) === '=' ? 2 : 1));
  const algorithmAt = valuesOf('algorithm').at(-1);
  const named = algorithmAt === undefined ? 'default' : statement.name(algorithmAt);
  if (named === 'instant') return null;
  const replaced = (at: number, text: string): Rewrite => ({
    at,
    write: () => text,
    otherwise: null,
  });
  return {
    ...work,
    algorithms: [
      ...(named === 'default' ? (['INSTANT'] as const) : []),
      ...(named !== 'copy' && isMetadata ? (['INPLACE'] as const) : []),
    ],
    isKnownInPlace: named === 'inplace' || work.columns.length === 0,
    demanding: (algorithm) => [
      algorithmAt === undefined
        ? added(`ALGORITHM=${algorithm}`)
        : replaced(algorithmAt, algorithm),
      // MySQL allows no LOCK with an instant change, which blocks nobody while it works.
      ...(algorithm === 'INSTANT' ? valuesOf('lock').map((at) => replaced(at, 'DEFAULT')) : []),
    ],
  };
}

interface Clause {
  readonly from: number;
  readonly to: number;
}

function redefinedColumn(statement: Statement, { from, to }: Clause): RedefinedColumn | null {
  const verb = statement.word(from);
  if (verb !== 'modify' && verb !== 'change') return null;
  const nameAt = statement.after(from + 1, 'column');
  const typeAt = nameAt + (verb === 'change' ? 2 : 1);
  if (statement.find(typeAt, ...rewritingWords) < to) return null;
  const notAt = statement.find(typeAt, 'not');
  return { nameAt, isNotNull: notAt < to && statement.word(notAt + 1) === 'null' };
}

/** The words and marks of a clause, with `?` for whatever is quoted. */
function shapeOf(statement: Statement, { from, to }: Clause): string {
  return statement.tokens
    .slice(from, to)
    .map(({ kind, text }) => (kind === 'word' || kind === 'mark' ? text : '?'))
    .join(' ');
}

function appended(at: number, text: string): Rewrite {
  return { at, write: (written) => written + text, otherwise: null };
}
