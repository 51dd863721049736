import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { joined } from '../../cli/setup/kept-settings.ts';
import { standardOutput as terminal } from '../../cli/shell/standard-streams.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { makeOtherHost } from '../support/other-host.ts';
import { mustSucceed } from '../support/run-command.ts';
import { sourcePassword, startSource } from '../support/source-server.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import { mysql } from './application.ts';
import { isInNamespace } from './namespace.ts';
import { User } from './user.ts';
import { configurationFile, installWordpress } from './wordpress.ts';

// WordPress moves from a tuned MySQL 8.0 into a cluster and back, by the steps of the manual. Its
// web server is on another host, in a subnet in which no node has an address.

const databaseHost = '10.0.0.1';
const webHost = '10.0.1.7';
const tuning = [
  '--bind-address=0.0.0.0',
  '--skip-name-resolve',
  '--innodb-buffer-pool-size=256M',
  '--innodb-ft-min-token-size=2',
  '--group-concat-max-len=100000',
  '--transaction-isolation=READ-COMMITTED',
  '--character-set-server=utf8mb4',
  '--collation-server=utf8mb4_unicode_ci',
  '--sql-mode=NO_ENGINE_SUBSTITUTION',
  '--wait-timeout=600',
];

assert(
  isInNamespace,
  'this program writes to /etc; start it with npm run test:applications -- --move',
);
const { launcher } = await makeOtherHost(`${databaseHost}/16`, `${webHost}/16`);
execFileSync('env', [...launcher, 'ip', 'link', 'set', 'lo', 'up']);
const source = await startSource({ series: '8.0', zone: 'Europe/Berlin', options: tuning });
const installation = await installWordpress(
  { port: source.port, user: 'mover', password: sourcePassword },
  { databaseHost, accountHost: '10.0.1.%', web: { host: webHost, launcher } },
);
const user = new User('WordPress', installation);
await keepWorking('at the source');

const cluster = await BinraftCluster.start({ basePort: 7100, isFirstStart: true, isPatient: true });
publish(cluster.node('n1').readWritePort);
const admin = ['--admin', String(cluster.node('n1').adminPort)];
const passwordFile = join(cluster.directory, 'source.password');
writeFileSync(passwordFile, sourcePassword);
const logins = [...admin, '--from-password-file', passwordFile];
const importing = ['import', `mover@127.0.0.1:${source.port}`, '--follow', ...logins];
await followAdvice();

const main = join(import.meta.dirname, '../../cli/main.ts');
const follower = spawn(process.execPath, [main, ...importing, '--until-cutover'], {
  stdio: 'inherit',
});
const followed = once(follower, 'exit');
await eventually(
  async () => (await cluster.leader()).move?.phase === 'following' || null,
  'the import follows',
);
assert.deepEqual(user.errors(), []);
await mustSucceed(['cutover', ...logins]);
pointAt(cluster.node('n1').readWritePort);
assert.deepEqual(await followed, [0, null]);
await keepWorking('in the cluster');

await strikeLeader(cluster, 'both');
await user.writes(5);
await allNodesBack(cluster);
await keepWorking('after a leader kill');

terminal.line(await mustSucceed(['cutover', '--back', ...logins]));
pointAt(source.port);
await keepWorking('back at the source');
assert.deepEqual(await user.stop(), []);
terminal.line('no acknowledged write is lost');
// All servers end with the namespace.
process.exit(0);

/** `binraft up` listens only on loopback. This forwards a port, and keeps the client's address. */
function publish(port: number): void {
  writeFileSync('/proc/sys/net/ipv4/conf/here/route_localnet', '1');
  const rule = `type nat hook prerouting priority dstnat; tcp dport ${port} dnat to 127.0.0.1;`;
  execFileSync('nft', [`table ip published { chain ports { ${rule} }; }`]);
}

async function followAdvice(): Promise<void> {
  // A new cluster loads its time zones in the first seconds.
  const { 0: zoneSql, input: output } = await eventually(
    async () => /SET GLOBAL time_zone.*/.exec(await mustSucceed([...importing, '--check'])),
    "the check names the source's time zone",
  );
  terminal.line(output);
  assert.match(output, /wordpress@10\.0\.1\.%: .*mysql\.clientAddresses/);
  const options = parse(/is copied:\n((?: {12}.*\n)+)/.exec(output)?.[1] ?? '');
  const advice = joined(options, { mysql: { clientAddresses: true } });
  for (const { directory } of cluster.nodes) {
    const file = join(directory, 'node.yaml');
    writeFileSync(file, stringify(joined(parse(readFileSync(file, 'utf8')), advice)));
  }
  await mustSucceed(['restart', ...admin]);
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  await mysql({ port: cluster.node('n1').readWritePort, user: 'administrator', password }, [
    '--execute',
    zoneSql,
  ]);
  assert.doesNotMatch(await mustSucceed([...importing, '--check']), /Settings:|nobody can log in/);
}

/** This is the only change to the application. */
function pointAt(port: number): void {
  const text = readFileSync(configurationFile, 'utf8').replace(/:\d+'/, `:${port}'`);
  writeFileSync(`${configurationFile}.new`, text);
  renameSync(`${configurationFile}.new`, configurationFile);
}

/** Once the application has recovered, it must work without an error. */
async function keepWorking(where: string): Promise<void> {
  await user.writes(2);
  const errors = user.errors();
  await user.writes(10);
  assert.deepEqual(user.errors(), errors);
  terminal.line(`${where}: ${user.acknowledged.length} writes and ${errors.length} errors so far`);
}
