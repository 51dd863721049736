import { assignmentsOf, type SetAssignment, trackedSettings } from './dump-settings.ts';
import type { ParsedSql } from './parsed-sql.ts';

// Statements that neither define an object nor write rows: which of them dump tools write, and
// which ones a cluster has no use for.

/** A cluster logs every write, numbers its own transactions, and has only InnoDB. */
const clusterSettings =
  /^(?:sql_log_bin|gtid_\w+|(?:default_(?:tmp_)?)?storage_engine|innodb_stats_auto_recalc)$/;
/** Dump tools set these too, but the result of loading does not depend on them. */
const harmlessSettings = /^(?:autocommit|sql_notes)$/;

export interface AdaptedSet {
  readonly isEmpty: boolean;
  /** True if the statement does no more than save, set and restore what dump tools do. */
  readonly isFromDump: boolean;
  /** The global settings that were removed. */
  readonly globals: readonly string[];
}

/** Removes the assignments that a cluster refuses from a SET statement. */
export function adaptSet(sql: ParsedSql): AdaptedSet {
  const all = assignmentsOf(sql);
  const isCluster = ({ scope, name }: SetAssignment): boolean =>
    scope !== 'user' && clusterSettings.test(name);
  const removed = all.filter((one) => one.scope === 'global' || isCluster(one));
  const kept = all.filter((one) => !removed.includes(one));
  sql.removeItems(
    all.map(({ item }) => item),
    removed.map(({ item }) => item),
  );
  return {
    isEmpty: kept.length === 0,
    isFromDump: kept.every((one) => isDumpAssignment(sql, one)),
    globals: removed.filter((one) => !isCluster(one)).map(({ name }) => name),
  };
}

function isDumpAssignment(sql: ParsedSql, { scope, name, value }: SetAssignment): boolean {
  if (scope === 'user') return /^@@[\w.]+$/.test(sql.text(value));
  const isKnown = trackedSettings.has(name) || harmlessSettings.test(name);
  return scope === 'session' && isKnown && sql.topLevel(value).length === value.to - value.from;
}

/** True for the locks and commits that dump tools put around rows. */
export function isDumpFraming(sql: ParsedSql): boolean {
  if (sql.word(0) === 'start') return sql.word(1) === 'transaction';
  if (sql.word(0) !== 'alter')
    return /^(?:lock|unlock|begin|commit|flush|analyze)$/.test(sql.word(0));
  const last = sql.length - 1;
  return last <= 6 && sql.word(last) === 'keys' && /^(?:en|dis)able$/.test(sql.word(last - 1));
}

/** True for what `mysqldump --source-data` writes, and for MariaDB's position of a sequence. */
export function isForOldServer(sql: ParsedSql): boolean {
  const head = `${sql.word(0)} ${sql.word(1)}`;
  if (/^(?:change|start|stop) (?:master|replication|slave|replica)$/.test(head)) return true;
  return head === 'do setval';
}

/** Why a statement cannot run although the server can parse it; null if nothing is known. */
export function knownRefusal(sql: ParsedSql): string | null {
  const verb = sql.word(0);
  if (verb === 'load')
    return 'LOAD DATA reads another file; run it with mysql --local-infile after the import';
  if (verb === 'binlog') return 'the output of mysqlbinlog cannot be imported';
  if (verb === 'create' && sql.word(1) === 'tablespace')
    return 'no account of a cluster may create tablespaces';
  const on = verb === 'grant' && sql.word(1) === 'all' ? sql.find(sql.rest(1), 'on') : -1;
  if (on !== -1 && sql.text({ from: on + 1, to: on + 4 }) === '*.*')
    return 'no account of a cluster has ALL on *.*; grant ALL on each schema instead';
  return null;
}
