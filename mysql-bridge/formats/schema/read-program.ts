import { ErrorNumber } from '../protocol/error-numbers.ts';
import { ddlHeadOf, isWord, nameLength } from '../sql/ddl-objects.ts';
import { hidesCascadeError } from '../sql/hiding-writes.ts';
import type { TableName } from '../sql/table-sql.ts';
import type { ObjectUse, ProgramFacts, ProgramKind, RowEvent } from './catalog.ts';
import { DynamicSql } from './dynamic-sql.ts';
import {
  behind,
  hasWord,
  isName,
  lowerName,
  nameAt,
  split,
  type Tokens,
  upTo,
  without,
} from './token-lists.ts';

// Finds what a stored program or a view may do. It follows no condition, and takes an alias or a
// column for a table in doubt: a name counts only if the catalog has such an object.

const sliceParts = 200;
const rowEvents: readonly RowEvent[] = ['insert', 'update', 'delete'];
const modifiers = ['low_priority', 'high_priority', 'delayed', 'quick', 'ignore', 'into'];
/** No expression of an index raises these errors and states. */
const otherConditions: ReadonlySet<string> = new Set([
  ...['02000', '40001', '42S02', '45000'],
  ...[
    ErrorNumber.dupEntry,
    ErrorNumber.dupEntryWithKeyName,
    ErrorNumber.lockDeadlock,
    ErrorNumber.lockWaitTimeout,
    ErrorNumber.noReferencedRow2,
    ErrorNumber.noSuchTable,
    ErrorNumber.rowIsReferenced2,
    ErrorNumber.signalException,
    ErrorNumber.spFetchNoData,
    ErrorNumber.tooManyRows,
  ].map(String),
]);
/** After a statement that begins with one of these, the next may not run. */
const controlWords = 'begin case end if iterate leave loop repeat return while'.split(' ');

/** `tokens` are those of a CREATE or an ALTER VIEW, and `schema` is the one in which it runs. */
export function* readProgram(
  kind: ProgramKind,
  tokens: Tokens,
  schema: string,
): Generator<void, ProgramFacts> {
  const at = ddlHeadOf(tokens)?.nameAt ?? 0;
  const name = nameAt(tokens, at, schema);
  const rest = tokens.slice(at + nameLength(tokens, at));
  const event = rowEvents.find((one) => isWord(rest[1], one));
  const firing =
    kind === 'trigger' && event !== undefined
      ? { table: nameAt(rest, 3, name.schema), event, isBefore: isWord(rest[0], 'before') }
      : null;
  const parts = split(firing === null ? rest : behind(rest, 'row'), ';');
  const uses = new Map<string, ObjectUse>();
  const found = { rollsBackToSavepoint: false, definesTemporaryTable: false, hidesErrors: false };
  const prepared = new DynamicSql();
  for (const [index, part] of parts.entries()) {
    if (index % sliceParts === sliceParts - 1) yield;
    for (const use of usesIn(part, kind === 'view' ? schema : name.schema))
      uses.set(`${use.verb}\0${use.schema}\0${use.name}\0${use.columns}\0${use.hidesError}`, use);
    const words = part.map(({ word }) => word).join(' ');
    found.rollsBackToSavepoint ||= /\brollback (?:work )?to /.test(words);
    found.definesTemporaryTable ||= /\b(?:create|drop) temporary /.test(words);
    found.hidesErrors ||= hidesErrors(parts, index);
    if (kind === 'procedure') prepared.take(part);
  }
  const { staleSetting } = prepared;
  return { kind, ...name, firing, uses: [...uses.values()], ...found, staleSetting };
}

/** `part` ends with one simple statement, and may begin with the words of compound ones. */
export function usesIn(part: Tokens, schema: string): readonly ObjectUse[] {
  return part.flatMap((token, at): readonly ObjectUse[] => {
    if (!isName(token) || isWord(part[at - 1], '.')) return [];
    if (isWord(token, 'call')) return [{ verb: 'call', ...nameAt(part, at + 1, schema) }];
    if (isWord(token, 'delete')) return deletes(part.slice(at), schema);
    if (isWord(token, 'update') && !isWord(part[at - 1], 'for', 'key'))
      return updates(without(part.slice(at + 1), ...modifiers), schema);
    // INSERT() and REPLACE() are functions.
    if (isWord(token, 'insert', 'replace') && !isWord(part[at + 1], '('))
      return inserts(part.slice(at), schema);
    return [{ verb: 'read', ...nameAt(part, at, schema) }];
  });
}

