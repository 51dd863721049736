import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { boxPaths, checkout, enterBox, run } from './box.ts';
import {
  nodeIds,
  type PrintedStatus,
  step,
  underLoad,
  untilHealthy,
  untilServed,
} from './checks.ts';
import { buildStandIn, docker, pauseImage, startDocker } from './docker.ts';

// Runs deploy/compose.yaml, unchanged, on a real dockerd. An application that knows only the
// published ports must survive the loss of each node. `node test/deploy/compose.ts`, as root.

enterBox('compose');
const host = '127.0.0.1';
await startDocker();
await buildStandIn({
  tag: 'haproxy:lts',
  from: pauseImage,
  inputs: {},
  script: 'mkdir -p /usr/local/etc/haproxy',
  instruction: 'CMD ["haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]',
});

try {
  await step('up starts a cluster', () => up());
  await step('doctor finds no failure in a container', async () => {
    const findings = await compose('exec', 'n2', 'binraft', 'doctor');
    writeFileSync('/var/log/doctor.log', findings);
    assert.match(findings, /from n3 +ok/);
    const withoutFile = ['env', '--unset=BINRAFT_CONFIG', 'binraft', 'doctor'];
    assert.match(await compose('exec', 'n2', ...withoutFile), /n2 is running here/);
  });
  await step('another container verifies the name db', () =>
    queryAtDb('SELECT 1', 'VERIFY_IDENTITY'),
  );
  await underLoad([host], { password: await password() }, async () => {
    for (const id of nodeIds) await step(`${id} is killed`, () => lose(id, 'kill'));
    await step('the primary is stopped', async () => lose(await untilHealthy(status), 'stop'));
  });
  await step('the volume of the file of version 0.2.0 keeps working', upgrade);
} finally {
  writeFileSync('/var/log/compose.log', await compose('logs'));
  await removeAll();
}

function compose(...args: readonly string[]): Promise<string> {
  return run(['docker-compose', `--project-directory=${boxPaths.deploy}`, ...args]);
}

async function status(): Promise<PrintedStatus> {
  return JSON.parse(await compose('exec', 'n1', 'binraft', 'status', '--json'));
}

function password(): Promise<string> {
  return compose('exec', 'n1', 'cat', 'n1/app.password');
}

async function up(...options: readonly string[]): Promise<void> {
  await compose(...options, 'up', '--detach');
  await untilServed(host, await password());
  await untilHealthy(status);
}

async function removeAll(): Promise<void> {
  await compose('down', '--volumes', '--timeout=0');
}

async function queryAtDb(sql: string, tlsMode: string): Promise<string> {
  const login = ['--host=db', '--port=7101', '--user=app', `--password=${await password()}`];
  const tls = [`--ssl-mode=${tlsMode}`, '--ssl-ca=n1/data/ca.pem'];
  return await compose('exec', 'n1', 'mysql', ...login, ...tls, `--execute=${sql}`);
}

async function lose(id: string, how: 'kill' | 'stop'): Promise<void> {
  const appPassword = await password();
  await compose(how, id);
  await docker('wait', `binraft-${id}-1`);
  await untilServed(host, appPassword);
  await compose('start', id);
  await untilHealthy(status);
}

async function upgrade(): Promise<void> {
  writeFileSync('/var/log/compose-first-cluster.log', await compose('logs'));
  await removeAll();
  const released = '/run/released.yaml';
  writeFileSync(
    released,
    await run(['git', '-C', checkout, 'show', '992b4ec:deploy/compose.yaml']),
  );
  await up(`--file=${released}`);
  await up();
  // Each `up` has created one.
  assert.equal((await queryAtDb('SHOW DATABASES', 'VERIFY_CA')).match(/served_/g)?.length, 2);
}
