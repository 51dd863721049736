import { join } from 'node:path';

/**
 * Everything that a node keeps in its data directory, relative to that directory. Released
 * versions use the same names, so they must not change.
 */
export const dataLayout = {
  /** The cluster and the node that own the directory, and its format. */
  identity: 'node.json',
  /** The Raft log. */
  log: 'log',
  logDatabase: 'log/level',
  logLock: 'log/level/LOCK',
  logDurableMark: 'log/durable-mark',
  /** The founding from which the log descends, and the nodes whose logs descend from another. */
  origin: 'origin.json',
  /** A checkpoint of which transactions the Raft log holds. */
  ledger: 'ledger.json',
  /** Describes the compacted part of the Raft log. */
  logStarts: 'log-start.json',
  /** The files of MySQL. A witness has none. */
  mysql: 'mysql',
  mysqlData: 'mysql/data',
  mysqlTemporary: 'mysql/tmp',
  mysqlErrorLog: 'mysql/log/mysqld.log',
  snapshots: 'snapshots',
  /** Uncommitted transactions that were cut from the binlog after a crash. */
  cutBinlogs: 'cut-binlogs',
  /** The difference for which a consistency check last had this node rebuilt. */
  rebuildHistory: 'built-anew-for.json',
  /** How far DDL and account statements are verified, and whether a reseed is pending. */
  verification: 'verification.json',
  /** The progress of the background consistency check. */
  check: 'check.json',
  /** The rows that the last repair has deleted. */
  replacedRows: 'replaced-rows.sql',
  /** The event history of the cluster, as far as this node knows it. */
  timeline: 'history.jsonl',
  /** The default place of the audit log. It stays when the node's data is discarded. */
  audit: 'audit',
  auditLog: 'audit/audit.log',
  /** Exists while the audit log is open. It has the records of the statements that are running. */
  auditRunning: 'audit-running.jsonl',
  /** Exists while the node runs with an audit log: up to where that has the Raft log's changes. */
  auditPosition: 'audit-position',
  /** The settings with which the node last ran with an audit log, to record their changes. */
  auditSettings: 'audit-settings.json',
  /** The current members, for the next start and for commands on this host. */
  members: 'members.json',
  /** The last addresses that DNS gave for the host names of the members. */
  addresses: 'addresses.json',
  /** The last report of each backup that runs as a command. */
  backups: 'backups.json',
  /** The zone of each member, and how much of the log it had at the last poll. */
  zones: 'zones.json',
  /** Exists while this node is drained. */
  drained: 'drained',
  /** Exists while the administrator's account is known to be locked or dropped. */
  administratorLocked: 'administrator-locked',
  /** The hashes by which this node checks passwords while no primary answers. */
  knownPasswords: 'known-passwords.json',
  /** The certificate authority with which clients verify the nodes. */
  authority: 'ca.pem',
  /** The cluster from which this one was recovered. */
  predecessor: 'predecessor.json',
  /** The source of `binraft adopt`, and how far that command has come. */
  adoption: 'adoption.json',
  /** The statements that MySQL has refused during `binraft adopt`. */
  notAdopted: 'not-adopted.sql',
  /** Exists while a restore or an adoption makes this node the first of a new cluster. */
  restoring: 'restoring',
  /** Exists while the node deletes or replaces its data. A start deletes what is left. */
  discarding: 'discarding',
} as const;

export function dataPath(dataDirectory: string, entry: keyof typeof dataLayout): string {
  return join(dataDirectory, dataLayout[entry]);
}
