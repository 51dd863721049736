import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { assert } from '../../base/assert.ts';
import { asTyped } from '../../cli/text/own-command.ts';
import { columnsMax } from '../../cli/text/status-text.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { ClusterSummary } from '../../node/cluster/status/cluster-summary.ts';
import { commandContextOf } from '../../node/cluster/status/command-context.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { type ProblemCode, problemCodes, problemOf } from '../../node/cluster/status/problems.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { kill } from '../support/processes.ts';
import { type Ended, mustSucceed, runCommand, whileRunning } from '../support/run-command.ts';
import { untilVerified } from '../support/verified-nodes.ts';

// Checks what `binraft status` reports for each problem, and runs each command that it suggests.
// The tests share one cluster, and all but the last leave it healthy. As root, the cluster gets its
// own resizable disk.

const isRoot = process.getuid?.() === 0;
const checkout = fileURLToPath(new URL('../..', import.meta.url));
const diskMiB = 3072;
const mebibyte = 1024 ** 2;
let directory = '';
let cluster: BinraftCluster;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'binraft-says-'));
  if (isRoot) run('mount', ['-t', 'tmpfs', '-o', `size=${diskMiB}m`, 'binraft-says', directory]);
  cluster = await BinraftCluster.start({
    basePort: basePortOf('status-explains'),
    directory,
    isPatient: true,
  });
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS says',
    'CREATE TABLE IF NOT EXISTS says.t (id INT PRIMARY KEY AUTO_INCREMENT, v LONGTEXT)',
  ]);
  await untilVerified(cluster);
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  if (isRoot) run('umount', ['--lazy', directory]);
  rmSync(directory, { recursive: true, force: true });
});

test('the status of a healthy cluster shows since when it is writable, and how many nodes may fail', async () => {
  for (const { id } of cluster.nodes)
    await eventually(
      async () => (await cluster.nodeStatus(id)).disk ?? null,
      `${id} knows its disk`,
    );
  const leader = await cluster.leader();
  const { status, output } = await statusFrom(anotherThan(leader.node));
  expect(status).toBe(0);
  expect(output).toMatch(
    new RegExp(
      `^Writes are possible on ${leader.node} since \\d\\d:\\d\\d UTC \\(.*\\)\\. 1 more node may fail\\.\\n\\n` +
        'node +raft .*(\\n.+){3}\\n\\nnode +data .*(\\nn\\d +\\d+ MiB .+){3}(\\nThe log of .+)*\\n$',
    ),
  );
});

test('a password that was set by SQL stays through a change of leader', async () => {
  const before = await cluster.leader();
  const { appPassword } = cluster;
  await using session = await connectApp(cluster, before.ports.readWrite);
  await session.query("ALTER USER USER() IDENTIFIED BY 'set by SQL'");

  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
  const after = await eventually(async () => {
    const leader = await cluster.leader();
    return leader.node !== before.node && leader.mysql.health === 'ok' ? leader : null;
  }, 'another node has its account for applications');

  const account = { host: '127.0.0.1', port: after.ports.readWrite, user: 'app' };
  await expect(createConnection({ ...account, password: appPassword })).rejects.toThrow(/denied/);
  const next = await createConnection({ ...account, password: 'set by SQL' });
  await next.query('ALTER USER USER() IDENTIFIED BY ?', [appPassword]);
  next.destroy();
});

test('a MySQL that crashed is restarted, and the status and a metric still say so afterwards', async () => {
  const node = anotherThan((await cluster.leader()).node);
  const { pid } = (await cluster.nodeStatus(node.id)).mysql;
  assert(pid !== null, 'its MySQL runs');
  kill(pid, 'SIGKILL');
  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(node.id);
    return (mysql.pid !== pid && mysql.health === 'ok') || null;
  }, 'its MySQL serves again');

  const { output } = await statusFrom(anotherThan(node.id));
  const metrics = await fetch(`http://127.0.0.1:${node.adminPort}/metrics`);

  // The node learns of the death from the exit of the process, or first from its connections.
  const cause = 'mysqld (?:ended with signal SIGKILL|closed its connections)';
  expect(output.replaceAll(/\s+/g, ' ')).toMatch(
    new RegExp(`Note on ${node.id}: its MySQL failed .* ago, and was restarted: ${cause}`),
  );
  expect(await metrics.text()).toContain('\nbinraft_mysql_crashes_total 1\n');
  await cluster.settled();
});

