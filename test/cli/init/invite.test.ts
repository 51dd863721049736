import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { dialPort } from '../../../base/dial-port.ts';
import { runInitInto } from '../../../cli/init/init.ts';
import { runInvite } from '../../../cli/init/invite.ts';
import { hostSettings } from '../../../cli/setup/host-settings.ts';
import type { Terminal } from '../../../cli/text/terminal.ts';
import { until } from '../../support/eventually.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { lowPorts } from '../../support/low-port.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const host = '127.0.0.1';
let directory: ReturnType<typeof temporaryDirectory>;
let configFile: string;
let port: number;
let adminPortOfOthers: number;
let lines: string[];
const terminal: Terminal = {
  hasColours: false,
  line: (text) => lines.push(text),
  progress: () => undefined,
};

beforeEach(async () => {
  directory = temporaryDirectory();
  lines = [];
  runInitInto({ directory: directory.path, hosts: ['10.0.0.1', 'db2', 'db3'] }, terminal);
  configFile = join(directory.path, 'n1', 'node.yaml');
  const [first = 0, raftPort, adminPort, forwardReadWritePort, forwardReadOnlyPort, last = 0] =
    await lowPorts(6);
  adminPortOfOthers = last;
  port = first;
  const settings = hostSettings({
    clusterId: 'shop-2026',
    hosts: [host, '127.0.0.2', '127.0.0.3'],
    self: 0,
    listenHost: host,
  });
  const { members, ...others } = parse(stringify(settings));
  const self = { raftPort, adminPort, forwardReadWritePort, forwardReadOnlyPort };
  const all = [
    { ...members[0], ...self },
    ...members.slice(1).map((member: object) => ({ ...member, adminPort: last })),
  ];
  writeFileSync(configFile, stringify({ ...others, members: all }));
});

afterEach(() => directory[Symbol.dispose]());

test('the join token expires after an hour, and the hosts that did not join are listed', async () => {
  const clock = new FakeClock();
  const { signal } = new AbortController();
  const inviting = runInvite({ configFile, names: [], port }, { terminal, clock }, signal);
  const isOver = expect(inviting).rejects.toMatchObject({
    code: 'INVITATION_OVER',
    message: expect.stringContaining('n2, n3 did not join'),
  });
  await until(() => lines.some((line) => line.includes('Run this on')), 'the line is shown');
  expect((await dialPort({ host, port }, 60_000)).kind).toBe('open');
  clock.advance(60 * 60 * 1000);
  await isOver;
  expect((await dialPort({ host, port }, 60_000)).kind).toBe('closed');
});

test('a host with a loopback address is refused, because other hosts could not reach it', () => {
  for (const wrong of ['127.0.0.1', '::1', 'localhost'])
    expect(() =>
      runInitInto(
        { directory: join(directory.path, 'new'), hosts: ['db1', wrong, 'db3'] },
        terminal,
      ),
    ).toThrow(`${wrong} is a loopback address`);
  expect(existsSync(join(directory.path, 'new'))).toBe(false);
});

test('only other members can be invited', async () => {
  const { signal } = new AbortController();
  const shell = { terminal, clock: new FakeClock() };
  for (const names of [['n1'], ['n2', 'n9']])
    await expect(runInvite({ configFile, names, port }, shell, signal)).rejects.toThrow(
      `n1 can invite n2, n3, not ${names.at(-1)}`,
    );
});

test('a member whose node is running is not invited', async () => {
  await using running = createServer((_request, response) => response.end());
  await once(running.listen(adminPortOfOthers, '127.0.0.2'), 'listening');
  const stop = new AbortController();
  const shell = { terminal, clock: new FakeClock() };
  await expect(runInvite({ configFile, names: ['n2'], port }, shell, stop.signal)).rejects.toThrow(
    'a node is already running on n2',
  );

  const inviting = runInvite({ configFile, names: [], port }, shell, stop.signal);
  await until(() => lines.some((line) => line.includes('Run this on n3 ')), 'the token is shown');
  expect(lines).toContain('n2 is not invited, because its node is running.');
  stop.abort();
  await inviting;
});
