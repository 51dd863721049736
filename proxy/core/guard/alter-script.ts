import { fromLatin1 } from '../../../base/bytes.ts';
import { sizeText } from '../../../base/size-text.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { lowerAscii } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import { preparedBy } from './prepared-text.ts';
import { refusedAnswer, type ScriptSteps } from './script-steps.ts';
import type { Statement } from './statement.ts';
import { nameLiteral, withoutQuotes } from './table-steps.ts';
import { type TableWork, tableWorkOf } from './table-work.ts';
import {
  type PlacedRewrite,
  type PlacedStatement,
  placed,
  rewritten,
  writtenTextOf,
} from './text-edits.ts';

// Enforces `proxy.alterTableMaxMiB`. The session asks the server for the size of the table. On a
// large table it runs the statement with an ALGORITHM under which no rows are read, so MySQL either
// does all of it at once or refuses before it has changed anything.
//
// All texts have one character for each byte, in the character set of the session.

export interface AlterCommand {
  readonly sql: string;
  /** The statements for which `concernsAlters` is true, in order. */
  readonly statements: readonly PlacedStatement[];
  readonly rewrites: readonly PlacedRewrite[];
  /** The command has no other statement. */
  readonly isAlone: boolean;
  readonly bytesMax: number;
}

/** A statement that may rebuild or scan a table, with the SQL text that contains it. */
interface Candidate extends PlacedStatement {
  readonly sql: string;
  readonly work: TableWork;
  /** The schema of an earlier USE in the command, as it was written. */
  readonly schema: string | null;
}

interface LargeTable {
  /** The table's name, as the client wrote it. */
  readonly name: string;
  readonly bytes: number;
}

const overrideVariable = 'binraft_allow_long_alter';
const statsExpiry = 'information_schema_stats_expiry';
const unsupportedErrors: readonly number[] = [
  ErrorNumber.alterOperationNotSupported,
  ErrorNumber.alterOperationNotSupportedReason,
];

/** Whether a statement may work on a whole table, or affects the check of a later statement. */
export function concernsAlters(statement: Statement): boolean {
  return statement.word(0) === 'use' || isOverride(statement) || mayWork(statement);
}

export function needsAlterScript(statements: readonly PlacedStatement[]): boolean {
  return statements.some(({ statement }) => mayWork(statement));
}

function mayWork(statement: Statement): boolean {
  return statement.word(0) === 'prepare' || tableWorkOf(statement) !== null;
}

function isOverride(statement: Statement): boolean {
  const words = [0, 2, 4].map((at) => statement.word(at)).join(' ');
  return statement.mark(1) === '@' && words === `set ${overrideVariable} 1`;
}

/** Runs `otherwise`, or the command as it is, unless the command works on a large table. */
export function* alterScript(command: AlterCommand, otherwise: Script | null): Script {
  for (const candidate of yield* candidatesIn(command)) {
    const table = yield* largeTableOf(candidate, command.bytesMax);
    if (table === null) continue;
    if ('error' in table) return table;
    const algorithms = yield* quickAlgorithms(candidate, table);
    if (command.isAlone && candidate.sql === command.sql)
      return yield* tryQuickly({ ...command, candidate, table }, algorithms);
    if (algorithms.includes('INPLACE') && candidate.work.isKnownInPlace) continue;
    const hint = algorithms.length === 0 ? '' : 'If it is instant, add ALGORITHM=INSTANT. ';
    return refusal({ ...command, candidate, table }, hint);
  }
  return otherwise === null ? null : yield* otherwise;
}

function* candidatesIn({ sql, statements, isAlone }: AlterCommand): ScriptSteps<Candidate[]> {
  const candidates: Candidate[] = [];
  let schema: string | null = null;
  for (const { statement, spans } of statements) {
    if (isOverride(statement)) break;
    const written = writtenTextOf(sql, spans);
    if (statement.word(0) === 'use') schema = written(1, 2);
    // An earlier statement of the command may still change the variable that holds the text.
    const isPrepare = statement.word(0) === 'prepare' && (isAlone || statement.mark(3) !== '@');
    const own = isPrepare ? yield* preparedBy(statement, written) : { statement, spans, sql };
    const work = tableWorkOf(own.statement);
    if (work !== null) candidates.push({ ...own, work, schema });
  }
  return candidates;
}

