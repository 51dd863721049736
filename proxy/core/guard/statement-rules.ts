import { type SqlToken, tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { unquoted } from '../../../mysql-bridge/formats/sql/string-escapes.ts';
import { objectionToDdl } from '../../../mysql-bridge/formats/sql/unrepeatable-ddl.ts';
import { accountRefusal, definerRefusal } from './account-rules.ts';
import { variableRead } from './assignments.ts';
import { groupedNumbersRefusal } from './engine-rewrites.ts';
import { fixedRefusal, fixedWords } from './fixed-rules.ts';
import { maintenanceRefusal, maintenanceWords } from './maintenance-rules.ts';
import { type Refusal, refuse } from './refusal.ts';
import { grantRefusal, rewritesOf } from './rewrites.ts';
import { restrictedSetting } from './session-settings.ts';
import { hintRefusal, settingRefusal } from './setting-rules.ts';
import { type GuardContext, Statement } from './statement.ts';
import { tableRefusal, writers } from './table-rules.ts';
import { refusalWithout } from './text-edits.ts';

/** How many user variables are remembered in one session. */
const variablesMax = 100;

type Rule = (statement: Statement) => Refusal | null;

const definitionRules: readonly Rule[] = [definitionRefusal, tableRefusal];
const tableRules: readonly Rule[] = [
  ...definitionRules,
  unrepeatableRefusal,
  groupedNumbersRefusal,
];

/** The rules by the first word of a statement. Other statements pass unchecked. */
const rules: ReadonlyMap<string, readonly Rule[]> = new Map<string, readonly Rule[]>([
  ...fixedWords.map((word) => [word, []] as const),
  ...maintenanceWords.map((word) => [word, []] as const),
  ...[...writers.keys()].map((word) => [word, [tableRefusal]] as const),
  ['alter', tableRules],
  ['create', tableRules],
  ['drop', definitionRules],
  ['rename', definitionRules],
  ['grant', [accountRefusal, grantRefusal]],
  ['revoke', [accountRefusal]],
  ['set', [setRefusal]],
  ['with', [cteRefusal]],
  ['prepare', [preparedRefusal]],
  ['call', [callRefusal]],
  ['xa', [() => ({ code: 'PROXY_XA_REFUSED', text: null, isSkippedInDumps: false })]],
]);

/** Whether any rule applies to statements that begin with this word. Others need not be read. */
export function hasRules(firstWord: string): boolean {
  return rules.has(firstWord);
}

/** Applies the rules to one statement. Returns null if it may run. */
export function statementRefusal(statement: Statement): Refusal | null {
  const found = rules.get(statement.word(0));
  if (found === undefined) return null;
  return firstOf([fixedRefusal, maintenanceRefusal, ...found], statement);
}

/** Checks a statement inside a string literal, where it cannot be rewritten. */
function checkText(text: string, context: GuardContext): Refusal | null {
  let refusedHint: Refusal | null = null;
  const tokens = tokensOf(text, context.dialect, (hint) => {
    refusedHint ??= hintRefusal(hint, context);
  });
  const statement = new Statement(tokens, context);
  return statementRefusal(statement) ?? refusedHint ?? refusalWithout(rewritesOf(statement));
}

function firstOf(list: readonly Rule[], statement: Statement): Refusal | null {
  for (const rule of list) {
    const refusal = rule(statement);
    if (refusal !== null) return refusal;
  }
  return null;
}

function setRefusal(statement: Statement): Refusal | null {
  const isAboutAccount = /^(?:password|default)$/.test(statement.word(1));
  if (isAboutAccount) return accountRefusal(statement);
  recordVariables(statement);
  return settingRefusal(statement);
}

/**
 * Checks the SQL that `SET @sql = …` assigns, and remembers the refusal for a later PREPARE of that
 * variable. Also remembers `SET @old = @@setting`.
 */
function recordVariables(statement: Statement): void {
  const { tokens, context } = statement;
  const begins = statement.listed({ from: 1, to: tokens.length });
  for (const [index, from] of begins.entries()) {
    if (statement.mark(from) !== '@' || statement.mark(from + 1) === '@') continue;
    const valueAt = from + (statement.mark(from + 2) === ':' ? 4 : 3);
    const refusal = possibleTexts(statement, valueAt, begins[index + 1] ?? tokens.length)
      .map((text) => checkText(text, context))
      .find((found) => found !== null);
    const name = statement.name(from + 1).toLowerCase();
    const last = (begins[index + 1] ?? tokens.length + 1) - 2;
    const saved = restrictedSetting(variableRead(statement, { first: valueAt, last }) ?? '');
    context.variables.delete(name);
    if (context.variables.size >= variablesMax) continue;
    if (refusal !== undefined) context.variables.set(name, { refusal });
    else if (saved !== undefined) context.variables.set(name, { savedSetting: saved.name });
  }
}

/**
 * The known parts of a string, of a CONCAT() that begins with one, or of each branch of an IF().
 */
function possibleTexts(statement: Statement, from: number, to: number): readonly string[] {
  if (statement.word(from) === 'if') {
    const end = statement.afterBrackets(from + 1) - 1;
    const [, ...branches] = statement.listed({ from: from + 2, to: end });
    return branches.flatMap((at, index) =>
      possibleTexts(statement, at, branches[index + 1] ?? end),
    );
  }
  const parts = statement.tokens.slice(statement.word(from) === 'concat' ? from + 2 : from, to);
  const [first] = parts;
  if (first === undefined || !isText(first)) return [];
  const values = parts.filter(isText).map((part) => unquoted(part, statement.context.dialect));
  return [values.join('')];
}

const differs = {
  reason: 'MySQL does not replicate it, so the nodes would diverge',
} as const;

function definitionRefusal(statement: Statement): Refusal | null {
  const { kind } = statement;
  const next = statement.word(statement.afterObject);
  if (kind === 'user' || kind === 'role') return accountRefusal(statement);
  if (kind === 'function' && next === 'returns') {
    return refuse('PROXY_NOT_REPLICATED', {
      what: 'CREATE FUNCTION … SONAME',
      ...differs,
      instead: 'write the function in SQL',
    });
  }
  if (kind === 'table' && /^(?:discard|import)$/.test(next)) {
    return refuse('PROXY_NOT_REPLICATED', {
      what: `ALTER TABLE … ${next.toUpperCase()} TABLESPACE`,
      reason: 'the file would exist on only one server',
      instead: 'bring the data as SQL, with mysqldump or LOAD DATA LOCAL',
    });
  }
  return definerRefusal(statement);
}

function unrepeatableRefusal(statement: Statement): Refusal | null {
  const objection = objectionToDdl(statement, statement.context.clientSet ?? 'utf8mb4');
  return objection && refuse('PROXY_NOT_REPLICATED', objection);
}

/** `WITH … UPDATE`, `WITH … DELETE`. */
function cteRefusal(statement: Statement): Refusal | null {
  const verb = statement.find(1, 'update', 'delete', 'select');
  return statementRefusal(new Statement(statement.tokens.slice(verb), statement.context));
}

/** `PREPARE name FROM 'text'`, `PREPARE name FROM @text`. */
function preparedRefusal(statement: Statement): Refusal | null {
  const at = statement.find(1, 'from') + 1;
  if (statement.mark(at) !== '@') return textRefusal(statement, at);
  return statement.context.variables.get(statement.name(at + 1).toLowerCase())?.refusal ?? null;
}

/** Checks the `sys` procedures that execute a text, or disable instruments that the node needs. */
function callRefusal(statement: Statement): Refusal | null {
  const { schema, table: program } = statement.table(1);
  if (schema !== 'sys') return null;
  if (program === 'execute_prepared_stmt') return textRefusal(statement, 5);
  if (!/^ps_setup_(?:disable_(?:consumer|instrument)|reset_to_default)$/.test(program)) return null;
  return refuse('PROXY_SYSTEM_TABLE', {
    what: `sys.${program}`,
    reason: 'the node watches its server by what this switches off',
    instead: 'leave it on',
  });
}

function textRefusal(statement: Statement, at: number): Refusal | null {
  const token = statement.tokens[at];
  if (token === undefined || !isText(token)) return null;
  return checkText(unquoted(token, statement.context.dialect), statement.context);
}

function isText({ kind }: SqlToken): boolean {
  return kind === 'text' || kind === 'either';
}
