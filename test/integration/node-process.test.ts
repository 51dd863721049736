import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  constants,
  copyFileSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { patientDeadlines } from '../support/deadline-scale.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { freeBasePort } from '../support/low-port.ts';
import { prepareServers } from '../support/prepare-servers.ts';
import { runCommand } from '../support/run-command.ts';

// One node in careless surroundings: its output is a full pipe, its umask is 0, and everybody may
// enter its data directory.

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const watcher = new URL('../support/watch-blocking-calls.ts', import.meta.url).href;
const resources = new AsyncDisposableStack();
/** The blocking calls, and `open` where the node's start ended. */
const reports: string[] = [];
let nodes: LoneNodes;
let child: ChildProcess;

beforeAll(async () => {
  nodes = resources.use(new LoneNodes(await freeBasePort()));
  nodes.editMembers('n1', ['n1']);
  nodes.configure('n1', { listen: { grpcPort: nodes.ports('n1').grpc } });
  await prepareServers(nodes.directory, ['n1']);
  chmodSync(nodes.directoryOf('n1'), 0o755);
  const path = join(nodes.directory, 'output.fifo');
  execFileSync('mkfifo', [path]);
  const pipe = resources.use(await open(path, constants.O_RDWR | constants.O_NONBLOCK));
  await pipe.write(Buffer.alloc(4 * 1024 * 1024));
  const config = join(nodes.directoryOf('n1'), 'node.yaml');
  const command = [process.execPath, '--import', watcher, main, 'node', '--config', config];
  child = spawn('sh', ['-c', 'umask 0; exec "$@"', 'sh', ...command], {
    stdio: ['ignore', pipe.fd, pipe.fd, 'ipc'],
    env: { ...process.env, ...patientDeadlines },
  });
  resources.defer(() => void child.kill('SIGKILL'));
  child.on('message', ({ kind, blockingCall }: Record<string, string>) => {
    if (kind === 'open' || blockingCall !== undefined) reports.push(blockingCall ?? 'open');
  });
}, 300_000);
afterAll(() => resources.disposeAsync());

async function commit(password: string): Promise<void> {
  const login = { host: '127.0.0.1', port: nodes.ports('n1').readWrite, user: 'app', password };
  await using app = await eventually(() => createConnection(login), 'the application logs in');
  await app.query(`CREATE DATABASE ${password}`);
}

test('a node serves, and makes no blocking call for commits, snapshots or new secrets', async () => {
  await commit('secret');
  expect(await runCommand(['snapshot', '--admin', nodes.adminAddress('n1')])).toMatchObject({
    status: 0,
  });
  const secret = join(nodes.directory, 'cluster.secret');
  copyFileSync(secret, `${secret}.old`);
  writeFileSync(secret, 'another secret for this cluster');
  writeFileSync(join(nodes.directory, 'app.password'), 'renewed');
  await eventually(
    async () => (await nodes.status('n1')).oldSecretCheck ?? null,
    'the node has the new secret',
  );
  await commit('renewed');

  expect(reports.indexOf('open')).toBeGreaterThan(0);
  const later = reports.slice(reports.indexOf('open') + 1);
  // The driver loads some of its code at the first connection.
  expect(later.filter((call) => !/node_modules.*\.js$/.test(call))).toEqual([]);
});

test('all that it has written is private, except the certificate that applications need', () => {
  const directories = [nodes.directoryOf('n1'), join(nodes.directoryOf('n1'), 'log/level')];
  const paths = directories.flatMap((one) => readdirSync(one).map((name) => join(one, name)));
  const modeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mode ?? 0;
  const authority = join(nodes.directoryOf('n1'), 'ca.pem');
  expect(paths.filter((path) => (modeOf(path) & 0o077) !== 0)).toEqual([authority]);
  expect(modeOf(authority) & 0o777).toBe(0o644);
});

test('its thread pool has room beside the calls that a frozen disk holds', () => {
  const tasks = `/proc/${child.pid}/task`;
  const names = readdirSync(tasks).map((id) => readFileSync(join(tasks, id, 'comm'), 'utf8'));
  expect(names.filter((name) => name.startsWith('libuv-worker'))).toHaveLength(16);
});

test('it stops although its last lines cannot be written', async () => {
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([0, null]);
});
