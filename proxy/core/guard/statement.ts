import type { SqlDialect, SqlToken } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { TokenList } from '../../../mysql-bridge/formats/sql/token-list.ts';
import type { Refusal } from './refusal.ts';

/** The session state that the guard's rules depend on. */
export interface GuardContext {
  readonly access: 'read-write' | 'read-only';
  /** The default schema in lower case; empty when there is none. */
  readonly schema: string;
  readonly dialect: SqlDialect;
  /** The session's `character_set_client`. Absent: `utf8mb4`. */
  readonly clientSet?: string;
  /** The `mysql.options` that are equal on all nodes, by MySQL's names. */
  readonly serverSettings?: Readonly<Record<string, string>> | undefined;
  /** Accounts of the nodes themselves. */
  readonly reservedUsers: readonly string[];
  /** The user of the session; null if that is the administrator. */
  readonly ordinaryUser?: (() => string | null) | undefined;
  /** A file of mysqldump is being loaded. */
  readonly isLoadingDump: boolean;
  /** The user variables that matter to a rule, by name. The rule for SET keeps them up to date. */
  readonly variables: Map<string, TrackedVariable>;
}

export interface TrackedVariable {
  /** The variable holds SQL that must not be prepared. */
  readonly refusal?: Refusal;
  /** It holds the value of this restricted setting. */
  readonly savedSetting?: string;
}

export interface TableReference {
  readonly schema: string;
  readonly table: string;
}

/** The tokens of one statement, in the session that has sent it. */
export class Statement extends TokenList {
  readonly context: GuardContext;

  constructor(tokens: readonly SqlToken[], context: GuardContext) {
    super(tokens);
    this.context = context;
  }

  table(at: number): TableReference {
    const first = this.name(at).toLowerCase();
    if (this.mark(at + 1) !== '.') return { schema: this.context.schema, table: first };
    return { schema: first, table: this.name(at + 2).toLowerCase() };
  }
}
