import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { quoteForShell } from '../../base/shell-quote.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { OutcomeLoad } from '../support/outcome-load.ts';
import { richAccounts, richSchema } from '../support/rich-schema.ts';
import { mustSucceed } from '../support/run-command.ts';

// Follows "Upgrade MySQL" in docs/operating/upgrade.md, while clients write through every node.

const ids = ['n1', 'n2', 'n3'];
let nodes: LoneNodes;
let load: OutcomeLoad;
let serverUuids: readonly string[];
let programs: Readonly<Record<'8.4' | '9', string>>;
let schemas = 0;

beforeAll(async () => {
  const mysqld = mysqldOfSeries('8.0');
  nodes = new LoneNodes(basePortOf('mysql-upgrade'));
  programs = { '8.4': mysqldOfSeries('8.4'), '9': await newestMysqld() };
  const administrator = { user: 'administrator', passwordFile: '../administrator.password' };
  for (const id of ids) {
    nodes.configure(id, { mysql: { mysqld }, accounts: { administrator } });
    nodes.start(id);
  }
  await healthy();
  serverUuids = ids.map(serverUuidOf);
  await addSchema();
  const ports = ids.map((id) => ({ readWritePort: nodes.ports(id).readWrite }));
  // Replicas apply cascades one at a time, and must be able to catch up on a slow machine too.
  load = await OutcomeLoad.start({ nodes: ports, appPassword: 'secret' }, 'outcomes', {
    restMs: 2000,
  });
  // Each write of the load now updates and deletes parents, which cascades over two levels.
  await administer([
    'CREATE TRIGGER outcomes.cascades AFTER INSERT ON outcomes.t FOR EACH ROW IF NEW.id > 0 THEN CALL shop1.churn(NEW.id); END IF',
  ]);
});

afterAll(async () => {
  await load?.[Symbol.asyncDispose]();
  await nodes?.[Symbol.asyncDispose]();
});

test.for(['8.4', '9'] as const)(
  'the nodes are upgraded to MySQL %s one by one, are equal at each step, and none is rebuilt',
  async (series) => {
    for (const turn of ids.keys()) {
      const id = /(?:Begin with|Next is) (\w+)/.exec(await binraft('upgrade', '--plan'))?.[1] ?? '';
      await nodes.stop(id);
      nodes.configure(id, { mysql: { mysqld: programs[series] } });
      nodes.start(id);
      const versions = (await healthy()).map(({ mysql }) => mysql.version);
      expect(versions.filter((version) => version.startsWith(series))).toHaveLength(turn + 1);
      // One node creates these objects after its upgrade, and the others before theirs.
      if (turn === 0) await addSchema();
      await load.progress(100);
      await healthy();

      const verdict = (await binraft('check')).trim().split('\n').at(-1);

      process.stdout.write(`${versions.join(' ')}: ${verdict}\n`);
      expect(verdict).toMatch(/^EQUAL: .* on n1, n2, n3,/);
      expect(ids.map(serverUuidOf)).toEqual(serverUuids);
    }
  },
);

test('no acknowledged write is lost, and every cascade has taken effect', async () => {
  const report = await load.finish();

  process.stdout.write(
    `${report.count('OK')} operations acknowledged, ${report.wrong.length} wrong\n`,
  );
  expect(report.wrong).toEqual([]);
  const [counts] = await administer([
    `SELECT (SELECT 2 * COUNT(*) FROM outcomes.t WHERE id > 0 AND id % 2 = 0) AS expected,
      (SELECT COUNT(*) FROM shop1.child WHERE parent < 0) AS children,
      (SELECT COUNT(child) FROM shop1.toy) AS toys`,
  ]);
  const expected = counts?.['expected'];
  expect(expected).toBeGreaterThan(0);
  expect(counts).toEqual({ expected, children: expected, toys: expected });
});

test('the newest MySQL restores the log of all three versions to the same data', async () => {
  const port = String(basePortOf('mysql-upgrade') + 50);
  const proof = ['--prove-in', nodes.directory, '--port', port, '--mysqld', programs['9']];

  expect(await binraft('backup', join(nodes.directory, 'backup'), ...proof)).toContain(
    'proven restorable',
  );
});

/** A downloaded server needs further arguments, so `node.yaml` names a script that adds them. */
async function newestMysqld(): Promise<string> {
  const { version, mysqldCommand, mysqldOptions } = await testInstallation();
  if (!version.startsWith('9.')) return mysqldOfSeries('9');
  const [command, options] = [mysqldCommand, mysqldOptions].map((words) =>
    words.map(quoteForShell).join(' '),
  );
  const path = join(nodes.directory, 'mysqld');
  writeFileSync(path, `#!/bin/sh\nexec ${command} "$@" ${options}\n`, { mode: 0o755 });
  return path;
}

function binraft(...args: readonly string[]): Promise<string> {
  return mustSucceed([...args, '--admin', nodes.adminAddress('n1')]);
}

/** A server that is rebuilt gets a new UUID. */
function serverUuidOf(id: string): string {
  return readFileSync(join(nodes.directoryOf(id), 'mysql', 'data', 'auto.cnf'), 'utf8');
}

function healthy(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    const primary = statuses.find(({ proxy, mysql }) => proxy.isGateOpen && mysql.health === 'ok');
    const replicas = statuses.filter(
      ({ mysql }) =>
        mysql.role === 'replica' &&
        mysql.appliedIndex + 50 > (primary?.raft.commitIndex ?? Infinity),
    );
    return replicas.length === 2 ? statuses : null;
  }, 'two replicas follow the primary closely');
}

async function addSchema(): Promise<void> {
  schemas += 1;
  const name = `shop${schemas}`;
  await administer([
    ...richSchema(name),
    ...richAccounts(name),
    'CREATE TABLE report SELECT big, MAX(id) AS newest FROM typed GROUP BY big',
  ]);
}

/** Returns the rows of the last statement. */
async function administer(statements: readonly string[]): Promise<readonly RowDataPacket[]> {
  const connection = await createConnection({
    host: '127.0.0.1',
    port: nodes.ports('n1').readWrite,
    user: 'administrator',
    password: readFileSync(join(nodes.directory, 'administrator.password'), 'utf8').trim(),
  });
  using _ = { [Symbol.dispose]: () => connection.destroy() };
  let rows: RowDataPacket[] = [];
  for (const sql of statements) [rows] = await connection.query<RowDataPacket[]>(sql);
  return rows;
}
