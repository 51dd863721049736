import type { Connection, RowDataPacket } from 'mysql2/promise';
import { connectRoot } from '../../support/root-connection.ts';
import type { Clients } from './clients.ts';
import type { Host } from './host.ts';

// Reads each server as root on its own socket, with none of binraft's code for comparisons.

const ownSchemas = "('mysql', 'sys', 'information_schema', 'performance_schema')";

const questions: Readonly<Record<string, string>> = {
  gtids: 'SELECT @@GLOBAL.gtid_executed',
  databases: 'SELECT schema_name FROM information_schema.schemata',
  tables: `SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE table_schema NOT IN ${ownSchemas}`,
  columns: `SELECT CONCAT_WS(' ', table_schema, table_name, column_name, column_type) FROM information_schema.columns WHERE table_schema NOT IN ${ownSchemas}`,
  accounts: 'SELECT user FROM mysql.user',
  grants: "SELECT CONCAT_WS(' ', user, db, select_priv, insert_priv) FROM mysql.db",
  rows: 'SELECT id FROM power.writes',
  counted: 'SELECT COALESCE(SUM(n), 0) FROM power.counters',
};

type Content = ReadonlyMap<string, ReadonlySet<string>>;

/** Describes each lost write and each difference. Nothing may be written meanwhile. */
export async function findFaults(hosts: readonly Host[], clients: Clients): Promise<string[]> {
  const contents = await Promise.all(hosts.map(contentOf));
  return contents.flatMap((content, position) =>
    [...losses(content, clients), ...differences(content, contents[0] ?? content)].map(
      (fault) => `${hosts[position]?.node.id}: ${fault}`,
    ),
  );
}

/** How many transactions of the writers a server has run since its start. Each updates one row. */
export async function transactionsRunBy({ node }: Host): Promise<number> {
  await using root = await connectRoot(node);
  const sql =
    "SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Innodb_rows_updated'";
  const [applied] = await ask(root, sql);
  return Number(applied);
}

async function contentOf({ node }: Host): Promise<Content> {
  await using root = await connectRoot(node);
  const content = new Map<string, ReadonlySet<string>>();
  for (const [name, sql] of Object.entries(questions)) content.set(name, await ask(root, sql));
  const tables = [...(content.get('tables') ?? [])].join(', ');
  return content.set('checksums', await ask(root, `CHECKSUM TABLE ${tables}`));
}

async function ask(connection: Connection, sql: string): Promise<ReadonlySet<string>> {
  const [rows] = await connection.query<RowDataPacket[]>(sql);
  return new Set(rows.map((row) => Object.values(row).join(' ')));
}

function losses(content: Content, clients: Clients): string[] {
  const has = (what: string, value: string): boolean => content.get(what)?.has(value) === true;
  const exists = (name: string): boolean =>
    has('tables', `power.${name}`) || has('accounts', name) || has('databases', name);
  const lost = clients.rows.filter((id) => !has('rows', String(id)));
  const wrong = [...clients.objects].filter(([name, must]) => exists(name) !== must);
  const isWhole = has('counted', String(content.get('rows')?.size));
  return [
    ...(lost.length > 0 ? [`${lost.length} acknowledged rows are lost, first ${lost[0]}`] : []),
    ...wrong.map(([name, must]) => `${name} ${must ? 'is lost' : 'is back'}`),
    ...(isWhole ? [] : ['a transaction was applied in part, or twice']),
  ];
}

function differences(content: Content, first: Content): string[] {
  return [...content].flatMap(([name, values]) => {
    const others = [...values.symmetricDifference(first.get(name) ?? new Set())];
    return others.length > 0 ? [`${name} differ from the first node: ${others.slice(0, 4)}`] : [];
  });
}
