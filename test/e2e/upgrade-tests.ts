import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectApp } from '../support/app-connection.ts';
import { patientTickMs } from '../support/deadline-scale.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { chosenMysqld } from '../support/mysql-server.ts';
import { kill, pause } from '../support/processes.ts';
import {
  appPassword,
  type Figures,
  figuresOf,
  provideData,
  type Release,
} from '../support/released-data.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import { isVerified } from '../support/verified-nodes.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// A cluster of a release is upgraded node by node under load, downgraded, and upgraded for good.
// `upgrade.test.ts` covers the first release, whose links have no TLS.

const ids = ['n1', 'n2', 'n3'];
let nodes: LoneNodes;
let expected: Figures;

export function testUpgradeFrom(release: Release, basePort: number): void {
  const hasOlderFormats = release.version < '0.3.0';
  let released: ReleasedProgram;

  beforeAll(async () => {
    released = new ReleasedProgram(release.commit);
    nodes = new LoneNodes(basePort);
    nodes.allowEarlierReleases();
    const { directory } = nodes;
    rmSync(directory, { recursive: true });
    expected = await provideData(release, { kind: 'stopped', directory, basePort });
    for (const id of ids) {
      nodes.configure(id, { mysql: { mysqld: chosenMysqld }, timings: { tickMs: patientTickMs } });
      nodes.start(id, released.main);
    }
    await settled();
  });

  afterAll(async () => {
    await nodes?.[Symbol.asyncDispose]();
    released?.[Symbol.dispose]();
  });

  test('a rolling upgrade loses no write', async () => {
    await expectNoLoss('up', (load) => restartAll('up', load));
  });

  if (hasOlderFormats) {
    test('status reports the unfinished upgrade', async () => {
      const output = await mustSucceed(['status', ...admin()]);

      expect(output).toMatch(/not\s+finished/);
    });
  }

  test('the nodes are equal after a table of the release gets its first primary key', async () => {
    await run('ALTER TABLE shop.visits ADD id INT AUTO_INCREMENT PRIMARY KEY');

    const { status, output } = await runCommand(['check', ...admin()]);

    expect(status, output).toBe(0);
  });

  test('a rolling downgrade loses no write', async () => {
    await expectNoLoss('back', (load) => restartAll('back', load, released.main));
  });

  if (release.version !== '0.1.0b') testMixedVersions(release);

  test('a second upgrade, finished under load, loses no write', async () => {
    await expectNoLoss('again', async (load) => {
      await restartAll('again', load);
      await mustSucceed(['upgrade', '--finish', ...admin()]);
    });
  });

  if (!hasOlderFormats) return;

  test('the release refuses every data directory after the upgrade is finished', async () => {
    for (const id of ids) {
      await nodes.stop(id);
      nodes.start(id, released.main);

      expect((await nodes.ended(id)).output).toContain('DATA_FOREIGN');
    }
  });
}

function testMixedVersions(release: Release): void {
  test('sessions keep their state or end when they move between the two versions', async () => {
    await restart('n1');
    await settled();
    await runCommand(['transfer', 'n2', ...admin()]);
    await expectMovesTo('n1');
    await expectMovesTo('n3');
  });

  test('read-only sessions stay on replicas or end when either version is promoted', async () => {
    await restart('n1');
    await settled();
    await runCommand(['transfer', 'n3', ...admin()]);
    await expectReadersOnReplicas('n1');
    await expectReadersOnReplicas('n2');
  });

  if (release.version >= '0.5.0') {
    test('a lost follower of the release gives up only the locks that others wait for', async () => {
      await restart('n1');
      await settled();
      await runCommand(['transfer', 'n1', ...admin()]);
      const follower = (await settled()).find(({ node }) => node === 'n2')?.pid ?? Number.NaN;
      await using rival = await nodes.connect('n1');
      await using wanted = await nodes.connect('n2');
      await using unwanted = await nodes.connect('n2');
      await wanted.query("DO GET_LOCK('wanted', 0)");
      await unwanted.query("DO GET_LOCK('unwanted', 0)");

      await pause(follower);
      const [rows] = await rival
        .query("SELECT GET_LOCK('wanted', 600) AS got")
        .finally(() => kill(follower, 'SIGCONT'));

      expect(rows).toEqual([{ got: 1 }]);
      await expect(wanted.query('DO 1')).rejects.toThrow();
      expect((await unwanted.query("SELECT RELEASE_LOCK('unwanted') AS had"))[0]).toEqual([
        { had: 1 },
      ]);
    });
  }

  if (release.version === '0.6.0') {
    test.for(['n1', 'n2'])(
      'an account that a statement left different is repaired when %s leads both versions',
      expectAccountRepaired,
    );
  }

  test('a node of either version finds the nodes of both versions equal', async () => {
    await restart('n1');
    await settled();

    for (const id of ['n1', 'n2']) {
      const { status, output } = await runCommand(['check', '--admin', nodes.adminAddress(id)]);
      expect(status, output).toBe(0);
    }
  });

  if (release.version === '0.2.0') {
    test('votes are not moved while a node runs the release', async () => {
      for (const command of ['demote n3', 'transfer --zone west']) {
        const { status, output } = await runCommand([...command.split(' '), ...admin()]);
        expect(status, output).toBe(1);
        expect(output).toContain('runs an earlier version');
      }
    });
  }
}

