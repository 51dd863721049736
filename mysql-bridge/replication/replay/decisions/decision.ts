import { z } from 'zod';
import { OperationalError } from '../../../../base/errors.ts';
import { formatGtid, type Gtid } from '../../../formats/binlog/gtid.ts';
import { GtidSet } from '../../../formats/binlog/gtid-set.ts';
import { SqlLexer, tokensOf } from '../../../formats/sql/sql-lexer.ts';
import { TokenList } from '../../../formats/sql/token-list.ts';
import { changingValueIn } from '../../../formats/sql/unrepeatable-ddl.ts';
import { decisionUuid } from '../../ledger/decision-uuid.ts';

/** What an operator has decided that appliers run in place of one transaction of the log. */
export interface ReplayDecision {
  readonly gtid: string;
  /** One DDL statement, or any number that change rows. None skips the transaction. */
  readonly statements: readonly string[];
}

export interface ReplayDecisions {
  /** By the GTID that is replaced. The newest decision about a transaction counts. */
  readonly known: ReadonlyMap<string, ReplayDecision>;
  /** Settles when `known` has every decision that is committed so far. */
  update(): Promise<void>;
}

export const replacementBytesMax: number = 64 * 1024;

/** Every MySQL logs and applies this statement, and no data changes. */
const carrier = /^FLUSH OPTIMIZER_COSTS \/\* binraft decision ([\w-]+) \*\/$/;
const decisionSchema = z.object({ gtid: z.string(), statements: z.array(z.string()) });
const rowVerbs: readonly string[] = ['insert', 'update', 'delete', 'replace', 'with'];
const definitionVerbs: readonly string[] = [
  'create',
  'alter',
  'drop',
  'rename',
  'truncate',
  'grant',
  'revoke',
];

export function decisionStatement({ gtid, statements }: ReplayDecision): string {
  const encoded = Buffer.from(JSON.stringify({ gtid, statements })).toString('base64url');
  return `FLUSH OPTIMIZER_COSTS /* binraft decision ${encoded} */`;
}

/** The inverse of `decisionStatement`; null for any other statement. */
export function decisionIn(statement: string): ReplayDecision | null {
  const json = Buffer.from(carrier.exec(statement)?.[1] ?? '', 'base64url').toString();
  try {
    return decisionSchema.parse(JSON.parse(json));
  } catch {
    return null;
  }
}

/** The GTID of the decision with this number. They count from 1, without gaps. */
export function decisionGtid(number: bigint): Gtid {
  return { serverUuid: decisionUuid, tag: '', number };
}

/** `sql` is null to skip the transaction. Throws REPLAY_BAD_DECISION. */
export function parseDecision(gtidText: string, sql: string | null): ReplayDecision {
  const gtid = formatGtid(parseOneGtid(gtidText));
  if (sql === null) return { gtid, statements: [] };
  if (Buffer.byteLength(sql) > replacementBytesMax)
    throw badDecision(`the replacement is longer than ${replacementBytesMax / 1024} KiB`);
  const parts = statementsOf(sql);
  if (parts.length === 0) throw badDecision('the replacement is empty: use --skip for that');
  if (parts.every(({ verb }) => rowVerbs.includes(verb))) {
    const value = changingValueIn(new TokenList(tokensOf(Buffer.from(sql).toString('latin1'))));
    if (value === null) return { gtid, statements: parts.map(({ text }) => text) };
    throw badDecision(`each node would get another value from ${value}: write the value itself`);
  }
  // The body of a stored program has semicolons of its own.
  const isOne = parts.length === 1 || parts.at(-1)?.verb === 'end';
  if (isOne && definitionVerbs.includes(parts[0]?.verb ?? ''))
    return { gtid, statements: [parts.map(({ text }) => text).join(';')] };
  throw badDecision(
    'a replacement is one DDL or account statement, or any number of INSERT, UPDATE, DELETE and REPLACE statements. Write each table with its schema, and leave out USE, BEGIN and COMMIT',
  );
}

export function changesOnlyRows({ statements }: ReplayDecision): boolean {
  return statements.every((text) => rowVerbs.includes(statementsOf(text)[0]?.verb ?? ''));
}

/** Throws REPLAY_BAD_DECISION. */
export function parseOneGtid(text: string): Gtid {
  const pattern =
    /^([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}):(?:([a-z_]\w{0,31}):)?([1-9]\d{0,17})$/;
  const [, serverUuid, tag = '', number = ''] = pattern.exec(text.trim().toLowerCase()) ?? [];
  if (serverUuid === undefined)
    throw badDecision(`${JSON.stringify(text)} is not the GTID of one transaction, UUID:NUMBER`);
  return { serverUuid, tag, number: BigInt(number) };
}

export function decisionCountOf(committed: GtidSet): bigint {
  return committed.intersect(GtidSet.parse(`${decisionUuid}:1-${2 ** 32}`)).count;
}

function statementsOf(sql: string): readonly { readonly verb: string; readonly text: string }[] {
  const bytes = Buffer.from(`${sql}\n;`);
  const found: { verb: string; text: string }[] = [];
  let verb: string | null = null;
  let from = 0;
  const lexer = new SqlLexer(({ kind, text }, start, end) => {
    if (kind !== 'mark' || text !== ';') verb ??= text;
    else {
      if (verb !== null) found.push({ verb, text: bytes.toString('utf8', from, start) });
      [verb, from] = [null, end];
    }
  });
  lexer.push(bytes);
  if (from < bytes.length) throw badDecision('the replacement ends inside quotes or a comment');
  return found;
}

function badDecision(message: string): OperationalError {
  return new OperationalError('REPLAY_BAD_DECISION', message);
}
