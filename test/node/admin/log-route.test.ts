import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { AdminServer } from '../../../node/admin/admin-server.ts';
import { FrameCutter } from '../../../node/backup/log-frames.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import { buildLog } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { adminServer } from '../../support/admin-server.ts';
import { ArrayRaft } from '../../support/array-raft.ts';
import { eventually } from '../../support/eventually.ts';
import { lowPort } from '../../support/low-port.ts';
import { testAccess } from '../../support/node-credentials.ts';
import { nodeStatus } from '../../support/node-status.ts';

const host = '127.0.0.1';
const headers = { authorization: 'Bearer admin-password' };
let server: AdminServer | null = null;

afterEach(() => server?.close());

async function serve(): Promise<string> {
  const port = await lowPort();
  const raft = new ArrayRaft(buildLog([{ kind: 'new-term' }, { kind: 'new-term' }]).entries);
  raft.commit(2);
  const node: Partial<LocalMember> = { status: () => nodeStatus() };
  server = adminServer({
    listen: { host, port },
    self: 'n2',
    members: [],
    access: await testAccess('n2'),
    local: node as LocalMember,
    log: raft,
    logger: silentLogger,
  });
  await server.open();
  return `http://${host}:${port}/log`;
}

test('only administrators can read the log', async () => {
  const url = await serve();
  expect((await fetch(`${url}?first=1`)).status).toBe(401);
  const wrong = { authorization: 'Bearer another' };
  expect((await fetch(`${url}?first=1`, { headers: wrong })).status).toBe(401);

  const answer = await fetch(`${url}?first=2`, { headers });
  const frames = new FrameCutter().push(new Uint8Array(await answer.arrayBuffer()));
  expect(frames.map(({ kind }) => kind)).toEqual(['entry', 'mark']);
});

test.each(['', '?first=0', '?first=x', '?first=-1'])(
  'a request for the log with the query "%s" is refused',
  async (query) => {
    const url = await serve();
    expect((await fetch(`${url}${query}`, { headers })).status).toBe(400);
  },
);

test('four clients may follow the log at a time, and another one after a disconnect', async () => {
  const url = `${await serve()}?first=1&follow`;
  const stops = Array.from({ length: 4 }, () => new AbortController());
  const answers = await Promise.all(stops.map(({ signal }) => fetch(url, { headers, signal })));
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
  expect((await fetch(url, { headers })).status).toBe(503);
  stops[0]?.abort();
  await eventually(async () => {
    const next = await fetch(url, { headers });
    await next.body?.cancel();
    return next.status === 200 ? true : null;
  }, 'there is room again');
});
