import { deepStrictEqual, match } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Connection, createConnection } from 'mysql2/promise';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, isSettled } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// Opens the data directories and backups that earlier releases wrote, then upgrades a cluster of
// the latest release node by node under load, takes it back, upgrades it again and finishes the
// upgrade, after which the old program must refuse the data directories.
// `node test/load/releases.ts DIRECTORY [--only data|upgrade]`. The directory has one subdirectory
// for each release, named by its commit, with `expected.json` and an archive for each key of it.

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string' }, from: { type: 'string', default: 'fe9e15c' } },
});
const [releases = '../shared/released'] = positionals;
/** The archives were made with this base port. */
const basePort = 20_000;
const ids = ['n1', 'n2', 'n3'];
const writes = 'shop.writes';

if (values.only !== 'upgrade') for (const release of readdirSync(releases)) await open(release);
if (values.only !== 'data') await upgradeFrom(values.from);

async function open(release: string): Promise<void> {
  const expected = JSON.parse(readFileSync(join(releases, release, 'expected.json'), 'utf8'));
  for (const [name, figures] of Object.entries(expected)) {
    using folder = temporaryFolder();
    const directory = unpack(release, name, folder.path);
    const found = name === 'backups' ? await restoreAll(directory) : await serve(directory);
    for (const each of found) deepStrictEqual(each, figures);
    print(`${release} ${name}: ${found.length} servers have ${figures}`);
  }
}

/** Reads the figures from each node's own server, after `binraft check` has found them equal. */
async function serve(directory: string): Promise<string[][]> {
  await using cluster = await BinraftCluster.start({ basePort, directory, isFirstStart: true });
  const found: string[][] = [];
  for (const { node, mysql, ports } of await cluster.settled()) {
    const port = mysql.role === 'primary' ? ports.readWrite : ports.readOnly;
    await using app = await connectApp(cluster, port);
    found.push(await figuresOf(app));
    if (node === 'n1') await mustSucceed(['check', '--admin', String(ports.admin)]);
  }
  return found;
}

async function restoreAll(directory: string): Promise<string[][]> {
  const found: string[][] = [];
  for (const name of ['plain', 'encrypted']) {
    const key = name === 'plain' ? [] : ['--key-file', join(directory, 'backup.key')];
    const target = [join(directory, name), ...key];
    const into = join(directory, `restored-${name}`);
    await mustSucceed(['backup', 'verify', ...target]);
    await whileRunning(['restore', ...target, '--into', into], /Ctrl-C/, async () => {
      const client = readFileSync(join(into, 'client.cnf'), 'utf8');
      const [, password = '', socketPath = ''] =
        /password="(.*)"\nsocket="(.*)"/.exec(client) ?? [];
      await using root = await createConnection({ user: 'root', password, socketPath });
      found.push(await figuresOf(root));
    });
  }
  return found;
}

async function upgradeFrom(release: string): Promise<void> {
  using released = new ReleasedProgram(release);
  await using nodes = new LoneNodes(basePort);
  unpack(release, 'stopped', nodes.directory, ['--strip-components=1']);
  for (const id of ids) nodes.start(id, released.main);
  const settled = () =>
    eventually(async () => {
      const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
      return isSettled(statuses) ? statuses : null;
    }, 'all nodes have applied the log');
  const run = async (sql: string): Promise<unknown> => {
    await using app = await nodes.connect('n2');
    return (await app.query({ sql, rowsAsArray: true }))[0];
  };
  await run(`CREATE TABLE ${writes} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);

  const admin = ['--admin', nodes.adminAddress('n1')];
  for (const direction of ['up', 'back', 'again']) {
    const program = direction === 'back' ? released.main : undefined;
    const ports = ids.map((id) => nodes.ports(id).readWrite);
    const login = { user: 'app', password: 'secret' };
    await using load = new Workload({
      ...login,
      ports,
      writers: 4,
      table: writes,
      idPrefix: direction,
    });
    for (const id of ids) {
      await load.progress(50);
      await nodes.stop(id);
      nodes.start(id, program);
      await eventually(async () => {
        const { mysql } = await nodes.status(id);
        return mysql.health === 'ok' ? true : null;
      }, `${id} is back`);
      const table = `shop.${direction}_${id}`;
      await run(`CREATE TABLE ${table} (v INT)`);
      await run(`INSERT INTO ${table} VALUES (2), (1)`);
      await run(`ALTER TABLE ${table} ADD PRIMARY KEY (v)`);
    }
    if (direction === 'up') match(await mustSucceed(['status', ...admin]), /not\s+finished/);
    if (direction === 'again')
      print((await mustSucceed(['upgrade', '--finish', ...admin])).trimEnd());
    await load.progress(50);
    const history = await load.stop();
    const verdict = await verify({ appPassword: 'secret', settled }, writes, [history]);
    deepStrictEqual(verdict.violations, []);
    await run(`DELETE FROM ${writes}`);
    const versions = (await settled()).map(({ version }) => version);
    print(`${direction} to ${versions}: all ${verdict.acked} acknowledged writes on every node`);
    if (direction !== 'up') continue;
    await run('ALTER TABLE shop.visits ADD id INT AUTO_INCREMENT PRIMARY KEY');
    print((await mustSucceed(['check', ...admin])).trimEnd());
  }

  for (const id of ids) {
    await nodes.stop(id);
    nodes.start(id, released.main);
    match((await nodes.ended(id)).output, /DATA_FOREIGN/);
    print(`${release} refuses the data directory of ${id}`);
  }
}

function unpack(release: string, name: string, into: string, options: string[] = []): string {
  execFileSync('tar', ['-xf', join(releases, release, `${name}.tar.xz`), '-C', into, ...options]);
  return join(into, name);
}

async function figuresOf(connection: Connection): Promise<string[]> {
  const rows = async (sql: string) =>
    (await connection.query({ sql, rowsAsArray: true }))[0] as unknown[][];
  const [totals = []] = await rows('SELECT COUNT(*), SUM(total) FROM shop.orders');
  const checksums = await rows('CHECKSUM TABLE shop.customers, shop.orders');
  return [...totals, ...checksums.map(([, checksum]) => checksum)].map(String);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