function inserts(tokens: Tokens, schema: string): readonly ObjectUse[] {
  const table = nameAt(without(tokens.slice(1), ...modifiers), 0, schema);
  const columns = assignments(behind(tokens, 'update')).map(({ column }) => column);
  return [
    { verb: 'insert', ...table },
    ...(isWord(tokens[0], 'replace')
      ? [{ verb: 'delete', ...table, hidesError: true } as const]
      : []),
    ...(columns.length > 0 ? [{ verb: 'update', ...table, columns } as const] : []),
  ];
}

function updates(tokens: Tokens, schema: string): readonly ObjectUse[] {
  const assigned = assignments(behind(tokens, 'set'));
  return tablesIn(upTo(tokens, 'set'), schema).flatMap(({ table, labels }) => {
    const own = assigned.filter(({ label }) => label === null || labels.includes(label));
    const columns = own.map(({ column }) => column);
    return columns.length === 0 ? [] : [{ verb: 'update', ...table, columns }];
  });
}

/** `DELETE a FROM a JOIN b` and `DELETE FROM a USING a JOIN b` only read `b`. */
function deletes(tokens: Tokens, schema: string): readonly ObjectUse[] {
  const head = upTo(tokens, 'where', 'order', 'limit');
  const hidesError = hidesCascadeError(head.map(({ word }) => word));
  const all = without(head.slice(1), ...modifiers, 'from');
  const targets = upTo(all, 'from', 'using').map(lowerName);
  return tablesIn(all, schema)
    .filter(({ labels }) => labels.some((label) => targets.includes(label)))
    .map(({ table }) => ({ verb: 'delete', ...table, hidesError }));
}

/** Each name in a list of tables, and the names by which the statement may refer to it. */
function tablesIn(
  tokens: Tokens,
  schema: string,
): readonly { readonly table: TableName; readonly labels: readonly string[] }[] {
  return tokens.flatMap((token, at) => {
    const begins = isWord(tokens[at - 1], ',', '(', 'join', 'straight_join', 'from', 'using');
    if (!isName(token) || !(at === 0 || begins)) return [];
    const table = nameAt(tokens, at, schema);
    const next = at + nameLength(tokens, at);
    const alias = tokens[isWord(tokens[next], 'as') ? next + 1 : next];
    const labels = [table.name.toLowerCase(), ...(isName(alias) ? [lowerName(alias)] : [])];
    return [{ table, labels }];
  });
}

function assignments(
  tokens: Tokens,
): readonly { readonly label: string | null; readonly column: string }[] {
  return split(upTo(tokens, 'where', 'order', 'limit'), ',').map((item) => {
    const names = upTo(item, '=').filter(isName).map(lowerName);
    return { label: names.at(-2) ?? null, column: names.at(-1) ?? '' };
  });
}

/** A named condition counts where it is declared, and not in the handlers that name it. */
function hidesErrors(parts: readonly Tokens[], index: number): boolean {
  const declaration = behind(parts[index] ?? [], 'declare');
  const isHandler = isWord(declaration[1], 'handler');
  if (!isWord(declaration[1], 'handler', 'condition') || !isWord(declaration[2], 'for'))
    return false;
  let rest = declaration.slice(2);
  let mayCatch = false;
  do {
    const [condition, ...after] = without(rest.slice(1), 'not', 'sqlstate', 'value');
    const code = condition?.name.toUpperCase() ?? '';
    const isCode = condition?.kind === 'text' || /^\d+$/.test(code);
    mayCatch ||= isCode
      ? !otherConditions.has(code)
      : isWord(condition, 'sqlexception', 'sqlwarning');
    rest = after;
  } while (isWord(rest[0], ','));
  if (!mayCatch || !isHandler) return mayCatch;
  return !resignals(isWord(rest[0], 'begin') ? [rest.slice(1), ...parts.slice(index + 1)] : [rest]);
}

/** Whether these statements of a handler are sure to raise its error again. */
function resignals(statements: readonly Tokens[]): boolean {
  const last = statements.find(
    (one) => isWord(one[0], 'resignal', ...controlWords) || isWord(one[1], ':'),
  );
  return last !== undefined && isWord(last[0], 'resignal') && !hasWord(last, 'sqlstate');
}
