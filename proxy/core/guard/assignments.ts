import type { Statement } from './statement.ts';

// Reads the assignments of a SET to system variables.

const globalScopes: ReadonlySet<string> = new Set(['global', 'persist', 'persist_only']);
const sessionScopes: ReadonlySet<string> = new Set(['session', 'local']);

export interface Assignment {
  /** Empty for a variable of the session. */
  readonly globalScope: string;
  readonly name: string;
  readonly nameAt: number;
  /** Null when it is more than one plain value. */
  readonly value: string | null;
  /** The indexes of the first and the last token of the value. */
  readonly valueAt: { readonly first: number; readonly last: number };
}

export function assignmentsOf(statement: Statement): readonly Assignment[] {
  const end = statement.tokens.length;
  const begins = statement.listed({ from: 1, to: end });
  const assignments: Assignment[] = [];
  // GLOBAL or SESSION also applies to later assignments that have no scope keyword (MySQL manual,
  // "SET Syntax for Variable Assignment").
  let scope = '';
  for (const [index, from] of begins.entries()) {
    const target = readTarget(statement, from, scope);
    scope = target.lasting;
    if (target.name === null) continue;
    const to = (begins[index + 1] ?? end + 1) - 1;
    assignments.push({
      globalScope: target.scope,
      ...readAssignment(statement, { from: target.name, to }),
    });
  }
  return assignments;
}

/** Returns the variable's scope and the index of its name, which is null for a user variable. */
function readTarget(
  statement: Statement,
  from: number,
  lasting: string,
): { readonly scope: string; readonly lasting: string; readonly name: number | null } {
  const word = statement.word(from);
  if (statement.mark(from) === '@') {
    if (statement.mark(from + 1) !== '@') return { scope: '', lasting, name: null };
    const named = statement.word(from + 2);
    const isScoped = statement.mark(from + 3) === '.' && isScope(named);
    return { scope: globalPart(named), lasting, name: isScoped ? from + 4 : from + 2 };
  }
  const begins = isScope(word) && statement.mark(from + 1) === '';
  if (!begins) return { scope: lasting, lasting, name: from };
  return { scope: globalPart(word), lasting: globalPart(word), name: from + 1 };
}

function globalPart(scope: string): string {
  return globalScopes.has(scope) ? scope : '';
}

function isScope(word: string): boolean {
  return globalScopes.has(word) || sessionScopes.has(word);
}

/** `name = value`, `name := value`, and `component.name = value`. */
function readAssignment(
  statement: Statement,
  range: { readonly from: number; readonly to: number },
): Omit<Assignment, 'globalScope'> {
  let at = range.from;
  let name = statement.name(at).toLowerCase();
  at += 1;
  if (statement.mark(at) === '.') {
    name += `.${statement.name(at + 1).toLowerCase()}`;
    at += 2;
  }
  while (statement.mark(at) === ':' || statement.mark(at) === '=') at += 1;
  const isPlain = range.to - at === 1 && statement.mark(at) === '';
  const value = isPlain ? statement.name(at).toLowerCase() : null;
  return { name, nameAt: range.from, value, valueAt: { first: at, last: range.to - 1 } };
}

/** The system variable that these tokens read, as in `@@session.name`; null for other values. */
export function variableRead(
  statement: Statement,
  { first, last }: Assignment['valueAt'],
): string | null {
  const isVariable =
    statement.mark(first) === '@' && readTarget(statement, first, '').name === last;
  return isVariable ? statement.name(last) : null;
}
