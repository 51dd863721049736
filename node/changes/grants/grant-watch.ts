import { formatGtid, type Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { nameOf, type TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { LoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import { readRightsStatement } from '../../../mysql-bridge/replication/review/added-rights.ts';
import type { MissingChanges } from '../missing-changes.ts';
import type { TableChoice } from '../table-choice.ts';
import type { GrantHistory, LogMoment } from './grant-history.ts';

/** The history of an account's rights, from the stream's position up to a point. */
export interface KnownGrants {
  readonly history: GrantHistory;
  readonly point: GtidSet;
}

const rememberedMax = 1000;

/** Keeps the changes from an account that were made while it could not read their tables. */
export class GrantWatch {
  #known: KnownGrants;
  readonly #missing: MissingChanges;
  /** The tables that the account has been able to read ever since the stream's position. */
  readonly #held = new Set<string>();
  readonly #warned = new Set<string>();

  constructor(known: KnownGrants, missing: MissingChanges) {
    this.#known = known;
    this.#missing = missing;
  }

  /** Whether the stream must not pass this statement before the primary confirms the account. */
  mayTakeAway(id: Gtid, sql: LoggedSql): boolean {
    const { history, point } = this.#known;
    const statement = point.has(id) ? null : readRightsStatement(sql);
    if (statement === null || statement.kind.startsWith('grants')) return false;
    return history.usersIn(statement).length > 0;
  }

  learn(known: KnownGrants): void {
    this.#known = known;
    this.#held.clear();
  }

  /** Whether the account gets this change of a chosen table. Throws CHANGES_ACCESS_DENIED. */
  allows(
    change: LogMoment & { readonly id: Gtid },
    table: TableName,
    choice: TableChoice,
  ): boolean {
    const { history, point } = this.#known;
    const key = `${table.schema}\0${table.name}`;
    if (this.#held.has(key) || !point.has(change.id)) return true;
    const access = history.accessAt(change, table);
    if (access === 'held') remember(this.#held, key);
    if (access === 'held' || this.#warned.has(`${access} ${key}`)) return access === 'held';
    const problem = `transaction ${formatGtid(change.id)}: the account gets no changes of ${nameOf(table)} from before it was granted SELECT on it`;
    const advice = 'Start with a new initial copy';
    // The stream of a schema has each table from its grant on, and so misses nothing.
    if (access === 'new' && !choice.namesTable(table.schema, table.name))
      this.#missing.warn(problem);
    else this.#missing.report({ code: 'CHANGES_ACCESS_DENIED', problem, advice });
    remember(this.#warned, `${access} ${key}`);
    return false;
  }
}

function remember(keys: Set<string>, key: string): void {
  if (keys.size >= rememberedMax) keys.clear();
  keys.add(key);
}
