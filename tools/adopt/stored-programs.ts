import { escape as quote } from 'mysql2';
import { tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { wireText } from '../import/cluster-connection.ts';
import { adaptDefinition } from '../import/core/adapt-definition.ts';
import { creationScript } from '../import/core/creation-script.ts';
import type { FindingList } from '../import/core/findings.ts';
import { missingFunctionsIn } from '../import/core/other-dialects.ts';
import { isSystemSchema, targetOf } from '../import/core/statement-target.ts';
import {
  type DetailedDefinition,
  labelOf,
  parseDefinition,
  type StoredDefinition,
} from '../import/core/stored-definition.ts';
import { type RunSql, readValue } from '../import/move/sql.ts';
import type { OldServer } from '../import/old-server.ts';
import { readDefinitions } from '../import/snapshot/read-definitions.ts';
import { SnapshotSession } from '../import/snapshot/snapshot-session.ts';
import { listObjects, type StoredObject } from '../import/stored-objects.ts';
import { asProxied } from '../import/through-proxy.ts';

// MySQL cannot change the definer of a routine or a trigger. So the views and programs that an
// import would change are dropped, and created as the import creates them.

export interface ProgramChange {
  readonly what: string;
  readonly drop: string;
  /** These have one character for each byte. */
  readonly statements: readonly string[];
}

/** A user's view or program in a system schema. It could run with the privileges of root. */
export function isStrayProgram({ kind, schema, definer }: StoredObject): boolean {
  const isMysqlsOwn = schema === 'sys' && definer === 'mysql.sys@localhost' && kind !== 'event';
  return definer !== null && isSystemSchema(schema) && !isMysqlsOwn;
}

export async function planPrograms(
  copy: OldServer,
  wanted: { readonly definers: ReadonlySet<string>; systemZone(): Promise<string | null> },
  findings: FindingList,
): Promise<readonly ProgramChange[]> {
  const run: RunSql = (sql) => copy.query(sql);
  using session = await SnapshotSession.atSource(copy);
  const stored = await readDefinitions(session, []);
  const zone = stored.some(isInSystemZone) ? await wanted.systemZone() : null;
  const definitions: DetailedDefinition[] = [];
  for (const one of stored.filter(({ kind }) => kind !== 'table')) {
    if (isInSystemZone(one) && zone === null)
      findings.note(
        labelOf(one),
        "its time zone SYSTEM is UTC in a cluster; if the source's host has another, create the event again in that zone",
      );
    const isMoved = isInSystemZone(one) && zone !== null && zone !== '+00:00';
    definitions.push(adapted(isMoved ? await inZone(one, zone, run) : one, wanted.definers));
  }
  const changed = new Set(
    definitions.filter((one) => one.exactSql !== one.sql || one.kind === 'event').map(groupOf),
  );
  const strays = (await listObjects(run)).filter(isStrayProgram);
  return [
    ...strays.map((one) => ({ what: one.label, drop: dropSql(one), statements: [] })),
    ...creationScript(definitions)
      .filter(({ definition }) => changed.has(groupOf(definition)))
      .map(({ definition, statements }) => ({
        what: labelOf(definition),
        drop: dropSql(definition),
        statements,
      })),
  ];
}

function dropSql(object: Pick<StoredObject, 'kind' | 'schema' | 'name'>): string {
  return `DROP ${object.kind} IF EXISTS ${tableSql(object)}`;
}

/** The triggers of a table keep their order only if all of them are created again. */
function groupOf({ kind, schema, name, properties }: StoredDefinition): string {
  return JSON.stringify([kind, schema, properties['table'] ?? name]);
}

function adapted(definition: StoredDefinition, definers: ReadonlySet<string>): DetailedDefinition {
  const sql = parseDefinition(definition, definition.sql);
  const target = targetOf(sql);
  // The source is MySQL, so a function that only MariaDB has built in is a stored one.
  const functions = new Set(missingFunctionsIn(sql));
  if (target !== null) adaptDefinition(sql, target, { definers, functions, isCopy: true });
  return asProxied({ ...definition, exactSql: wireText(sql.edited), columns: [], primaryKey: [] });
}

function isInSystemZone({ properties }: StoredDefinition): boolean {
  return properties['time_zone'] === 'SYSTEM';
}

/** The copy runs in UTC, and has printed the event's schedule in that zone. */
async function inZone(
  event: StoredDefinition,
  zone: string,
  run: RunSql,
): Promise<StoredDefinition> {
  const sql = parseDefinition(event, event.sql);
  for (const at of sql.topLevel({ from: 0, to: sql.find(sql.rest(0), 'completion') })) {
    if (!/^(?:at|starts|ends)$/.test(sql.word(at))) continue;
    const local = `CAST(CONVERT_TZ(${sql.written(at + 1)}, '+00:00', ${quote(zone)}) AS DATETIME)`;
    sql.replace(at + 1, quote(await readValue(run, `SELECT ${local}`)));
  }
  const properties = { ...event.properties, time_zone: zone };
  return { ...event, sql: wireText(sql.edited), properties };
}