test('a node with another cluster secret says so everywhere, and the command shown brings it back', async () => {
  const node = anotherThan((await cluster.leader()).node);
  const config = join(node.directory, 'node.yaml');
  const right = readFileSync(config, 'utf8');
  const secret = join(directory, 'other.secret');
  writeFileSync(secret, 'of another cluster\n');
  writeFileSync(config, right.replace('../cluster.secret', '../other.secret'));
  kill((await cluster.nodeStatus(node.id)).pid, 'SIGKILL');

  const { command, output } = await problemSeen('other-secret', node.id);

  expect(output.replaceAll(/\s+/g, ' ')).toContain(
    `${node.id}: it has another cluster secret than the other nodes`,
  );
  await expect
    .poll(() => cluster.logOf(node.id), { timeout: 240_000 })
    .toContainEqual(
      expect.objectContaining({
        event: 'peer-refused',
        reason: 'certificate',
        detail: expect.stringContaining('give all nodes the same cluster secret'),
      }),
    );
  // Only the node itself knows its process id.
  expect(command).toBe('kill PID');
  writeFileSync(config, right);
  kill((await cluster.nodeStatus(node.id)).pid, 'SIGTERM');
  await cluster.settled();
});

test('a node whose port is in use reports the owner to the others, and returns when the port is free', async () => {
  const node = anotherThan((await cluster.leader()).node);
  const config = join(node.directory, 'node.yaml');
  const right = readFileSync(config, 'utf8');
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  writeFileSync(config, right.replace(/readWritePort: \d+/, `readWritePort: ${port}`));
  kill((await cluster.nodeStatus(node.id)).pid, 'SIGKILL');
  await eventually(async () => {
    const { output } = await statusFrom(anotherThan(node.id));
    const said = `PORT_TAKEN: port ${port} (read-write) is taken by pid ${process.pid}`;
    return output.replaceAll(/\s+/g, ' ').includes(said) ? true : null;
  }, 'the status of another node says who has the port');

  server.close();
  expect((await cluster.settled()).map(({ ports }) => ports.readWrite)).toContain(port);
  writeFileSync(config, right);
  kill((await cluster.nodeStatus(node.id)).pid, 'SIGTERM');
  await eventually(
    async () =>
      (await cluster.nodeStatus(node.id)).ports.readWrite === node.readWritePort ? true : null,
    'the node has its old port',
  );
  await cluster.settled();
});

test('the suggested commands of all other problems run unchanged', async () => {
  const { node } = await cluster.leader();
  // Only declared members have the last problem: `declared-members.test.ts` runs its command.
  const ownTests: readonly ProblemCode[] = [
    'drained',
    'even-voters',
    'last-copy',
    'no-majority',
    'not-bootstrapped',
  ];
  const codes = problemCodes.filter((code) => !ownTests.includes(code));
  const commands = new Set(await Promise.all(codes.map((code) => commandFor(code, node))));
  // Ending and starting a node is done above, and `sudo timedatectl` would change this machine.
  const others = [...commands].filter((command) => !/^kill | node --config |^sudo /.test(command));
  expect(others.length).toBeGreaterThan(4);
  for (const command of others) run('sh', ['-c', asTyped(command)]);
  await cluster.settled();
});

test('a drained node is named with the command that puts it back', async () => {
  const { id, adminPort } = anotherThan((await cluster.leader()).node);
  await mustSucceed(['drain', id, '--admin', String(adminPort)]);

  const { command } = await problemSeen('drained', id);
  run('sh', ['-c', command]);

  expect((await cluster.nodeStatus(id)).drain).toBe('none');
});

test('the command for an even number of voters invites a witness, once its blanks are filled in', async () => {
  const command = await commandFor('even-voters', 'n1');
  const [, ...args] = command.replace('NAME', 'n4').replace('HOST', '127.0.0.2').split(' ');
  const config = join(cluster.node('n1').directory, 'node.yaml');

  const { output } = await whileRunning(
    [...args, '--config', config],
    /join \S+/,
    async () => undefined,
  );

  expect(output).toMatch(/binraft.* join \S+/);
});

