import { tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { wireText } from '../import/cluster-connection.ts';
import type { Definers } from '../import/core/accounts.ts';
import { adaptDefinition } from '../import/core/adapt-definition.ts';
import { creationScript } from '../import/core/creation-script.ts';
import { missingFunctionsIn } from '../import/core/other-dialects.ts';
import { isSystemSchema, targetOf } from '../import/core/statement-target.ts';
import {
  type DetailedDefinition,
  labelOf,
  parseDefinition,
  type StoredDefinition,
} from '../import/core/stored-definition.ts';
import type { RunSql } from '../import/move/sql.ts';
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
  definers: Definers,
): Promise<readonly ProgramChange[]> {
  const run: RunSql = (sql) => copy.query(sql);
  using session = await SnapshotSession.atSource(copy);
  const definitions = (await readDefinitions(session, []))
    .filter(({ kind }) => kind !== 'table')
    .map((one) => adapted(one, definers));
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

function adapted(definition: StoredDefinition, definers: Definers): DetailedDefinition {
  const sql = parseDefinition(definition, definition.sql);
  const target = targetOf(sql);
  // The source is MySQL, so a function that only MariaDB has built in is a stored one.
  const functions = new Set(missingFunctionsIn(sql));
  if (target !== null) adaptDefinition(sql, target, { definers, functions, isCopy: true });
  return asProxied({ ...definition, exactSql: wireText(sql.edited), columns: [], primaryKey: [] });
}
