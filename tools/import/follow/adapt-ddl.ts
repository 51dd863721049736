import { fromUtf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { StatusCode } from '../../../mysql-bridge/formats/binlog/query-status.ts';
import { wireText } from '../cluster-connection.ts';
import { adaptDefinition } from '../core/adapt-definition.ts';
import type { ParsedSql, TokenRange } from '../core/parsed-sql.ts';
import type { AdaptedDefinition } from '../core/table-definition.ts';
import { readerOf } from './session-sql.ts';
import type { FollowedDdl } from './statement-rules.ts';

// Edits a followed statement so that it has the effect that it had at the source. Pure.

export interface DdlOrigin {
  /** The status variables of its event. */
  readonly variables: Uint8Array;
  /** 50720 for MySQL 5.7.20. */
  readonly sourceVersion: number;
  readonly definers: ReadonlySet<string>;
}

const utf8mb4Default = 255;

export function adaptDdl(ddl: FollowedDdl, origin: DdlOrigin): AdaptedDefinition {
  const { sql, target } = ddl;
  if (!/^(?:create|alter)$/.test(sql.word(0))) return { refusal: null, notes: [] };
  if (target.kind === 'table') removeIgnoredClauses(ddl, origin.sourceVersion);
  if (target.kind === 'event') adaptEvent(ddl, origin);
  const isDefault =
    readerOf(origin.variables, StatusCode.utf8mb4Collation)?.u16() === utf8mb4Default;
  return adaptDefinition(sql, target, {
    definers: origin.definers,
    functions: new Set(),
    isCopy: true,
    ...(!isDefault && { utf8mb4Collation: 'utf8mb4_general_ci' }),
  });
}

/** Older versions accept these clauses and ignore them. The cluster would obey them. */
function removeIgnoredClauses({ sql, target }: FollowedDdl, version: number): void {
  const visit = (list: TokenRange): void => {
    const items = sql.items(list);
    const checks = version < 80016 ? items.filter((item) => isCheck(sql, item)) : [];
    sql.removeItems(items, checks);
    for (const item of items.filter((one) => !checks.includes(one))) {
      const open = sql.skip(item.from, 'add', 'column');
      if (sql.mark(open) === '(') visit({ from: open + 1, to: sql.closing(open) });
      else removeFromElement(sql, item, version);
    }
  };
  visit(sql.rest(target.afterName));
  for (let at = target.afterName; version < 80000 && at < sql.length; at += 1) {
    if (sql.word(at) === 'order' && sql.word(at + 1) === 'by') break;
    if (/^(?:asc|desc)$/.test(sql.word(at)) && sql.mark(at - 1) !== '.') sql.replace(at, '');
  }
}

function isCheck(sql: ParsedSql, item: TokenRange): boolean {
  const first = sql.word(sql.skip(item.from, 'add'));
  return first === 'check' || first === 'constraint' ? checkOf(sql, item) !== null : false;
}

function checkOf(sql: ParsedSql, item: TokenRange): TokenRange | null {
  const at = sql.find(item, 'check');
  return at !== -1 && sql.mark(at + 1) === '(' ? { from: at, to: sql.closing(at + 1) + 1 } : null;
}

/** Removes CHECK and REFERENCES from the definition of a column. */
function removeFromElement(sql: ParsedSql, item: TokenRange, version: number): void {
  const check = version < 80016 ? checkOf(sql, item) : null;
  if (check !== null) sql.remove(check);
  const from =
    version < 90000 && sql.find(item, 'foreign') === -1 ? sql.find(item, 'references') : -1;
  if (from === -1) return;
  const placement = sql.find({ from: from + 2, to: item.to }, 'first', 'after');
  sql.remove({ from, to: placement === -1 ? item.to : placement });
}

/** A new event must not run on both sides, and ALTER EVENT makes its caller the definer. */
function adaptEvent({ sql, target }: FollowedDdl, { variables, definers }: DdlOrigin): void {
  if (sql.word(0) === 'create') {
    const at = sql.find(sql.rest(target.afterName), 'enable', 'disable', 'comment', 'do');
    if (/^(?:comment|do)$/.test(sql.word(at))) sql.replace(at, ` DISABLE ${sql.written(at)}`);
    return;
  }
  const invoker = target.kindAt === 1 ? readerOf(variables, StatusCode.invoker) : null;
  if (invoker === null) return;
  const account = [invoker.bytes(invoker.u8()), invoker.bytes(invoker.u8())];
  if (definers.has(account.map(fromUtf8).join('@')))
    sql.replace(1, `DEFINER = ${account.map(wireText).map(quoteName).join('@')} EVENT`);
}
