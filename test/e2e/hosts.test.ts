import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { keyBytes, writeInvitation } from '../../cli/init/invitation-text.ts';
import { eventually, until } from '../support/eventually.ts';
import { HostNetwork } from '../support/host-network.ts';
import { chosenMysqld, testInstallation } from '../support/mysql-server.ts';

// Sets up three hosts with the commands of the README, each run in a terminal on its host. Only the
// network between the hosts is specific to this test.

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const [, section = ''] = readFileSync(join(checkout, 'README.md'), 'utf8').split(
  '## On three hosts',
);
const [init = '', joining = '', node = ''] = [...section.matchAll(/^(binraft .*?) +#/gm)].map(
  ([, command = '']) => command,
);
const addresses = init.split(' ').slice(2);
const spare = '10.0.0.4';
let directory: string;
let network: HostNetwork;
let typed = 0;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'binraft-hosts-'));
  const bin = join(directory, 'bin');
  mkdirSync(bin);
  symlinkSync(join(checkout, 'cli/binraft.sh'), join(bin, 'binraft'));
  const mysql = (await testInstallation()).mysqlCommand ?? [];
  const quoted = mysql.map((word) => `'${word}'`).join(' ');
  writeFileSync(join(bin, 'mysql'), `#!/bin/sh\nexec ${quoted} "$@"\n`, { mode: 0o755 });
  for (const address of [...addresses, spare]) mkdirSync(join(directory, address));
  network = await HostNetwork.make([...addresses, spare]);
});

