import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import { seriesOf } from '../../node/backup/server-settings.ts';
import { functionsCalledIn } from './core/other-dialects.ts';
import type { ParsedSql } from './core/parsed-sql.ts';

// Definitions that a newer MySQL accepts, but that fail when they run. The check finds the other
// kind, such as a new reserved word, because the cluster's server parses every definition.

const changedFunctions = [
  {
    since: 80_300,
    names: ['wait_until_sql_thread_after_gtids'],
    effect: 'which MySQL 8.3 has removed',
  },
  {
    since: 90_600,
    names: ['md5', 'sha', 'sha1'],
    effect:
      'which from MySQL 9.6 on fails with error 1123 unless its argument is a string; use CAST(… AS CHAR)',
  },
];

/** `source` is a result of `VERSION()`, and `cluster` is a version as MySQL counts it. */
export function upgradeRisks(
  sql: ParsedSql,
  source: string | undefined,
  cluster: number,
): readonly string[] {
  const called = functionsCalledIn(sql);
  return changedFunctions
    .filter(({ since }) => sourceNumber(source) < since && since <= cluster)
    .flatMap(({ names, effect }) =>
      names
        .filter((name) => called.includes(name))
        .map((name) => `calls ${name.toUpperCase()}(), ${effect}`),
    );
}

/** MariaDB and an unknown source count as old. */
function sourceNumber(version: string | undefined): number {
  return version === undefined || /mariadb|^1[01]\./i.test(version) ? 0 : versionNumber(version);
}

/** Announces a move to another series; empty for the same one. */
export function upgradeLines(source: string, cluster: string): readonly string[] {
  if (seriesOf(source) === seriesOf(cluster)) return [];
  const isMySql = sourceNumber(source) > 0;
  const change = sourceNumber(source) > versionNumber(cluster) ? 'a downgrade' : 'an upgrade';
  return [
    `this is also ${isMySql ? `${change} from MySQL` : 'a change from MariaDB'} ${seriesOf(source)} to MySQL ${seriesOf(cluster)}, which can break SQL that works today`,
    sourceNumber(source) >= 80_000
      ? `test your applications first, or set the cluster up with MySQL ${seriesOf(source)}`
      : 'test your applications first',
  ];
}
