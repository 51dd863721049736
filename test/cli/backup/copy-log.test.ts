import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { silentLogger } from '../../../base/logger.ts';
import { LogCopy } from '../../../cli/backup/copy-log.ts';
import type { AdminServer } from '../../../node/admin/admin-server.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import { buildLog } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { adminServer } from '../../support/admin-server.ts';
import { ArrayRaft } from '../../support/array-raft.ts';
import { eventually } from '../../support/eventually.ts';
import { completeUntilMs } from '../../support/following-backup.ts';
import { lowPort } from '../../support/low-port.ts';
import { nodeStatus } from '../../support/node-status.ts';

const host = '127.0.0.1';
const opened: AdminServer[] = [];
const directory = join(mkdtempSync(join(tmpdir(), 'binraft-copy-')), 'archive');

afterEach(async () => {
  await Promise.all(opened.splice(0).map((server) => server.close()));
  rmSync(directory, { recursive: true, force: true });
});

/** Nodes with the same log, each with its administrator's password; the first one is asked. */
async function serve(passwords: readonly string[]): Promise<number> {
  const members = await Promise.all(
    passwords.map(async (_, at) => ({ id: `n${at + 1}`, host, adminPort: await lowPort() })),
  );
  for (const [at, { id: self, adminPort: port }] of members.entries()) {
    const raft = new ArrayRaft(buildLog([{ kind: 'new-term' }, { kind: 'new-term' }]).entries);
    raft.commit(2);
    const status = { ...nodeStatus(), node: self, admin: `${host}:${port}` };
    const server = adminServer({
      listen: { host, port },
      self,
      members,
      access: {
        password: passwords[at] ?? '',
        tls: null,
        account: () => null,
        openReads: 'everywhere',
        areTransfersGuarded: () => true,
      },
      local: { status: () => status } as Partial<LocalMember> as LocalMember,
      log: raft,
      logger: silentLogger,
    });
    opened.push(server);
    await server.open();
  }
  return members[0]?.adminPort ?? 0;
}

const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };

async function copy(port: number): Promise<number | undefined> {
  const admin = { host, port, authorization: 'Bearer right' };
  const request = { store: directoryStore(directory), admin, isFollowed: false };
  const { signal } = new AbortController();
  const written = await new LogCopy(request, { terminal, clock: new SystemClock() }).run(signal);
  return written?.ledger.index;
}

test('a backup continues at a node that accepts its password', async () => {
  expect(await copy(await serve(['wrong', 'wrong', 'right']))).toBe(2);
});

test('a backup whose password no node accepts fails, and says what it needs', async () => {
  const port = await serve(['wrong', 'wrong']);
  await expect(copy(port)).rejects.toMatchObject({ code: 'ADMIN_UNAUTHORIZED' });
});

test('a backup that follows an idle cluster sends no requests to a bucket', async () => {
  const admin = { host, port: await serve(['right']), authorization: 'Bearer right' };
  const store = { ...directoryStore(directory), location: 's3://backups/shop' };
  const requests = (['get', 'put', 'list', 'remove'] as const).map((name) => vi.spyOn(store, name));
  const count = (): number =>
    requests.flatMap(({ mock }) => mock.calls.length).reduce((a, b) => a + b);
  const clock = new SystemClock();
  // Each reading of the clock is two seconds later, so every heartbeat of the node makes a save
  // due.
  const readings = vi
    .spyOn(clock, 'monotonicMs')
    .mockImplementation(() => 2000 * readings.mock.calls.length);
  const afterReadings = async (more: number): Promise<void> => {
    const wanted = readings.mock.calls.length + more;
    await eventually(async () => readings.mock.calls.length >= wanted || null, 'marks arrive');
  };
  const stop = new AbortController();
  const running = new LogCopy({ store, admin, isFollowed: true }, { terminal, clock }).run(
    stop.signal,
  );
  await eventually(async () => (await completeUntilMs(directory)) || null, 'the log is copied');
  await afterReadings(4);

  const before = count();
  await afterReadings(8);

  expect(count()).toBe(before);
  stop.abort();
  expect((await running)?.ledger.index).toBe(2);
});
