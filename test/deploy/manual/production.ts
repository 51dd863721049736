import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { messageOf } from '../../../base/errors.ts';
import { codeBlocks } from '../../support/code-block.ts';
import { eventually, until } from '../../support/eventually.ts';
import { boxPaths, enterBox, run } from '../box.ts';
import { step, untilHealthy } from '../checks.ts';
import { startMinio } from '../minio.ts';
import { SystemdHost } from '../systemd-host.ts';
import { upgradeUnderLoad } from './package-upgrade.ts';

// Runs every code block of docs/operating/production.md in order, and fills in only its
// placeholders. A box has no network, so Debian's packages are on the hosts already. Its hosts
// have no disks, so `encrypted-volume.ts` runs that step. The cluster is then upgraded under load.
// `node test/deploy/manual/production.ts`, as root.

enterBox('manual', { results: 'production-page', formats: ['deb'] });
const files = '/var/lib/files';
const otherSite = '10.0.0.100';
const n1 = new SystemdHost('n1', '10.0.0.1');
const joiners = [new SystemdHost('n2', '10.0.0.2'), new SystemdHost('n3', '10.0.0.3')];
const nodes = [n1, ...joiners];
const application = new SystemdHost('application', '10.0.0.9');
const blocks = codeBlocks('operating/production.md');

await run(['ip', 'address', 'add', `${otherSite}/24`, 'dev', 'pods']);
const placeholders = new Map([
  ['https://s3.example.com', `http://${otherSite}:9000`],
  ['S3_KEY_ID', 'binraft'],
  ['S3_SECRET', startMinio(`${otherSite}:9000`)],
  ['https://pager.example.com', `http://${otherSite}:8000`],
]);
let alerts = '';
const pager = createServer((request, response) => {
  void text(request).then((body) => {
    alerts += body;
    response.setHeader('connection', 'close').end();
  });
});
pager.listen(8000, otherSite).unref();
let applicationQuery = '';

try {
  await step('the hosts boot', boot);
  await step('1. Install', () => onEachNode(nextBlock('.deb')));
  nextBlock('luksFormat');
  await step('3. Create the cluster', createCluster);
  await step('4. Configure TLS and the backup', configure);
  await step('5. Start the nodes', start);
  await step('6. Restore the backup', restore);
  await step('7. Connect the applications', connect);
  await step('8. Set up alerts', setUpAlerts);
  await step('9. Rehearse a failure', rehearse);
  assert.deepEqual(blocks, []);
  await upgradeUnderLoad(nodes, files);
} finally {
  for (const host of [...nodes, application])
    writeFileSync(
      `/var/log/${host.name}-journal.log`,
      await host.shell('journalctl').catch(messageOf),
    );
}

function nextBlock(expected: string): string {
  let block = blocks.shift() ?? '';
  assert.ok(block.includes(expected), `the next block has ${expected}: ${block}`);
  for (const [name, value] of placeholders) block = block.replaceAll(name, value);
  return block;
}

function runOn(host: SystemdHost, block: string): Promise<string> {
  const isOwnAccount = host === application || block.startsWith('sudo');
  return isOwnAccount ? host.shell(`cd /srv\n${block}`) : host.asNodeUser(block);
}

function onEachNode(block: string): Promise<unknown> {
  return Promise.all(nodes.map((host) => runOn(host, block)));
}

function primary(): Promise<string> {
  return untilHealthy(async () => JSON.parse(await runOn(n1, 'binraft status --json')));
}

/** Runs a block on n1 that waits for the reader, and calls `act` with the line that it prints. */
async function whileWaiting(
  block: string,
  line: RegExp,
  act: (line: string) => Promise<unknown>,
): Promise<void> {
  const printed = async () => line.exec(await runOn(n1, 'cat /tmp/printed'))?.[0] ?? null;
  await Promise.all([
    runOn(n1, `exec > /tmp/printed\n${block}`),
    eventually(printed, `${line} is printed`).then(act),
  ]);
}

async function boot(): Promise<void> {
  cpSync(boxPaths.release, files, { recursive: true });
  await run(['tar', '-cf', `${files}/mysql-9.7.0.tar`, '-C', boxPaths.mysql9, '.']);
  for (const host of [...nodes, application]) await host.boot(files, { isBare: true });
  await application.shell('systemctl unmask haproxy prometheus prometheus-alertmanager');
}

function createCluster(): Promise<void> {
  return whileWaiting(nextBlock('binraft init'), /^ +binraft join \S+/m, async (join) => {
    for (const host of joiners) await runOn(host, join);
  });
}

async function configure(): Promise<void> {
  placeholders.set('BACKUP_KEY', await runOn(n1, nextBlock('openssl')));
  await onEachNode(nextBlock('node.yaml'));
}

async function start(): Promise<void> {
  await onEachNode(nextBlock('systemctl enable'));
  await primary();
  await runOn(n1, nextBlock('CREATE DATABASE'));
}

async function restore(): Promise<void> {
  await whileWaiting(nextBlock('binraft restore'), /Ctrl-C stops it/, async () => {
    assert.equal(await runOn(n1, nextBlock('client.cnf')), 'id\n42');
    await runOn(n1, "pkill -INT -f 'main[.]js restore'");
  });
  const isProven = async () => /last\s+proven/.exec(await runOn(n1, 'binraft status'));
  await eventually(isProven, 'the daily test restore has passed');
}

async function connect(): Promise<void> {
  writeFileSync(`${files}/haproxy.cfg`, `${nextBlock('backend ready')}\n`);
  await runOn(application, nextBlock('restart haproxy'));
  writeFileSync(`${files}/ca.pem`, await n1.shell('cat /var/lib/binraft/data/ca.pem'));
  await runOn(application, nextBlock('/usr/local/mysql'));
  applicationQuery = nextBlock('VERIFY_IDENTITY');
  assert.equal(await runOn(application, applicationQuery), 'id\n42');
  assert.equal(await runOn(application, `${applicationQuery} -P 3307`), 'id\n42');
  const withoutTls = `${applicationQuery} --ssl-mode=DISABLED --get-server-public-key`;
  await assert.rejects(runOn(application, withoutTls), /ERROR 3159/);
}

async function setUpAlerts(): Promise<void> {
  const rules = await n1.shell('cat /usr/lib/binraft/program/deploy/prometheus-alerts.yaml');
  writeFileSync(`${files}/prometheus-alerts.yaml`, rules);
  await runOn(application, nextBlock('restart prometheus'));
  const query = nextBlock('promtool');
  const areListed = async () => (await runOn(application, query)).split('\n').length === 3 || null;
  await eventually(areListed, 'Prometheus has scraped all nodes');
}

async function rehearse(): Promise<void> {
  const before = await primary();
  await runOn(nodes.find(({ name }) => name === before) ?? assert.fail(), nextBlock('pkill'));
  const answer = await eventually(() => runOn(application, applicationQuery), 'the query works');
  assert.equal(answer, 'id\n42');
  await until(() => alerts.includes('BinraftMySQLCrashed'), 'the alert arrives');
  assert.notEqual(await primary(), before);
}
