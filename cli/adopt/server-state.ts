import { quoteName } from '../../base/quote-name.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { RunSql } from '../import/move/sql.ts';

// The files of a server also hold what belongs to that server alone, and no import would bring.

const leftOut = 'left out, because it belongs to the old server';
const notLoaded = 'left out; a cluster loads only what plugin_load_add in mysql.options names';

interface Leftover {
  readonly kind: string;
  /** A column of names, and the rest of its query. */
  readonly listing: readonly [column: string, from: string];
  readonly why: string;
  /** Absent if it goes with `emptiedTables` or with the accounts. */
  readonly removal?: (name: string) => string;
}

const leftovers: readonly Leftover[] = [
  { kind: 'plugin', listing: ['name', "mysql.plugin WHERE name <> 'clone'"], why: notLoaded },
  { kind: 'component', listing: ['component_urn', 'mysql.component'], why: notLoaded },
  { kind: 'loadable function', listing: ['name', 'mysql.func'], why: leftOut },
  { kind: 'server', listing: ['Server_name', 'mysql.servers'], why: leftOut },
  {
    kind: 'replication channel',
    listing: ['QUOTE(Channel_name)', 'mysql.slave_master_info'],
    why: leftOut,
  },
  {
    kind: 'the role root@localhost of',
    listing: [
      "CONCAT(TO_USER, '@', TO_HOST)",
      "mysql.role_edges WHERE FROM_USER = 'root' AND FROM_HOST = 'localhost'",
    ],
    why: leftOut,
  },
  {
    kind: 'resource group',
    listing: [
      'resource_group_name',
      "information_schema.resource_groups WHERE resource_group_name NOT IN ('USR_default', 'SYS_default', 'SYS_internal')",
    ],
    why: leftOut,
    removal: (name) => `DROP RESOURCE GROUP ${name}`,
  },
  {
    kind: 'schema',
    listing: [
      'schema_name',
      "information_schema.schemata_extensions WHERE options LIKE '%READ ONLY=1%'",
    ],
    why: 'no longer READ ONLY',
    removal: (name) => `ALTER SCHEMA ${name} READ ONLY = 0`,
  },
  {
    kind: 'schema',
    listing: ['schema_name', "information_schema.schemata WHERE default_encryption = 'YES'"],
    why: 'its new tables are not encrypted',
    removal: (name) => `ALTER SCHEMA ${name} ENCRYPTION = 'N'`,
  },
];

/** A server reads these tables of the schema `mysql` when it starts. */
const emptiedTables: readonly string[] = [
  'plugin',
  'component',
  'func',
  'servers',
  'slave_master_info',
  'slave_relay_log_info',
  'slave_worker_info',
  'replication_asynchronous_connection_failover',
  'replication_asynchronous_connection_failover_managed',
];

export async function noteServerState(run: RunSql, findings: FindingList): Promise<void> {
  for (const leftover of leftovers)
    for (const name of await namesOf(leftover, run))
      findings.note(`${leftover.kind} ${name}`, leftover.why);
}

export function notePersisted(names: readonly string[], findings: FindingList): void {
  for (const name of names)
    findings.note(
      `persisted setting ${name}`,
      'left out, unless Takes names it; use mysql.options in node.yaml',
    );
}

/** This takes effect at the next start. */
export async function emptyServerTables(run: RunSql): Promise<void> {
  for (const table of emptiedTables) await run(`DELETE FROM mysql.${table}`);
}

export async function removeServerState(run: RunSql): Promise<void> {
  // The files remember if a bulk load has turned it off.
  await run('ALTER INSTANCE ENABLE INNODB REDO_LOG');
  // A server that stops writes its channels to their tables again.
  await run('RESET REPLICA ALL');
  for (const leftover of leftovers)
    for (const name of await namesOf(leftover, run))
      if (leftover.removal !== undefined) await run(leftover.removal(quoteName(name)));
}

async function namesOf({ listing: [column, from] }: Leftover, run: RunSql): Promise<string[]> {
  return (await run(`SELECT ${column} AS name FROM ${from}`)).map(({ name }) => String(name));
}
