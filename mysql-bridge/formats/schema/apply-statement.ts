import { ddlHeadOf, isWord, nameLength } from '../sql/ddl-objects.ts';
import type { TableName } from '../sql/table-sql.ts';
import { alterTable, withElements, withoutIndex, withPartitioning } from './alter-table.ts';
import {
  isSameTable,
  type ProgramKind,
  programKinds,
  type SchemaCatalog,
  type TableFacts,
} from './catalog.ts';
import { ChangedCatalog } from './changed-catalog.ts';
import { plainIndex, primaryName, readElement, readIndex } from './read-elements.ts';
import type { SchemaStatement } from './read-statement.ts';
import { behind, hasWord, inParentheses, nameAt, split, type Tokens, upTo } from './token-lists.ts';

/** A statement, and the changes that it has made so far. */
interface Work extends SchemaStatement {
  /** The tokens from the first name on. */
  readonly rest: Tokens;
  readonly catalog: ChangedCatalog;
}

const invisibleKey = 'my_row_id';

/** The catalog after a statement, if it succeeds. */
export function applyStatement(base: SchemaCatalog, statement: SchemaStatement): ChangedCatalog {
  const { tokens } = statement;
  const catalog = new ChangedCatalog(base);
  const head = ddlHeadOf(tokens);
  if (head === null || isWord(tokens[1], 'temporary')) return catalog;
  const work = { ...statement, rest: tokens.slice(head.nameAt), catalog };
  const kind = programKinds.find((one) => one === head.kind);
  if (kind === undefined) steps.get(`${tokens[0]?.word} ${head.kind}`)?.(work);
  else changeProgram(kind, work);
  return catalog;
}

const steps: ReadonlyMap<string, (work: Work) => void> = new Map([
  ['create table', createTable],
  ['alter table', changeTable],
  ['rename table', renameTables],
  ['drop table', dropTables],
  ['create index', changeIndex],
  ['drop index', changeIndex],
  ['drop schema', ({ catalog, rest }) => catalog.dropSchema(rest[0]?.name ?? '')],
]);

function changeProgram(kind: ProgramKind, work: Work): void {
  const { catalog, program, rest, schema, tokens } = work;
  if (isWord(tokens[0], 'drop'))
    for (const item of split(rest, ',')) catalog.drop({ kind, ...nameAt(item, 0, schema) });
  const isKept =
    program === null || (isConditional(work) && catalog.program(kind, program) !== null);
  if (!isKept) catalog.define(program);
}

function isConditional({ rest, tokens }: Work): boolean {
  return isWord(tokens.at(-rest.length - 1), 'exists');
}

function createTable(work: Work): void {
  const { catalog, rest, schema } = work;
  const name = nameAt(rest, 0, schema);
  if (isConditional(work) && catalog.table(name) !== null) return;
  const definition = rest.slice(nameLength(rest, 0));
  const list = isWord(definition[0], '(') ? inParentheses(definition) : [];
  const like = [definition, list].find(([first]) => isWord(first, 'like'));
  if (like !== undefined) {
    const pattern = catalog.table(nameAt(like, 1, schema));
    if (pattern !== null) catalog.define({ ...pattern, ...name, foreignKeys: [] });
    return;
  }
  const context = { schema: name.schema, version: catalog.settings.version };
  const elements = split(
    isWord(list[0], 'select', 'with', 'table', 'values', '(') ? [] : list,
    ',',
  );
  const parts = { columns: [], indexes: [], foreignKeys: [], checks: [], partitionedBy: null };
  const table = withElements(
    withPartitioning({ kind: 'table', ...name, ...parts }, upTo(definition, 'select')),
    elements.map((element) => readElement(element, context)),
  );
  const getsKey = catalog.settings.generatesKeys && primaryKeyOf(table).length === 0;
  const indexes = getsKey ? [plainIndex(primaryName, [invisibleKey], 'unique')] : [];
  defineTable(withElements(table, [{ indexes }]), catalog);
}

function changeTable({ catalog, rest, schema }: Work): void {
  const old = catalog.table(nameAt(rest, 0, schema));
  if (old === null) return;
  const context = { schema, version: catalog.settings.version };
  const { table, renamed, newName } = alterTable(old, rest.slice(nameLength(rest, 0)), context);
  defineTable(table, catalog);
  if (renamed.entries().some(([from, to]) => from !== to)) repoint(old, old, catalog, renamed);
  if (newName !== null) rename(old, newName, catalog);
}

function changeIndex({ catalog, rest, schema, tokens }: Work): void {
  const table = catalog.table(nameAt(behind(rest, 'on'), 0, schema));
  if (table === null) return;
  if (isWord(tokens[0], 'drop')) catalog.define(withoutIndex(table, rest[0]?.name ?? ''));
  else catalog.define(withElements(table, [{ indexes: [readIndex(tokens.slice(1), '')] }]));
}

function renameTables({ catalog, rest, schema }: Work): void {
  for (const item of split(rest, ',').filter((one) => hasWord(one, 'to')))
    rename(nameAt(item, 0, schema), nameAt(behind(item, 'to'), 0, schema), catalog);
}

function dropTables({ catalog, rest, schema }: Work): void {
  for (const name of split(rest, ',').map((item) => nameAt(item, 0, schema))) {
    for (const trigger of catalog.triggers(name)) catalog.drop(trigger);
    catalog.drop({ kind: 'table', ...name });
  }
}

/** A foreign key that names no columns of its parent refers to the primary key. */
function defineTable(table: TableFacts, catalog: ChangedCatalog): void {
  catalog.define(table);
  const foreignKeys = table.foreignKeys.map((key) =>
    key.parentColumns.length > 0
      ? key
      : { ...key, parentColumns: primaryKeyOf(catalog.table(key.parent)) },
  );
  catalog.define({ ...table, foreignKeys });
}

function primaryKeyOf(table: TableFacts | null): readonly string[] {
  return table?.indexes.find(({ name }) => name === primaryName)?.columns ?? [];
}

/** Foreign keys and triggers follow their table. The names in programs stay as they are. */
function rename(from: TableName, to: TableName, catalog: ChangedCatalog): void {
  repoint(from, to, catalog, new Map());
  for (const { firing, ...trigger } of catalog.triggers(from))
    catalog.define({ ...trigger, firing: firing && { ...firing, table: to } });
  const old = catalog.table(from) ?? catalog.program('view', from);
  if (old === null) return;
  catalog.drop(old);
  catalog.define({ ...old, ...to });
}

function repoint(
  from: TableName,
  parent: TableName,
  catalog: ChangedCatalog,
  renamed: ReadonlyMap<string, string>,
): void {
  for (const child of catalog.children(from)) {
    const foreignKeys = child.foreignKeys.map((key) => {
      const parentColumns = key.parentColumns.map((name) => renamed.get(name) ?? name);
      const isOwn = isSameTable(key.parent, from, catalog.settings);
      return isOwn ? { ...key, parent, parentColumns } : key;
    });
    catalog.define({ ...child, foreignKeys });
  }
}
