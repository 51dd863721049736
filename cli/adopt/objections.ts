import { labelOf, removalText } from '../../mysql-bridge/formats/schema/refused-form.ts';
import { groupedNumbersText } from '../../mysql-bridge/formats/sql/grouped-numbers.ts';
import { tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { Tablespace } from '../../mysql-bridge/server/disk/missing-tablespaces.ts';
import { searchForms } from '../../mysql-bridge/server/schema/form-search.ts';
import { wireText } from '../import/cluster-connection.ts';
import type { FindingList } from '../import/core/findings.ts';
import { isSystemSchema, objectLabel } from '../import/core/statement-target.ts';
import type { OldServer } from '../import/old-server.ts';
import { throughProxy } from '../import/through-proxy.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import { encryptedFlag } from './innodb-state.ts';

// What a cluster cannot have, and a copy of files cannot leave out. The queries read only the data
// dictionary, so they also work on a server that lacks the files of its tables.

export const encryptedText = `it is encrypted, and a cluster has no keyring; at the source, alter it with ENCRYPTION = 'N'`;

/** Each query lists objects, as `kind`, `owner` and `name`. */
const rules: readonly (readonly [listing: string, why: string])[] = [
  [
    `'table' AS kind, table_schema AS owner, table_name AS name FROM information_schema.tables
     WHERE engine NOT IN ('InnoDB', 'PERFORMANCE_SCHEMA')
       AND NOT (table_schema = 'mysql' AND table_name IN ('general_log', 'slow_log'))`,
    'a cluster has only InnoDB tables; at the source, run ALTER TABLE … ENGINE = InnoDB',
  ],
  [
    `'table' AS kind, table_schema AS owner, table_name AS name FROM information_schema.tables
     JOIN information_schema.columns USING (table_schema, table_name)
     JOIN information_schema.statistics USING (table_schema, table_name, column_name)
     WHERE engine = 'MyISAM' AND extra LIKE '%auto_increment%'
     GROUP BY table_schema, table_name HAVING MIN(seq_in_index) > 1`,
    groupedNumbersText,
  ],
  [
    `'view' AS kind, table_schema AS owner, table_name AS name FROM information_schema.tables
     WHERE table_type = 'VIEW' AND table_schema NOT IN ('mysql', 'sys') AND table_comment <> 'VIEW'`,
    'it uses a table, column or function that does not exist; repair or drop it at the source',
  ],
  [
    `'tablespace' AS kind, 'mysql' AS owner, '' AS name FROM information_schema.tables
     WHERE table_schema = 'mysql' AND table_name = 'user' AND create_options LIKE '%ENCRYPTION=_Y%'`,
    encryptedText,
  ],
  [
    `'schema' AS kind, schema_name AS owner, '' AS name FROM information_schema.schemata
     WHERE schema_name IN ('binraft_import', 'binraft_move')`,
    'binraft needs this name; drop the schema at the source',
  ],
];

/** The parts of definitions that the proxy examines. Without `body`, SHOW CREATE has the text. */
const definitionListings: readonly string[] = [
  `LOWER(routine_type) AS kind, routine_schema AS owner, routine_name AS name, sql_mode AS mode
   FROM information_schema.routines`,
  `'event' AS kind, event_schema AS owner, event_name AS name, sql_mode AS mode
   FROM information_schema.events`,
  `'trigger' AS kind, trigger_schema AS owner, trigger_name AS name, sql_mode AS mode,
   CONCAT('CREATE TRIGGER t BEFORE INSERT ON t FOR EACH ROW ', action_statement) AS body
   FROM information_schema.triggers`,
  `'table' AS kind, table_schema AS owner, table_name AS name,
   CONCAT('CREATE TABLE t (c INT AS (', generation_expression, IFNULL(column_default, ''), '))') AS body
   FROM information_schema.columns WHERE extra LIKE '%GENERATED%'`,
  `'table' AS kind, table_schema AS owner, table_name AS name,
   CONCAT('CREATE TABLE t (KEY ((', expression, ')))') AS body
   FROM information_schema.statistics WHERE expression IS NOT NULL`,
  `'constraint' AS kind, constraint_schema AS owner, constraint_name AS name,
   CONCAT('CREATE TABLE t (CHECK (', check_clause, '))') AS body
   FROM information_schema.check_constraints`,
];

/** Returns the tablespaces of tables that must have a file in the data directory. */
export async function findObjections(
  server: OldServer,
  options: MySqlOptions,
  findings: FindingList,
): Promise<readonly Tablespace[]> {
  for (const [listing, why] of rules)
    for (const { kind, owner, name } of await server.query(`SELECT ${listing}`))
      findings.refuse(`${kind} ${owner}${name ? `.${name}` : ''}`, why);
  for (const { data } of await server.query('XA RECOVER').catch(unlessDenied))
    findings.refuse(
      `XA transaction ${JSON.stringify(String(data))}`,
      'it is prepared, and a cluster refuses XA; at the source, run XA COMMIT or XA ROLLBACK',
    );
  const tablespaces = await checkTablespaces(server, findings);
  await checkDefinitions(server, options, findings);
  for await (const forms of searchForms((sql) => server.query(sql)))
    for (const form of forms) findings.refuse(labelOf(form.object), removalText(form));
  return tablespaces;

  /** At a running source, the missing privilege is an objection of its own. */
  function unlessDenied(thrown: unknown): [] {
    if (findings.missingCount === 0) throw thrown;
    return [];
  }
}

export function refuseMissing(tablespaces: readonly Tablespace[], findings: FindingList): void {
  for (const { file } of tablespaces)
    findings.refuse(
      `file ${file}`,
      'it is missing, discarded or empty; at the source, restore it or drop its table',
    );
}

async function checkTablespaces(
  server: OldServer,
  findings: FindingList,
): Promise<readonly Tablespace[]> {
  const rows = await server.query(
    `SELECT CAST(space AS UNSIGNED) AS space, name AS name, path AS path, CAST(flag AS UNSIGNED) AS flags
     FROM information_schema.innodb_tablespaces_brief WHERE path LIKE '%.ibd'`,
  );
  const inside = [];
  for (const { space, name, path, flags } of rows) {
    const what = String(name).includes('/')
      ? `table ${String(name).replace('/', '.')}`
      : `tablespace ${name}`;
    if ((Number(flags) & encryptedFlag) !== 0) findings.refuse(what, encryptedText);
    if (/^(?:\.\.)?\//.test(String(path)))
      findings.refuse(
        what,
        'its file is outside the data directory; at the source, move the rows to a table without DATA DIRECTORY or such a tablespace, and drop it',
      );
    else inside.push({ space: Number(space), file: String(path) });
  }
  return inside;
}

/** An import sends each definition through the proxy, so these must pass the same guard. */
async function checkDefinitions(
  server: OldServer,
  serverSettings: MySqlOptions,
  findings: FindingList,
): Promise<void> {
  const listed = await Array.fromAsync(definitionListings, (sql) => server.query(`SELECT ${sql}`));
  for (const row of listed.flat()) {
    const [kind = '', schema = '', name = '', mode = ''] = ['kind', 'owner', 'name', 'mode'].map(
      (column) => String(row[column]),
    );
    if (isSystemSchema(schema)) continue;
    const body = String(
      row['body'] ?? (await programText(server, kind, tableSql({ schema, name }))),
    );
    // The dictionary has the expressions of tables with one more level of escapes.
    const text = 'mode' in row ? body : body.replaceAll(/\\(.)/gs, '$1');
    const definition = {
      schema,
      exactSql: wireText(Buffer.from(text)),
      properties: { sql_mode: mode },
    };
    const { refusal } = throughProxy(definition, serverSettings);
    if (refusal !== null)
      findings.refuse(
        objectLabel(kind, schema, name),
        `${refusal.code}: ${refusal.text ?? 'a cluster refuses one of its statements'}`,
      );
  }
}

async function programText(server: OldServer, kind: string, name: string): Promise<string> {
  const [row = {}] = await server.query(`SHOW CREATE ${kind} ${name}`);
  const [, text] = Object.entries(row).find(([column]) => column.startsWith('Create ')) ?? [];
  return String(text);
}