/** Null if all tables are small or missing, or if the session has lifted the limit. */
function* largeTableOf(
  candidate: Candidate,
  bytesMax: number,
): ScriptSteps<LargeTable | OwnAnswer | null> {
  const session =
    yield `SELECT @${overrideVariable}, @@character_set_client, @@${statsExpiry} LIMIT 1`;
  if (session.error !== null) return session;
  const [override, characterSet = '', expiry] = session.rows[0] ?? [];
  if (override === '1') return null;
  // MySQL would otherwise report a size that may be a day old.
  yield `SET ${statsExpiry} = 0`;
  const sizes: [name: string, answer: OwnAnswer][] = [];
  for (const at of candidate.work.tablesAt)
    sizes.push([tableName(candidate, at), yield sizeQuery(candidate, at, characterSet)]);
  yield `SET ${statsExpiry} = ${expiry}`;
  for (const [name, answer] of sizes) {
    if (answer.error !== null) return answer;
    const bytes = Number(answer.rows[0]?.[0]);
    if (bytes > bytesMax && !(yield* isTemporary(name))) return { name, bytes };
  }
  return null;
}

function tableName({ sql, spans, statement, schema }: Candidate, at: number): string {
  const name = writtenTextOf(sql, spans)(at, statement.afterName(at));
  return schema === null || statement.mark(at + 1) === '.' ? name : `${schema}.${name}`;
}

function sizeQuery(candidate: Candidate, at: number, characterSet: string): string {
  const { sql, spans, statement, schema, work } = candidate;
  const written = (index: number): string => writtenTextOf(sql, spans)(index, index + 1);
  const literal = (name: string): string => nameLiteral(name, characterSet);
  const isQualified = statement.mark(at + 1) === '.';
  const schemaName = isQualified ? written(at) : schema;
  const partitions = work.partitionsAt.map((index) => literal(written(index)));
  return `SELECT SUM(data_length + index_length)
    FROM information_schema.${partitions.length === 0 ? 'tables' : 'partitions'}
    WHERE table_schema = ${schemaName === null ? 'DATABASE()' : literal(schemaName)}
      AND table_name = ${literal(written(isQualified ? at + 2 : at))}
      ${partitions.length === 0 ? '' : `AND partition_name IN (${partitions.join()})`} LIMIT 1`;
}

/** A temporary table hides a table of the same name, and is not replicated. */
function* isTemporary(name: string): ScriptSteps<boolean> {
  return (yield `SHOW CREATE TABLE ${name}`).rows[0]?.[1]?.startsWith('CREATE TEMPORARY') === true;
}

function* quickAlgorithms(
  { sql, spans, work }: Candidate,
  table: LargeTable,
): ScriptSteps<TableWork['algorithms']> {
  if (work.columns.length === 0) return work.algorithms;
  const { rows } = yield `SHOW COLUMNS FROM ${table.name}`;
  const keepsNulls = work.columns.every(({ nameAt, isNotNull }) => {
    const name = lowerAscii(withoutQuotes(writtenTextOf(sql, spans)(nameAt, nameAt + 1)));
    const [, , allowsNull, key] = rows.find(([field = '']) => lowerAscii(field) === name) ?? [];
    // A column of the primary key is NOT NULL whether or not the statement says so.
    return allowsNull === (isNotNull || key === 'PRI' ? 'NO' : 'YES');
  });
  return work.algorithms.filter((algorithm) => keepsNulls || algorithm === 'INSTANT');
}

type LargeAlter = AlterCommand & { readonly candidate: Candidate; readonly table: LargeTable };

function* tryQuickly(alter: LargeAlter, algorithms: TableWork['algorithms']): Script {
  const { sql, rewrites, candidate } = alter;
  for (const algorithm of algorithms) {
    const edits = [...rewrites, ...placed(candidate.work.demanding(algorithm), candidate.spans)];
    edits.sort((one, other) => one.start - other.start);
    const answer = yield rewritten(sql, edits);
    if (!needsOtherAlgorithm(answer)) return answer;
  }
  return refusal(alter, '');
}

/** The errors for a table with too many instant changes have other numbers in each version. */
function needsOtherAlgorithm({ error, bytes }: OwnAnswer): boolean {
  if (error === null) return false;
  return unsupportedErrors.includes(error) || /INPLACE\/COPY|COPY\/INPLACE/.test(fromLatin1(bytes));
}

function refusal({ candidate, table, bytesMax }: LargeAlter, hint: string): OwnAnswer {
  // The message is sent as UTF-8, whatever the character set of the name is.
  const name = /^[ -~]{1,100}$/.test(table.name) ? table.name : 'the table';
  const what = candidate.work.partitionsAt.length === 0 ? name : `partitions of ${name}`;
  const text =
    `this ${candidate.work.what} may rebuild or scan ${what} (${sizeText(table.bytes)}, and ` +
    `proxy.alterTableMaxMiB allows ${sizeText(bytesMax)}). No replica could take over until it ` +
    `has done the same. ${hint}Use gh-ost or pt-online-schema-change, or first run ` +
    `SET @${overrideVariable} = 1`;
  return refusedAnswer({ code: 'PROXY_ALTER_REFUSED', text, isSkippedInDumps: false });
}
