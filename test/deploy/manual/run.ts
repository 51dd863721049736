import assert from 'node:assert/strict';
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../../base/errors.ts';
import { lastRelease } from '../../../bench/core/last-release.ts';
import { reachedOf } from '../../../node/cluster/status/node-status.ts';
import { hasSnapshotSpace } from '../../../node/cluster/status/snapshot-space.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { codeBlock } from '../../support/code-block.ts';
import { eventually } from '../../support/eventually.ts';
import { boxPaths, enterBox, run } from '../box.ts';
import { nodeIds, type PrintedStatus, step, untilHealthy } from '../checks.ts';
import { SystemdHost } from '../systemd-host.ts';
import { exportToPlainMySql } from './export.ts';
import { createShop, sql, untilEventsRun, useServer } from './shop.ts';

// Follows the manual's pages on upgrades, staging space, replacing a node and export, with the code
// blocks of those pages. The hosts run the shipped systemd unit, and the cluster has a compacted
// log and scheduled events. `node test/deploy/manual/run.ts`, as root.

enterBox('manual', { formats: ['deb'], hasLastRelease: true });
const files = '/var/lib/files';
const n1 = new SystemdHost('n1', '10.244.0.11');
const n2 = new SystemdHost('n2', '10.244.0.12');
const n3 = new SystemdHost('n3', '10.244.0.13');
const n4 = new SystemdHost('n4', '10.244.0.14');
const hosts = [n1, n2, n3, n4];
const firstHosts = [n1, n2, n3];
for (const { address, name } of hosts) appendFileSync('/etc/hosts', `${address} ${name}\n`);

try {
  await step(`three hosts run version ${lastRelease.version}`, setUp);
  await step('they get events and accounts, and compact their logs', fill);
  await step('a node is upgraded, and goes back', goBack);
  await step('all nodes are upgraded', upgradeAll);
  await step('a backup takes its snapshot in the staging directory', stage);
  await step('a dead primary is replaced by a host with another address', replace);
  await step('a node is rebuilt', rebuild);
  await step('the data moves to a plain MySQL', () => exportToPlainMySql(n2));
} finally {
  for (const host of hosts)
    writeFileSync(`/var/log/${host.name}-journal.log`, await host.journal().catch(messageOf));
}

async function status(): Promise<PrintedStatus> {
  return JSON.parse(await n2.asNodeUser('binraft status --json'));
}

async function mustBeWell(): Promise<void> {
  await untilHealthy(status);
  await untilEventsRun('cluster');
  assert.match(await n2.asNodeUser('binraft check'), /EQUAL/);
}

async function setUp(): Promise<void> {
  const main = `${boxPaths.lastRelease}/cli/main.ts`;
  await run(['node', main, 'init', '--into', files, ...nodeIds]);
  const packed = `binraft-${lastRelease.version}.tgz`;
  cpSync(`${boxPaths.lastRelease}/${packed}`, `${files}/${packed}`);
  cpSync(boxPaths.release, files, { recursive: true });
  const start = async (host: SystemdHost): Promise<void> => {
    appendFileSync(`${files}/${host.name}/node.yaml`, 'snapshots:\n  everyLogMiB: 2\n');
    await host.boot(files);
    await host.installWithNpm(lastRelease.version);
    await host.shell(`install --owner binraft --mode 600 /srv/${host.name}/* /var/lib/binraft`);
    await host.enableUnit();
  };
  await Promise.all(firstHosts.map(start));
  await untilHealthy(status);
}

async function fill(): Promise<void> {
  const password = readFileSync(`${files}/n2/administrator.password`, 'utf8').trim();
  useServer('cluster', { host: n2.address, port: '7101', user: 'administrator', password });
  await createShop();
  await eventually(async () => {
    await sql('cluster', 'REPLACE shop.filler VALUES (1, REPEAT(RANDOM_BYTES(1024), 1024))');
    const firstIndexes = reachedOf(await status()).map(({ raft }) => raft.firstIndex);
    return firstIndexes.filter((index) => index > 1).length === nodeIds.length || null;
  }, 'all logs are compacted');
  await mustBeWell();
}

async function changeVersion(host: SystemdHost, version: string): Promise<void> {
  if ((await untilHealthy(status)) === host.name) await host.asNodeUser('binraft transfer');
  await host.shell(codeBlock('operating/upgrade.md', 'systemctl stop'));
  const install = codeBlock('operating/upgrade.md', `binraft-${manifest.version}.tgz`);
  await host.shell(`cd /srv\n${install.replace(manifest.version, version)}`);
  await untilHealthy(status);
  assert.equal(reachedOf(await status()).find(({ node }) => node === host.name)?.version, version);
}

async function goBack(): Promise<void> {
  await changeVersion(n3, manifest.version);
  await makePrimary(n3);
  await mustBeWell();
  await changeVersion(n3, lastRelease.version);
  await makePrimary(n3);
  await mustBeWell();
}

async function upgradeAll(): Promise<void> {
  for (const host of firstHosts) await changeVersion(host, manifest.version);
  const [, printed] = codeBlock('operating/upgrade.md', 'upgrade --finish').split('\n');
  assert.equal(await n1.asNodeUser('binraft upgrade --finish'), printed);
  await mustBeWell();
}

async function makePrimary({ name }: SystemdHost): Promise<void> {
  if ((await untilHealthy(status)) !== name) await n2.asNodeUser(`binraft transfer ${name}`);
}

async function stage(): Promise<void> {
  await n2.shell(codeBlock('operating/snapshots.md', 'ReadWritePaths'));
  await n2.asNodeUser("echo '  directory: /mnt/staging' >> node.yaml");
  await n2.shell('systemctl restart binraft');
  await makePrimary(n1);
  await untilHealthy(status);
  // Until then the other replica would take the snapshot.
  await eventually(async () => {
    const own = reachedOf(await status()).find(({ node }) => node === n2.name);
    return (own !== undefined && hasSnapshotSpace(own)) || null;
  }, 'n2 has measured its free space');
  const isStaged = async (): Promise<true | null> =>
    (await n2.shell('find /mnt/staging -name mysql.ibd')) !== '' || null;
  await Promise.all([
    n2.asNodeUser('binraft backup backup'),
    eventually(isStaged, 'the snapshot is in the staging directory'),
  ]);
  assert.match(await n2.asNodeUser('binraft restore backup --into restored --exit'), /is restored/);
}

async function replace(): Promise<void> {
  await n1.crash();
  await n4.boot(files);
  await n4.follow('install.md', 'apt-get install');
  await untilEventsRun('cluster');
  const join = async (): Promise<void> => {
    const read = (): Promise<string> => n2.asNodeUser('grep "^ *binraft join" invitation');
    await n4.asNodeUser(await eventually(read, 'the join command is printed'));
    await n4.enableUnit();
  };
  await Promise.all([n2.asNodeUser(`binraft invite n4 --host ${n4.address} > invitation`), join()]);
  const [, printed] = codeBlock('operating/replace-node.md', 'remove n1').split('\n');
  assert.equal(await n2.asNodeUser('binraft remove n1'), printed);
  // Unlike the inviting host, this one has no staging directory.
  assert.match(await n4.asNodeUser('binraft snapshot n4'), /n4 has a snapshot/);
  await makePrimary(n4);
  await mustBeWell();
}

async function rebuild(): Promise<void> {
  await n3.shell('systemctl stop binraft');
  await n3.asNodeUser(codeBlock('operating/replace-node.md', 'data.old'));
  await n3.shell('systemctl start binraft');
  await makePrimary(n3);
  await mustBeWell();
}
