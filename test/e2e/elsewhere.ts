import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse, stringify } from 'yaml';
import { assert } from '../../base/assert.ts';
import {
  defaultBasePort,
  type LocalClusterOptions,
  planLocalCluster,
  writeLocalCluster,
} from '../../cli/setup/local-cluster.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../support/eventually.ts';
import { chosenMysqld } from '../support/mysql-server.ts';
import { makeOtherHost } from '../support/other-host.ts';
import { prepareServers } from '../support/prepare-servers.ts';

// Runs in an isolated network, where a node listens at 10.77.0.1 and the host 10.77.0.2 connects to
// it. Prints each port's response, and then the output of a command on that host.

const host = '10.77.0.1';
const programs = {
  main: fileURLToPath(new URL('../../cli/main.ts', import.meta.url)),
  knock: fileURLToPath(new URL('knock.ts', import.meta.url)),
};
const directory = mkdtempSync(join(tmpdir(), 'binraft-elsewhere-'));
using other = await makeOtherHost(`${host}/24`, '10.77.0.2/24');

const options: LocalClusterOptions = {
  directory,
  basePort: defaultBasePort,
  nodeCount: 1,
  appPassword: 'secret',
  mysqld: chosenMysqld,
  reads: 'read-index',
  tickMs: null,
};
const cluster = planLocalCluster(options);
const [node] = cluster.nodes;
assert(node !== undefined, 'a cluster has a node');
writeLocalCluster(cluster, options);
await prepareServers(directory, [node.id]);
const config = parse(readFileSync(node.configPath, 'utf8'));
config.listen.host = host;
config.members[0].host = host;
// A single node has no replica for its read-only port. A short wait makes it report that soon.
config.proxy = { failoverWaitMs: 500 };
writeFileSync(node.configPath, stringify(config));

const command = [programs.main, 'node', '--config', node.configPath];
const running = spawn(process.execPath, command, { stdio: ['ignore', 'ignore', 'inherit'] });
try {
  await eventually(async () => {
    const { ok } = await fetch(`http://${host}:${node.ports.admin}/ready`);
    return ok || null;
  }, 'the node serves');

  const { ports } = node;
  const [nsenter = '', ...there] = other.launcher;
  const knocked = execFileSync(
    nsenter,
    [...there, process.execPath, programs.knock, host, ...Object.values(ports).map(String)],
    { encoding: 'utf8' },
  ).split('\n');
  for (const [index, name] of Object.keys(ports).entries())
    process.stdout.write(`${name}: ${knocked[index]}\n`);

  const files = [
    ...['--password-file', join(directory, 'administrator.password')],
    ...['--ca-file', join(directory, node.id, 'ca.pem')],
  ];
  const app = { host, port: ports.readWrite, user: 'app', password: 'secret' };
  const connection = await createConnection(app);
  const asked = ['sessions', '--admin', `${host}:${ports.admin}`, ...files];
  const answer = execFileSync(nsenter, [...there, process.execPath, programs.main, ...asked]);
  process.stdout.write(answer);
  connection.destroy();
} finally {
  running.kill('SIGTERM');
  if (running.exitCode === null && running.signalCode === null) await once(running, 'exit');
  rmSync(directory, { recursive: true, force: true });
}