/** Clients write during `act`. Afterwards every node must have all acknowledged writes. */
async function expectNoLoss(step: string, act: (load: Workload) => Promise<void>): Promise<void> {
  const table = `shop.${step}_writes`;
  await run(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  const ports = ids.map((id) => nodes.ports(id).readWrite);
  await using load = new Workload({ user: 'app', password: appPassword, ports, writers: 4, table });

  await act(load);
  await load.progress(50);

  const { violations } = await verify({ appPassword, settled }, table, [await load.stop()]);
  expect(violations).toEqual([]);
  await using app = await nodes.connect('n2');
  expect(await figuresOf(app)).toEqual(expected);
}

/** Both versions carry variables. A pending SET TRANSACTION must at least not get lost. */
async function expectMovesTo(target: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const pairs = [];
  for (const id of ids) {
    const [plain, pending] = [
      stack.use(await nodes.connect(id)),
      stack.use(await nodes.connect(id)),
    ];
    await plain.query('SET @kept = 7');
    await pending.query('SET TRANSACTION READ ONLY');
    pairs.push({ plain, pending });
  }
  await settled();

  await mustSucceed(['transfer', target, ...admin()]);

  for (const { plain, pending } of pairs) {
    expect((await plain.query('SELECT @kept AS kept'))[0]).toEqual([{ kept: 7 }]);
    await expect(pending.query('DELETE FROM shop.visits WHERE FALSE')).rejects.toThrow(
      /READ ONLY|closed|PROXY_NOT_EXECUTED/,
    );
  }
}

async function expectAccountRepaired(leader: string): Promise<void> {
  await restart('n1');
  await settled();
  await runCommand(['transfer', leader, ...admin()]);
  const servers = (await settled()).map(({ mysql }) => mysql.pid);
  const [user, table] = [`user_${leader}`, `shop.granted_${leader}`];
  await using primary = await connectRoot({ directory: nodes.directoryOf(leader) });
  await primary.query(`CREATE TABLE ${table} (id INT PRIMARY KEY)`);
  await primary.query(`CREATE USER ${user}`);

  // MySQL logs only one of the two privileges.
  await primary.query(`GRANT SELECT, SELECT (id) ON ${table} TO ${user}`);

  const verified = await eventually(async () => {
    const statuses = await settled();
    return statuses.every(isVerified) ? statuses : null;
  }, 'all statements are verified');
  expect(verified.map(({ mysql }) => mysql.pid)).toEqual(servers);
  const [grants] = await primary.query(`SHOW GRANTS FOR ${user}`);
  for (const id of ids) {
    await using root = await connectRoot({ directory: nodes.directoryOf(id) });
    expect((await root.query(`SHOW GRANTS FOR ${user}`))[0]).toEqual(grants);
  }
}

async function expectReadersOnReplicas(target: string): Promise<void> {
  await settled();
  await using stack = new AsyncDisposableStack();
  const readers = [];
  for (const id of [...ids, ...ids, ...ids, ...ids]) {
    const reader = stack.use(await connectApp({ appPassword }, nodes.ports(id).readOnly));
    await reader.query('SET @kept = 7');
    readers.push(reader);
  }

  await mustSucceed(['transfer', target, ...admin()]);

  for (const reader of readers) {
    const answer = await reader
      .query('SELECT @kept AS kept, @@super_read_only AS isReplica')
      .then(([rows]) => JSON.stringify(rows), messageOf);
    expect(answer).toMatch(
      /^\[{"kept":7,"isReplica":1}]$|closed|ended by the other party|PROXY_(?:NOT_EXECUTED|SESSION_)/,
    );
  }
}

/** Each mix of versions also replicates DDL on a table without a key. */
async function restartAll(step: string, load: Workload, program?: string): Promise<void> {
  for (const id of ids) {
    await load.progress(50);
    await restart(id, program);
    const table = `shop.${step}_${id}`;
    await run(`CREATE TABLE ${table} (v INT)`);
    await run(`INSERT INTO ${table} VALUES (2), (1)`);
    await run(`ALTER TABLE ${table} ADD PRIMARY KEY (v)`);
  }
}

async function restart(id: string, program?: string): Promise<void> {
  await nodes.stop(id);
  nodes.start(id, program);
  await eventually(
    async () => (await nodes.status(id)).mysql.health === 'ok' || null,
    `${id} is healthy`,
  );
}

async function run(sql: string): Promise<void> {
  await using app = await nodes.connect('n2');
  await app.query(sql);
}

function admin(): readonly string[] {
  return ['--admin', nodes.adminAddress('n1')];
}

function settled(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    return isSettled(statuses) ? statuses : null;
  }, 'all nodes have applied the log');
}