test.skipIf(!isRoot)(
  'nodes report full disks to the whole cluster, and resume by themselves once space is free',
  async () => {
    const { readWritePort } = anotherThan('n1');
    const filler = join(directory, 'filler');
    const { blocks, bavail, frsize } = statfsSync(directory);
    resize(Math.ceil(((blocks - bavail) * frsize) / mebibyte) + 4);

    const seen = await eventually(async () => {
      fillDisk(filler);
      const ended = await statusFrom(cluster.node('n1'));
      return ended.status === 3 && ended.output.includes('full') ? ended : null;
    }, 'writes are not possible, and the disk is why');
    expect(seen.output).toMatch(/^No writes\b/);
    // The command asks the primary itself. The nodes note the time at their next poll.
    await eventually(async () => {
      fillDisk(filler);
      const { status, output } = await statusFrom(cluster.node('n1'));
      return status === 3 && /^No writes since .*full/s.test(output) ? true : null;
    }, 'the status says since when no writes are possible');
    await eventually(async () => {
      fillDisk(filler);
      await using session = await connectApp(cluster, readWritePort);
      await session.query('SELECT COUNT(*) FROM says.t');
      const error = await session.query('DELETE FROM says.t WHERE id = 0').then(() => '', String);
      return /PROXY_DISK_FULL.*full/.test(error) ? true : null;
    }, 'a client can read, and is told that the disk is full');

    resize(diskMiB);
    rmSync(filler);
    await eventually(async () => {
      const statuses = await cluster.settled();
      const problems = statuses.flatMap((status) => status.problems ?? []);
      return problems.some(({ code }) => code === 'disk-full') ? null : true;
    }, 'each node has probed its disk again');
    await runAsApp(cluster, ["INSERT INTO says.t (v) VALUES ('room')"]);
    const well = await statusFrom(cluster.node('n1'));
    expect(well).toMatchObject({
      status: 0,
      output: expect.stringMatching(/1 more node may fail/),
    });
  },
);

// This test comes after the full disk, which can end a node: nothing restarts one started by hand.
test('a node that is down for good is named with the command that starts it, while writes go on', async () => {
  const node = anotherThan((await cluster.leader()).node);
  const config = join(node.directory, 'node.yaml');
  const right = readFileSync(config, 'utf8');
  writeFileSync(config, 'nothing: right\n');
  kill((await cluster.nodeStatus(node.id)).pid, 'SIGKILL');
  await eventually(
    async () =>
      cluster.output.includes(`${node.id}  stopped, and will not be restarted`) ? true : null,
    'the node is given up',
  );

  const { command, output, status } = await problemSeen('unreachable', node.id);

  expect(status).toBe(0);
  expect(output).toContain('No further node may fail.');
  writeFileSync(config, right);
  spawn('sh', ['-c', command], { cwd: checkout, stdio: 'ignore', detached: true }).unref();
  await cluster.settled();
});

test('the command for a lost majority shows a plan once all nodes are stopped', async () => {
  const command = asTyped(await commandFor('no-majority', 'n1'));
  // An earlier test has started one node by hand, and `binraft up` does not stop that one.
  await cluster.killEverything();

  expect(run('sh', ['-c', command])).toMatch(/--apply \w+/);
});

async function commandFor(code: ProblemCode, id: string): Promise<string> {
  return problemOf({ code, nodes: [id], text: '' }, commandContextOf(await cluster.nodeStatus(id)))
    .command;
}

/**
 * The status from another node once this problem is in it, and the command that it shows for it.
 */
async function problemSeen(
  code: ProblemCode,
  id: string,
): Promise<Ended & { readonly command: string }> {
  return await eventually(async () => {
    const asked = anotherThan(id);
    const json = await runCommand(['status', '--json', '--admin', `127.0.0.1:${asked.adminPort}`]);
    const { summary } = JSON.parse(json.output) as ClusterStatus & {
      readonly summary: ClusterSummary;
    };
    const problem = summary.problems.find((one) => one.code === code && one.nodes[0] === id);
    if (problem === undefined) return null;
    const ended = await statusFrom(asked);
    const command = asTyped(problem.command);
    return ended.output.replaceAll(/ \\\n\s+/g, ' ').includes(`\n    ${command}\n`)
      ? { ...ended, command }
      : null;
  }, `${code} is said of ${id}`);
}

/** Runs `binraft status` in a terminal of 80 columns. */
async function statusFrom(node: TestNode): Promise<Ended> {
  const ended = await runCommand(['status', '--admin', `127.0.0.1:${node.adminPort}`]);
  // A long path stays whole on a line of its own, so that it can be copied.
  const wrapped = ended.output.split('\n').filter((line) => !/^ *\S*\/\S*$/.test(line));
  expect(wrapped.filter((line) => line.length > columnsMax)).toEqual([]);
  return ended;
}

function anotherThan(id: string): TestNode {
  const found = cluster.nodes.find((node) => node.id !== id);
  if (found === undefined) throw new Error('there is one node alone');
  return found;
}

/** This must be repeated, because a server frees some space when it exits. */
function fillDisk(filler: string): void {
  const bytes = new Uint8Array(64 * 1024);
  expect(() => {
    for (;;) appendFileSync(filler, bytes);
  }).toThrow(/ENOSPC/);
}

function resize(mebibytes: number): void {
  run('mount', ['-o', `remount,size=${mebibytes}m`, directory]);
}

function run(program: string, args: readonly string[]): string {
  return execFileSync(program, args, { cwd: checkout, stdio: 'pipe', encoding: 'utf8' });
}
