import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../base/errors.ts';
import manifest from '../../package.json' with { type: 'json' };
import { packageFormats } from '../../release/host-packages.ts';
import { eventually } from '../support/eventually.ts';
import { boxAddress, boxPaths, enterBox, run } from './box.ts';
import {
  nodeIds,
  type PrintedStatus,
  step,
  underLoad,
  untilHealthy,
  untilServed,
} from './checks.ts';
import {
  changeToArchive,
  changeToDeb,
  changeToRpm,
  purgeDeb,
  removeRpm,
} from './package-changes.ts';
import { SystemdHost } from './systemd-host.ts';

// Runs deploy/binraft.service, unchanged, on three hosts that boot systemd and know each other by
// name. They begin with the npm package, and change over to the others.
// `node test/deploy/systemd.ts`, as root.

enterBox('systemd', { formats: packageFormats });
const files = '/run/files';
const configFile = '/var/lib/binraft/node.yaml';
const hosts = nodeIds.map((id, at) => new SystemdHost(id, `10.244.0.${11 + at}`));
for (const { address, name } of hosts) appendFileSync('/etc/hosts', `${address} ${name}\n`);
await run([`${boxPaths.installed}/bin/binraft`, 'init', '--into', files, ...nodeIds]);
cpSync(boxPaths.release, files, { recursive: true });
const password = readFileSync(`${files}/n1/app.password`, 'utf8').trim();

try {
  for (const host of hosts) await step(`${host.name} is set up and started`, () => install(host));
  await healthy();
  const addresses = hosts.map(({ address }) => address);
  const authority = await hostWhere(() => true).shell('cat /var/lib/binraft/data/ca.pem');
  await underLoad(addresses, { password, authority }, async () => {
    for (const host of hosts)
      await step(`${host.name} is ready when its restart returns`, () => restart(host));
    await step('a primary with a blocking session hands over when it stops', stopBlocked);
    await step('the node outlives its mysqld, and systemd restarts a killed node', killProcesses);
    await step('a wrong node.yaml fails the unit, and a late address does not', misconfigure);
    await step('a switchover works while DNS is silent, and status names DNS', silenceDns);
    for (const host of hosts) await step(`${host.name} crashes and boots`, () => crash(host));
    await step('n1 changes over to the .deb', () => changePackage(changeToDeb, 'n1'));
    await step('n2 changes over to the .rpm', () => changePackage(changeToRpm, 'n2'));
    await step('n3 changes over to the archive', () => changePackage(changeToArchive, 'n3'));
    await step('the .deb is purged, and keeps the data', () => changePackage(purgeDeb, 'n1'));
    await step('the .rpm is removed, and keeps the data', () => changePackage(removeRpm, 'n2'));
  });
} finally {
  for (const host of hosts)
    writeFileSync(`/var/log/${host.name}-journal.log`, await host.journal().catch(messageOf));
}

function hostWhere(isWanted: (name: string) => boolean): SystemdHost {
  return hosts.find(({ name }) => isWanted(name)) ?? assert.fail('there is no such host');
}

async function status(): Promise<PrintedStatus> {
  return JSON.parse(await hostWhere((name) => name === 'n1').shell('binraft status --json'));
}

async function healthy(): Promise<Readonly<Record<'primary' | 'replica', SystemdHost>>> {
  const id = await untilHealthy(status);
  return { primary: hostWhere((name) => name === id), replica: hostWhere((name) => name !== id) };
}

/** The start must return although the later hosts are not running yet. */
async function install(host: SystemdHost): Promise<void> {
  await host.boot(files);
  await host.installWithNpm(manifest.version);
  await host.shell(`
    install --owner binraft --mode 600 /srv/${host.name}/* /var/lib/binraft
    sed -i 's/^mysql:$/&\\n  logToStdout: true/' ${configFile}`);
  await host.enableUnit();
}

