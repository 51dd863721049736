import { killRole } from '../../formats/protocol/kill-role.ts';
import { plainStatement } from './source-query.ts';

/** Where a statement is answered, for an account that may also use tables. */
export type QueryRoute =
  /** `end-of-log`: the source, once it has everything that is committed. */
  | { readonly kind: 'source' | 'end-of-log' | 'primary' }
  | { readonly kind: 'primary-instead'; readonly sql: string };

/** The connection ids of this port, in a range that no real server will have reached. */
export const ownConnectionIds = { first: 2_000_000_000, count: 100_000_000 } as const;
const killed = /^kill (?:connection |query )?(\d+)$/;

/** Variables that the binlog port answers itself, because the primary has other values. */
const ownVariable =
  '(?:server_id|server_uuid|port|gtid_purged|log_(?:replica|slave)_updates|rpl_semi_sync_[\\w%]+)';
const ownQuestion = new RegExp(
  [
    `^select @@(?:global\\.)?${ownVariable}$`,
    `^show (?:global )?variables (?:like|where variable_name (?:=|in)) ?\\(?['"]${ownVariable}['"]`,
    '^show (?:replica|slave) status$',
    '^flush binary logs$',
  ].join('|'),
);
const variableList = /^select @@[\w.]+(?: ?, ?@@[\w.]+)+$/;
/**
 * Tools check this variable. A dump has the transactions of all servers, although it is off on
 * each.
 */
const replicaUpdates = /@@(?:global\.)?log_(?:replica|slave)_updates\b/i;
const endQuestion = /^show (?:binary log status|master status|(?:binary|master) logs)$/;
const grantsQuestion = /^show grants(?: for current_user(?: ?\(\))?)?$/;
/**
 * Tools want the rights to read and flush a binlog. An administrator may have them only here.
 * They also want the right to end sessions, and `user_privileges` omits what a role gives.
 */
const grantsHere = `SELECT CONCAT('GRANT RELOAD, REPLICATION SLAVE, ', GROUP_CONCAT(privilege_type SEPARATOR ', '),
    IF(LOCATE('\`${killRole}\`@', CURRENT_ROLE()), ', CONNECTION_ADMIN', ''),
    ' ON *.* TO ', grantee) AS Grants
  FROM information_schema.user_privileges
  WHERE REPLACE(grantee, '''', '') = CURRENT_USER() GROUP BY grantee`;

export function routeOf(sql: string, { hasOwnGrants = false } = {}): QueryRoute {
  const words = plainStatement(sql)?.toLowerCase().split(/\s+/).join(' ') ?? '';
  if (ownQuestion.test(words)) return { kind: 'source' };
  if (Number(killed.exec(words)?.[1]) >= ownConnectionIds.first) return { kind: 'source' };
  if (endQuestion.test(words)) return { kind: 'end-of-log' };
  if (variableList.test(words) && replicaUpdates.test(words))
    return { kind: 'primary-instead', sql: sql.replace(replicaUpdates, '1 AS `$&`') };
  return grantsQuestion.test(words) && !hasOwnGrants
    ? { kind: 'primary-instead', sql: grantsHere }
    : { kind: 'primary' };
}
