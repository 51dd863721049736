import { SeededRandom } from '../../base/random.ts';
import { eventually } from '../../test/support/eventually.ts';
import { connectRoot } from '../../test/support/root-connection.ts';
import { type ClientWorkload, changer, faultsDatabase, limited } from './client-workload.ts';
import { SqlSession } from './sql-session.ts';
import type { LoadNode, LoadSite } from './load.ts';

const schemaTimeoutMs = 60_000;

/**
 * An empty schema with the tables of all workloads, seen by every node before the first client
 * begins.
 */
export async function prepareSite(
  site: LoadSite,
  workloads: readonly ClientWorkload[],
): Promise<void> {
  const mark = Date.now();
  const statements = [
    `DROP DATABASE IF EXISTS ${faultsDatabase}`,
    `CREATE DATABASE ${faultsDatabase}`,
    ...workloads.flatMap(({ schema }) => schema),
    `CREATE TABLE ${faultsDatabase}.ready (mark BIGINT PRIMARY KEY)`,
    `INSERT INTO ${faultsDatabase}.ready (mark) VALUES (${mark})`,
  ];
  if (workloads.some(({ sessions }) => sessions.some(({ account }) => account !== 'app'))) {
    await eventually(() => makeAccounts(site), 'a primary has the accounts of the workloads');
  }
  await eventually(async () => {
    using session = sessionOn(site, site.nodes, 'read-write');
    await session.ready(AbortSignal.timeout(schemaTimeoutMs));
    for (const sql of statements) await session.change(sql);
    return true;
  }, 'a primary has the tables of all workloads');
  await Promise.all(site.nodes.map((node) => awaitMark(site, node, mark)));
}

function sessionOn(
  site: LoadSite,
  nodes: readonly LoadNode[],
  port: 'read-write' | 'read-only',
): SqlSession {
  return new SqlSession({
    nodes,
    port,
    user: site.appUser,
    password: site.appPassword,
    random: new SeededRandom(1),
    setup: [],
    statementTimeoutMs: schemaTimeoutMs,
  });
}

async function awaitMark(site: LoadSite, node: LoadNode, mark: number): Promise<void> {
  await eventually(async () => {
    using session = sessionOn(site, [node], 'read-only');
    await session.ready(AbortSignal.timeout(schemaTimeoutMs));
    const rows = await session.rows(`SELECT mark FROM ${faultsDatabase}.ready WHERE mark = ?`, [
      mark,
    ]);
    return rows.length === 1 ? true : null;
  }, `${node.id} has the tables of all workloads`);
}

/** On the one server that takes writes, by its root account, as an operator would. */
async function makeAccounts({ nodes }: LoadSite): Promise<true | null> {
  const { user, password } = changer;
  for (const node of nodes) {
    await using root = await connectRoot(node);
    const [rows] = await root.query('SELECT @@global.super_read_only AS is_read_only');
    if (!JSON.stringify(rows).includes('"is_read_only":0')) continue;
    await root.query(`CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY '${password}'`);
    await root.query(`GRANT ALL ON ${faultsDatabase}.* TO ${user} WITH GRANT OPTION`);
    await root.query(`GRANT CREATE USER ON *.* TO ${user}`);
    await root.query(`GRANT SELECT ON mysql.* TO ${user}`);
    const attribute = JSON.stringify({ binraft: limited.settings });
    await root.query(`CREATE USER IF NOT EXISTS ${limited.user}
      IDENTIFIED BY '${limited.password}' ATTRIBUTE '${attribute}'`);
    await root.query(`GRANT ALL ON ${faultsDatabase}.* TO ${limited.user}`);
    return true;
  }
  return null;
}