afterAll(async () => {
  await network?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

/** A command that runs in a terminal on a host. */
class Typed {
  output = '';
  readonly ended: Promise<number | null>;

  constructor(address: string, command: string) {
    typed += 1;
    const [program = '', ...args] = [
      ...network.launcher(address),
      ...['script', '--quiet', '--return', '--flush', '--command', command, '/dev/null'],
    ];
    const programs = [process.execPath, chosenMysqld].filter((path) => path !== '').map(dirname);
    const PATH = [join(directory, 'bin'), ...programs, process.env['PATH']].join(':');
    const child = spawn(program, args, {
      cwd: join(directory, address),
      env: { ...process.env, PATH, NO_COLOR: '1' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    child.stdout.on('data', (chunk: Buffer) => {
      this.output += chunk.toString().replaceAll('\r', '');
    });
    this.ended = new Promise((resolve) => child.once('close', resolve));
  }

  /** Waits until the output matches `pattern`, and returns its capture group. */
  async shows(pattern: RegExp): Promise<string> {
    let isOver = false;
    void this.ended.then(() => {
      isOver = true;
    });
    await until(() => isOver || pattern.test(this.output), `${pattern} is shown`);
    const found = pattern.exec(this.output);
    if (found === null) throw new Error(`it ended without ${pattern}:\n${this.output}`);
    return found[1] ?? '';
  }
}

async function typedToEnd(
  address: string,
  command: string,
): Promise<{ readonly status: number | null; readonly output: string }> {
  const run = new Typed(address, command);
  return { status: await run.ended, output: run.output };
}

test('an application writes after two commands on each host', async ({ annotate }) => {
  const [first = '', ...others] = addresses;
  expect([init, joining, node]).toEqual([
    `binraft init ${addresses.join(' ')}`,
    'binraft join …',
    'binraft node',
  ]);
  const begunMs = performance.now();
  const inviting = new Typed(first, init);
  const line = await inviting.shows(/ join (\S+)\n/);
  const joined = await Promise.all(
    others.map((address) => typedToEnd(address, joining.replace('…', line))),
  );
  for (const { status, output } of joined) expect(status, output).toBe(0);
  expect(await inviting.ended, inviting.output).toBe(0);

  const nodes = addresses.map((address) => new Typed(address, node));
  const commands = typed;
  const client = (await nodes[0]?.shows(/^ {2}(mysql --host=.*)$/m)) ?? '';
  const sql =
    'CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (7)';
  const verifying = await nodes[0]?.shows(/To verify the server, add (.*)\n/);
  const written = await typedToEnd(first, `${client} ${verifying} --execute='${sql}'`);
  expect(written.status, written.output).toBe(0);
  const seconds = Math.round((performance.now() - begunMs) / 1000);
  await annotate(`${commands} commands and ${seconds} s until an application writes`);
  expect(commands).toBe(6);

  const local = "SELECT CONVERT_TZ('2026-07-01 12:00', 'UTC', 'Europe/Berlin')";
  const { output } = await typedToEnd(first, `${client} --execute="${local}"`);
  expect(output).toContain('2026-07-01 14:00');
});

test.each([7101, 7102, 7103])('a client on a host reaches port %i at 127.0.0.1', async (port) => {
  const login = '--user=administrator --password="$(cat administrator.password)"';
  const command = `mysql --host=127.0.0.1 --port=${port} ${login} --execute='SELECT @@gtid_mode'`;

  const { status, output } = await typedToEnd(addresses[1] ?? '', command);

  expect(status, output).toBe(0);
  expect(output).toContain('ON');
});

test('a browser on a host reads the status at 127.0.0.1, without a password', async () => {
  const script = 'fetch("http://127.0.0.1:7105/status").then(({ status }) => console.log(status))';

  expect((await typedToEnd(addresses[1] ?? '', `node -e '${script}'`)).output).toContain('200');
});

test('join distinguishes an unreachable host from an invitation that has ended', async () => {
  const joinAt = async (host: string): Promise<string> => {
    const key = Buffer.alloc(keyBytes);
    const token = writeInvitation({ host, port: 7100, key, fingerprint: key });
    return (await typedToEnd(spare, `binraft join ${token}`)).output;
  };

  expect(await joinAt('10.0.0.99')).toMatch(/INVITATION_UNREACHABLE.*firewalls/s);
  expect(await joinAt('10.0.0.1')).toContain('INVITATION_OVER');
});

test('doctor on each host finds the other two healthy, and no command needs an address', async () => {
  const found = await Promise.all(addresses.map((at) => typedToEnd(at, 'binraft doctor')));
  for (const [at, { status, output }] of found.entries()) {
    expect(status, output).toBe(0);
    for (const id of ['n1', 'n2', 'n3'].filter((other) => other !== `n${at + 1}`))
      expect(output).toMatch(
        new RegExp(`to ${id} +ok +all 4.*\\n *from ${id} +ok +all 4.*\\n *clock of ${id} +ok`),
      );
  }
  const shown = await typedToEnd(addresses[2] ?? '', 'binraft status');
  expect(shown).toMatchObject({
    status: 0,
    output: expect.stringContaining('Writes are possible'),
  });
});

// Otherwise a backup that dies with its host would be forgotten, and no alert would fire.
test('a backup on one host needs no password, and reports to the nodes on all hosts', async () => {
  const [first = '', second = ''] = addresses;
  const backup = await typedToEnd(first, 'binraft backup archive');
  expect(backup.status, backup.output).toBe(0);

  const { nodes } = JSON.parse((await typedToEnd(second, 'binraft status --json')).output);

  const knowing = { status: { backups: [{ report: { state: 'stopped', failure: null } }] } };
  expect(nodes).toMatchObject([knowing, knowing, knowing]);
});

test('a load balancer and Prometheus on another host need no password', async () => {
  const [first = '', second = ''] = addresses;
  const paths = ['/health', '/ready', '/metrics', '/status'];
  const script = `for (const path of ${JSON.stringify(paths)}) console.log(path, (await fetch("http://${first}:7105" + path)).status)`;
  const { output } = await typedToEnd(second, `NO_COLOR=1 ${process.execPath} -e '${script}'`);
  expect(output.trim().split(/\r?\n/)).toEqual([
    '/health 200',
    '/ready 200',
    '/metrics 200',
    '/status 401',
  ]);
});

test('a machine that was lost is replaced by a new one under its name', async () => {
  const [first = '', , last = ''] = addresses;
  await network.crash(last);
  rmSync(join(directory, last), { recursive: true });
  mkdirSync(join(directory, last));
  const lost = await typedToEnd(first, 'binraft doctor');
  expect(lost.output).toMatch(/to n3 +warning +10\.0\.0\.3 is up, but no node is running there/);

  const inviting = new Typed(first, 'binraft invite n3');
  const line = await inviting.shows(/ join (\S+)\n/);
  expect(await typedToEnd(last, `binraft join ${line}`)).toMatchObject({ status: 0 });
  expect(await inviting.ended, inviting.output).toBe(0);
  const replaced = new Typed(last, node);
  await replaced.shows(/n3 is ready/);
  await eventually(async () => {
    const { output } = await typedToEnd(last, 'binraft status');
    return /n3 +follower .* replica +ok/.test(output) ? true : null;
  }, 'the new machine holds everything');
});

test('a machine with a new name becomes a member by its invitation, and no other file changes', async () => {
  const [first = ''] = addresses;
  const settings = readFileSync(join(directory, first, 'node.yaml'), 'utf8');

  const inviting = new Typed(first, `binraft invite n4 --host ${spare} --witness`);
  const line = await inviting.shows(/ join (\S+)\n/);
  expect(await typedToEnd(spare, `binraft join ${line}`)).toMatchObject({ status: 0 });
  await inviting.shows(/Start its node/);
  const started = new Typed(spare, node);

  expect(await inviting.ended, inviting.output).toBe(0);
  expect(inviting.output).toContain('n4 is a member and votes');
  await started.shows(/n4 is ready/);
  expect((await typedToEnd(first, 'binraft doctor')).output).toMatch(/to n4 +ok +all 4/);
  expect(readFileSync(join(directory, first, 'node.yaml'), 'utf8')).toBe(settings);
});
