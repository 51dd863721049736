import { escape as quote } from 'mysql2';
import { isWord } from '../../formats/sql/ddl-objects.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { Primary } from './primary.ts';
import type { Inquiry, ReviewedStatement } from './reviewed-statement.ts';

// MySQL lets any account change its own attributes together with its password, and so its limits.
// A rejection would let every account cause failovers. So the statement commits, with a comment
// that says how to restore the limits, for the case that another primary must do that.

export interface LimitsRemedy {
  /** As `'user'@'host'`. */
  readonly account: string;
  /** The value for `ATTRIBUTE`. */
  readonly attribute: string;
}

/** Waits for the statement of that connection, and restores the limits. Never rejects. */
export type RestoreLimits = (remedy: LimitsRemedy, connectionId: number) => Promise<void>;

/** `applied` is the node's own digest of a password. An administrator may change any limits. */
const limitsSql = `SELECT Host AS host,
    CAST(JSON_REMOVE(User_attributes->'$.metadata.binraft', '$.applied') AS CHAR) AS limits
  FROM mysql.user WHERE User = ? AND Create_user_priv = 'N'`;
/** MySQL prints the statement itself, and so no account can make it end like this. */
const remedyComment = /^ALTER USER .* \/\* binraft restores ([\w-]+) \*\/$/s;

/** The remedy in a logged statement; null if it needs none. */
export function remedyIn(statement: string): LimitsRemedy | null {
  const encoded = remedyComment.exec(statement)?.[1];
  return encoded === undefined ? null : JSON.parse(Buffer.from(encoded, 'base64url').toString());
}

/** Finds the statements with which accounts change their own limits. */
export class OwnLimits {
  readonly #restore: RestoreLimits;
  /** By account. Until they are restored, the committed limits are not the right ones. */
  readonly #owed = new Map<string, { readonly limits: unknown }>();

  constructor(restore: RestoreLimits) {
    this.#restore = restore;
  }

  /** Adds its question to `other`, which may change the same text. */
  inquiry(statement: ReviewedStatement, other: Inquiry | null): Inquiry | null {
    const { connectionId, list, sql, tokens } = statement;
    const has = (word: string): boolean => tokens.some((token) => isWord(token, word));
    const isAlter = list.word(0) === 'alter' && list.word(1) === 'user';
    if (!isAlter || !has('attribute') || !(has('identified') || has('discard'))) return other;
    return async (primary) => {
      const finding = (await other?.(primary)) ?? null;
      const remedy = await this.#remedyFor(primary, connectionId);
      if (remedy === null) return finding;
      const marked = finding?.kind === 'text' ? finding.sql : sql;
      const encoded = Buffer.from(JSON.stringify(remedy)).toString('base64url');
      const text = `${marked.text} /* binraft restores ${encoded} */`;
      return { kind: 'text', sql: { ...marked, text } };
    };
  }

  /** Begins to restore the limits, if the statement has changed those of its own account. */
  async #remedyFor(primary: Primary, connectionId: number): Promise<LimitsRemedy | null> {
    const user = await primary.actingUser();
    const before = await primary.ask(limitsSql, [user]);
    for (const row of await primary.askUncommitted(limitsSql, [user])) {
      const committed = before.find((one) => one['host'] === row['host']);
      if (committed?.['limits'] === row['limits']) continue;
      const account = `${quote(user)}@${quote(textOf(row, 'host'))}`;
      const owed = { limits: this.#owed.get(account)?.limits ?? limitsOf(committed) };
      if (!isObject(owed.limits) || Object.keys(owed.limits).length === 0) continue;
      const attribute = JSON.stringify({ binraft: patchTo(owed.limits, limitsOf(row)) });
      this.#owed.set(account, owed);
      void this.#restore({ account, attribute }, connectionId).then(() => {
        if (this.#owed.get(account) === owed) this.#owed.delete(account);
      });
      return { account, attribute };
    }
    return null;
  }
}

function limitsOf(row: SqlRow | undefined): unknown {
  return JSON.parse(String(row?.['limits'] ?? null));
}

/** The JSON merge patch that turns `found` into `wanted`, so that one statement is enough. */
function patchTo(wanted: unknown, found: unknown): unknown {
  if (!isObject(wanted) || !isObject(found)) return wanted;
  const keys = Object.keys({ ...found, ...wanted });
  return Object.fromEntries(
    keys.map((key) => [key, Object.hasOwn(wanted, key) ? patchTo(wanted[key], found[key]) : null]),
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
