import type {
  AccountRights,
  ReadRight,
  UserAtHost,
} from '../../../mysql-bridge/consumers/consumer-access.ts';
import { holderKey, holderOf } from '../../../mysql-bridge/consumers/read-rights.ts';
import { eventHeaderBytes } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { mappedName } from '../../../mysql-bridge/formats/rows/table-map.ts';
import { grantSchema, grantTables } from '../../../mysql-bridge/formats/sql/grant-tables.ts';
import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { readLoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import {
  type RightsStatement,
  readRightsStatement,
} from '../../../mysql-bridge/replication/review/added-rights.ts';
import type { EventAhead } from '../event-ahead.ts';

// Works out which of its present rights an account had at an earlier transaction: those that no
// later statement has added. Pure.

/** `new`: the account certainly could not read the table yet. */
export type PastAccess = 'held' | 'new' | 'unknown';

/** The position just before a transaction. */
export interface LogMoment {
  readonly seen: GtidSet;
  readonly timeMs: number;
}

export class GrantHistory {
  readonly #present: AccountRights;
  readonly #byHolder: ReadonlyMap<string, readonly ReadRight[]>;
  readonly #users: ReadonlySet<string>;
  /** The last transaction that has added each right. */
  readonly #added = new Map<string, Gtid>();
  /** The last one that may have added any right of a user, or any of its roles. */
  readonly #doubts = { rights: new Map<string, Gtid>(), roles: new Map<string, Gtid>() };
  /** Whether the account may have had rights that it lacks now. */
  #mayHaveLost = false;

  constructor(present: AccountRights) {
    this.#present = present;
    this.#byHolder = Map.groupBy(present.rights, (right) => holderKey(holderOf(right)));
    this.#users = new Set([present.account.user, ...present.rights.map(([user]) => user)]);
  }

  /** Takes the events from the stream's position up to a point after the rights were read. */
  take({ id, event, type, isLast }: EventAhead): void {
    if (type === EventType.tableMap) {
      const { schema, name } = mappedName(event.subarray(eventHeaderBytes));
      if (schema === grantSchema && grantTables.has(name))
        this.#takeStatement(id, { kind: 'renames', names: null, added: null });
    } else if (type === EventType.query && isLast) {
      const statement = readRightsStatement(readLoggedSql(event));
      if (statement !== null) this.#takeStatement(id, statement);
    }
  }

  /** The account and those of its roles that a statement may be about. */
  usersIn({ names }: RightsStatement): readonly string[] {
    return [...this.#users].filter((user) => names?.includes(user) ?? true);
  }

  /** An empty name of the table stands for any table of the schema. */
  accessAt(moment: LogMoment, table: TableName): PastAccess {
    const { seen, timeMs } = moment;
    const isPassed = (id: Gtid | undefined): boolean => id === undefined || seen.has(id);
    const isAdded = (right: ReadRight): boolean => isPassed(this.#added.get(keyOf(right)));
    const isCertain = (right: ReadRight): boolean =>
      isAdded(right) &&
      isPassed(this.#doubts.rights.get(right[0])) &&
      (!['role', 'account'].includes(right[2]) || isPassed(this.#doubts.roles.get(right[0])));
    if (this.#mayRead(table, isCertain, timeMs >= this.#present.mandatory.sinceMs)) return 'held';
    return this.#mayHaveLost || this.#mayRead(table, isAdded, true) ? 'unknown' : 'new';
  }

  #takeStatement(id: Gtid, statement: RightsStatement): void {
    const { kind, added } = statement;
    if (kind === 'alters') return;
    const users = this.usersIn(statement);
    if (kind === 'revokes') this.#mayHaveLost ||= users.length > 0;
    // A role that is gone is not among the users.
    else if (kind === 'drops' || kind === 'renames') this.#mayHaveLost = true;
    if (kind === 'revokes' || kind === 'drops') return;
    if (added === null || kind === 'renames') {
      const doubts = kind === 'grants-roles' ? this.#doubts.roles : this.#doubts.rights;
      for (const user of users) doubts.set(user, id);
    } else
      for (const right of added.filter(([user]) => this.#users.has(user)))
        this.#added.set(keyOf(right), id);
  }

  /** Whether the rights that pass `counts` lead from the account to the table. */
  #mayRead(table: TableName, counts: (right: ReadRight) => boolean, hasOption: boolean): boolean {
    const { account, mandatory } = this.#present;
    const exists = ({ user, host }: UserAtHost): boolean => counts([user, host, 'account', '', '']);
    const byOption = hasOption && exists(account) ? mandatory.roles.filter(exists) : [];
    const holders = new Set([account, ...byOption].map(holderKey));
    for (const holder of holders) {
      const rights = this.#byHolder.get(holder) ?? [];
      if (rights.some((right) => covers(right, table, rights, counts) && counts(right)))
        return true;
      for (const [, , , user, host] of rights.filter((one) => one[2] === 'role' && counts(one)))
        holders.add(holderKey({ user, host }));
    }
    return false;
  }
}

/** `all` are the rights of the same holder. */
function covers(
  [user, host, kind, schema, name]: ReadRight,
  table: TableName,
  all: readonly ReadRight[],
  counts: (right: ReadRight) => boolean,
): boolean {
  if (kind !== 'select') return false;
  if (schema !== '')
    return schema === table.schema && (name === '' || table.name === '' || name === table.name);
  const isRestricted = all.some((one) => one[2] === 'restricted' && one[3] === table.schema);
  return !isRestricted && counts([user, host, 'restricted', table.schema, '']);
}

function keyOf(right: ReadRight): string {
  const [, , kind, first, second] = right;
  const what = kind === 'role' ? holderKey({ user: first, host: second }) : [first, second];
  return JSON.stringify([holderKey(holderOf(right)), kind, what]);
}