/** An election may fail `/ready` at any time, but does not undo that a replica has caught up. */
async function restart(host: SystemdHost): Promise<void> {
  await host.shell('systemctl restart binraft');
  const journal = await host.journal();
  const start = journal.slice(journal.lastIndexOf('node-starting'));
  assert.match(start, /ready for connections.*"mysqld-log"/);
  assert.match(start, /"kind":"(?:replica|primary)"/);
  await healthy();
}

async function stopBlocked(): Promise<void> {
  const { primary } = await healthy();
  const client = [
    `${boxPaths.mysql}/bin/mysql`,
    `--host=${primary.address}`,
    '--port=7101',
    '--user=app',
    `--password=${password}`,
  ];
  await run(client, 'CREATE DATABASE blocked; CREATE TABLE blocked.t (id INT PRIMARY KEY)');
  const sql = 'BEGIN; INSERT INTO blocked.t VALUES (1); SELECT SLEEP(800)';
  const answer = run(client, sql).catch(messageOf);
  await eventually(
    async () => /User sleep/.exec(await run(client, 'SHOW PROCESSLIST')),
    'the statement runs',
  );
  await primary.shell('systemctl stop binraft');
  assert.match(await answer, /PROXY_TRANSACTION_ROLLED_BACK/);
  assert.match(await primary.journal(), /stop-ends-session.*"outcome":"handed-over"/s);
  await primary.shell('systemctl start binraft');
}

/** These hosts have no memory controller, so a plain SIGKILL stands in for that of the kernel. */
async function killProcesses(): Promise<void> {
  const { primary } = await healthy();
  const pid = await primary.show('MainPID');
  assert.equal(await primary.show('OOMPolicy'), 'continue');
  await primary.shell(`kill -KILL $(pgrep --parent ${pid} mysqld)`);
  await untilServed(primary.address, password);
  await healthy();
  assert.equal(await primary.show('MainPID'), pid);
  await primary.shell(`kill -KILL ${pid}`);
  await healthy();
  assert.equal(await primary.show('NRestarts'), '1');
}

async function misconfigure(): Promise<void> {
  const { replica } = await healthy();
  const edit = (command: string): Promise<string> =>
    replica.shell(`sed -i '${command}' ${configFile}`);
  await edit('$a misspelled: true');
  await assert.rejects(replica.shell('systemctl restart binraft'));
  assert.equal(await replica.show('SubState'), 'failed');

  await edit(`$d; s/0\\.0\\.0\\.0/${replica.address}/`);
  await replica.shell('ip -4 address flush dev eth0; systemctl start --no-block binraft');
  await eventually(
    async () => /does not have the address/.exec(await replica.show('StatusText')),
    'the node waits for its address',
  );
  await replica.shell(`ip address add ${replica.address}/24 dev eth0; systemctl start binraft`);
}

async function silenceDns(): Promise<void> {
  const { replica } = await healthy();
  const untilNamed = (count: number): Promise<boolean> =>
    eventually(async () => {
      const problem = (await status()).summary.problems.find(({ code }) => code === 'dns');
      return (problem?.nodes.length ?? 0) === count || null;
    }, `${count} nodes have the problem dns`);
  await using _silentServer = createSocket('udp4').bind(53, boxAddress);
  for (const host of hosts) await host.shell("sed -i 's/^10/#&/' /etc/hosts");
  await untilNamed(hosts.length);
  writeFileSync('/var/log/status-without-dns.log', await replica.shell('binraft status'));
  await eventually(() => replica.shell('binraft transfer'), 'the primary has moved');
  for (const { address } of hosts) await untilServed(address, password);
  for (const host of hosts) await host.shell("sed -i 's/^#//' /etc/hosts");
  await untilNamed(0);
}

async function crash(host: SystemdHost): Promise<void> {
  await host.crash();
  await untilServed(hostWhere((name) => name !== host.name).address, password);
  await host.boot(files);
  await healthy();
}

async function changePackage(
  change: (host: SystemdHost) => Promise<void>,
  id: string,
): Promise<void> {
  await change(hostWhere((name) => name === id));
  await healthy();
}
