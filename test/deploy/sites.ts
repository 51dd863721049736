import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import ZongJi from '@vlasky/zongji';
import type { RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { fileAt } from '../../mysql-bridge/replication/source/log-file-position.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { eventually } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { type PrintedStatus, step } from './checks.ts';
import { SiteHosts } from './site-hosts.ts';

// Follows docs/operating/sites.md on six hosts in two sites that are 30 ms apart: the set-up, the
// planned move, the loss of the main site, and its return. It prints what the operator sees. It
// needs root, ip, nft, perl, curl and mysqlbinlog.

const page = readFileSync(new URL('../../docs/operating/sites.md', import.meta.url), 'utf8');
const east = ['east1', 'east2', 'east3'];
const west = ['west1', 'west2', 'west3'];
/** Six nodes share this machine. */
const small = '--memory 2048';
const { mysqlbinlogCommand } = await testInstallation();
const mysqlbinlog = (mysqlbinlogCommand ?? ['mysqlbinlog']).map(quoteForShell).join(' ');
const acknowledged: number[] = [];
const onlyInEast = [1_000_001, 1_000_002, 1_000_003];
/** Where consumers of the old cluster may have stopped. */
const old = { binlogFile: '', gtidsOfWest: '', gtidsOfEast: '' };

await using hosts = await SiteHosts.create([...east, ...west]);
await hosts.separate([east, west], 30);

await step('set up two sites', async () => {
  const init = `${fromPage('binraft init 10.0.0.1 10.0.0.2 10.0.0.3')} ${small}`;
  await (await hosts.invite('east1', init, east.slice(1))).ended;
  for (const host of east) hosts.startNode(host, 'east');
  await untilVoters('east1', 'n1,n2,n3');
  await query('east1', 'CREATE DATABASE shop');
  await query('east1', 'CREATE TABLE shop.orders (id INT PRIMARY KEY)');
  await addReplicas('east1', 'west', '10.1.0');
  await hosts.untilStatus('west1', 'the west lacks nothing', (status) => lagOfWest(status) === 0);
  assert.match(await type('west1', 'binraft status'), /^west +n4, n5, n6 +0 +0 s$/m);
});

await step('move to the west under load, with an interruption', () =>
  underLoad(async () => {
    const before = serverIds();
    await type('west1', 'binraft transfer --zone west --dry-run');
    const interrupted = hosts.start('west1', 'binraft transfer --zone west');
    await interrupted.shows(/becomes a voter/);
    interrupted.kill('SIGKILL');
    await interrupted.ended;
    assert.match(await type('west1', 'binraft transfer --zone west'), /in zone west/);
    await untilVoters('west1', 'n4,n5,n6');
    assert.deepEqual(serverIds(), before, 'no node has copied the data again');
  }),
);

await step('the votes stay in the west after a crash of all nodes', async () => {
  await Promise.all([...east, ...west].map((host) => hosts.killNode(host)));
  for (const host of [...east, ...west]) hosts.startNode(host);
  await untilVoters('east1', 'n4,n5,n6');
});

await step('move back under load', () =>
  underLoad(async () => {
    await type('east1', 'binraft transfer --zone east');
    await untilVoters('east1', 'n1,n2,n3');
  }),
);

await hosts.untilStatus('east1', 'the west has all commits', (status) => {
  const indexes = reachedOf(status).map(({ raft }) => raft.commitIndex);
  return new Set(indexes).size === 1 && lagOfWest(status) === 0;
});
const reconnect = await hosts.cut(east, west);

await step('the west is cut off, and lacks what the east commits', async () => {
  const idle = await hosts.untilStatus(
    'east1',
    'the west is silent',
    (status) => reachedOf(status).length === 3,
  );
  assert.equal(lagOfWest(idle), 0);
  old.gtidsOfWest = await executedOn('east1');
  for (const id of onlyInEast) await query('east1', `INSERT INTO shop.orders VALUES (${id})`);
  old.gtidsOfEast = await executedOn('east1');
  old.binlogFile = fileAt(reachedOf(idle)[0]?.raft.commitIndex ?? 0);
  await hosts.run('east1', 'binraft backup ../backup');
  await hosts.run('east1', 'binraft transfer');
  await hosts.untilStatus(
    'east1',
    'the new leader reports the lag',
    (status) => (lagOfWest(status) ?? 0) > 5,
  );
  const metric = /^binraft_cluster_zone_lag_seconds\{.*zone="west".*\} [1-9]/m;
  await eventually(
    async () => metric.exec(await hosts.get('east2', '/metrics')),
    'the metric has the lag',
  );
  await type('east1', 'binraft status');
});

await step('the east is lost, and the west recovers', async () => {
  await Promise.all(east.map((host) => hosts.killNode(host)));
  await type('west1', 'binraft status', 3);
  await Promise.all(west.map((host) => hosts.stopNode(host)));
  for (const host of west) await moveAside(host);
  const [, plan = ''] =
    /--apply (\w+)/.exec(await type('west1', 'binraft recover old/data --plan')) ?? [];
  const init = `${fromPage('binraft init 10.1.0.1 10.1.0.2 10.1.0.3')} ${small}`;
  await (await hosts.invite('west1', init, west.slice(1))).ended;
  for (const host of west) await type(host, 'cp old/*.password .');
  await type('west1', 'binraft recover old/data --apply PLAN --into . --retire-serving', 0, {
    PLAN: plan,
  });
  for (const host of west) hosts.startNode(host, 'west');
  await untilVoters('west1', 'n1,n2,n3');
  await underLoad(() => type('west1', 'binraft status'));
});

await step('a backup and consumers that are ahead of the west are refused', async () => {
  assert.match(await hosts.run('west1', 'binraft backup ../backup', 1), /BACKUP_FOREIGN/);
  const source = `--host=${hosts.address('west1')} --port=7103 --user=binlog --password="$(cat binlog.password)"`;
  const readAfter = (gtids: string): string =>
    `${mysqlbinlog} --read-from-remote-source=BINLOG-DUMP-GTIDS ${source} --exclude-gtids='${gtids}' binlog > /dev/null`;
  await hosts.run('west1', readAfter(old.gtidsOfWest));
  assert.match(await hosts.run('west1', readAfter(old.gtidsOfEast), 1), /Got error reading packet/);
  assert.match(await refusalOfPosition('west1', old.binlogFile), /has purged transactions/);
});

await step('the east returns, is shut down, and its last transactions are saved', async () => {
  await reconnect();
  for (const node of east.map((host) => hosts.startNode(host))) {
    await node.shows(/was recovered into a new cluster/);
    await node.ended;
  }
  for (const host of east) await moveAside(host);
  await type('east1', "binraft salvage old/data --except 'GTIDS' --into lost.binlog", 0, {
    GTIDS: await executedOn('west1'),
  });
  const read = fromPage('mysqlbinlog --verbose --base64-output=decode-rows ./lost.binlog');
  const rows = await hosts.run('east1', read.replace('mysqlbinlog', mysqlbinlog));
  assert.deepEqual(
    [...rows.matchAll(/@1=(\d+)/g)].map(([, id]) => Number(id)),
    onlyInEast,
  );
});

await step('the east joins the new cluster, and takes the votes back', async () => {
  await addReplicas('west1', 'east', '10.0.0');
  await underLoad(() => type('west1', 'binraft transfer --zone east'));
  await untilVoters('east1', 'n4,n5,n6');
  process.stdout.write(await hosts.run('east1', 'binraft check'));
});

/** A command that the page must contain, with the addresses of these hosts in place of its own. */
function fromPage(command: string): string {
  assert.ok(page.includes(command), `the page has the command: ${command}`);
  return command.replaceAll(/10\.([01])\.0\.(\d)/g, (_, site, host) =>
    hosts.address(`${site === '0' ? 'east' : 'west'}${host}`),
  );
}

/** Runs a command of the page, with `values` for its placeholders, and prints its output. */
async function type(
  host: string,
  command: string,
  status = 0,
  values: Readonly<Record<string, string>> = {},
): Promise<string> {
  const filled = fromPage(command).replaceAll(/[A-Z]+/g, (name) => values[name] ?? name);
  const output = await hosts.run(host, filled, status);
  process.stdout.write(`${host}$ ${filled}\n${output}`);
  return output;
}

function moveAside(host: string): Promise<string> {
  return type(host, 'mkdir old && mv node.yaml cluster.secret *.password data old/');
}

async function addReplicas(from: string, zone: string, network: string): Promise<void> {
  for (const number of [1, 2, 3]) {
    const command = fromPage(`binraft invite n${number + 3} --host ${network}.${number} --replica`);
    const inviting = await hosts.invite(from, command, [`${zone}${number}`]);
    hosts.startNode(`${zone}${number}`, zone);
    assert.equal(await inviting.ended, 0, inviting.output());
  }
}

function untilVoters(host: string, voters: string): Promise<unknown> {
  return hosts.untilStatus(host, `all nodes are healthy, and ${voters} vote`, (status) => {
    const healthy = reachedOf(status).filter(({ mysql }) => mysql.health === 'ok');
    const voting = healthy
      .filter(({ raft }) => raft.memberKind === 'voter')
      .map(({ node }) => node);
    const isWhole = healthy.length === status.nodes.length && status.summary.failuresSurvived === 1;
    return isWhole && voting.sort().join() === voters;
  });
}

function lagOfWest({ summary }: PrintedStatus): number | null {
  return summary.zones?.find(({ zone }) => zone === 'west')?.lagSeconds ?? null;
}

/** A rebuild or a clone would give a server another UUID. */
function serverIds(): readonly string[] {
  return [...east, ...west].map((host) =>
    readFileSync(hosts.path(host, 'data/mysql/data/auto.cnf'), 'utf8'),
  );
}

async function query(host: string, sql: string): Promise<readonly RowDataPacket[]> {
  const connection = await hosts.connect(host);
  const [rows] = await connection.query<RowDataPacket[]>(sql).finally(() => connection.destroy());
  return rows;
}

async function executedOn(host: string): Promise<string> {
  const [row] = await query(host, 'SELECT @@gtid_executed AS executed');
  return String(row?.['executed']);
}

/** Asks the binlog port for a file, as a consumer without GTIDs does, and returns the error. */
async function refusalOfPosition(host: string, filename: string): Promise<string> {
  const password = readFileSync(hosts.path(host, 'binlog.password'), 'utf8').trim();
  const client = new ZongJi({ host: hosts.address(host), port: 7103, user: 'binlog', password });
  client.on('error', () => undefined);
  client.start({ filename, position: 4, serverId: 77 });
  return await once(client, 'binlog')
    .then(() => 'it was served', messageOf)
    .finally(() => client.stop());
}

/** One session inserts during `work`. No insert may fail, and the table must have exactly them. */
async function underLoad(work: () => Promise<unknown>): Promise<void> {
  const connection = await hosts.connect('west2');
  const stop = new AbortController();
  let longestMs = 0;
  const insert = async (): Promise<void> => {
    for (; !stop.signal.aborted; await delay(50)) {
      const [id, begunMs] = [acknowledged.length + 1, performance.now()];
      await connection.query(`INSERT INTO shop.orders VALUES (${id})`);
      longestMs = Math.max(longestMs, performance.now() - begunMs);
      acknowledged.push(id);
    }
  };
  await Promise.all([insert(), work().finally(() => stop.abort())]).finally(() =>
    connection.destroy(),
  );
  const rows = await query('west2', 'SELECT id FROM shop.orders ORDER BY id');
  assert.deepEqual(
    rows.map((row) => row['id']),
    acknowledged,
  );
  process.stdout.write(
    `All ${rows.length} acknowledged rows are there. The slowest insert took ${Math.round(longestMs)} ms.\n`,
  );
}
