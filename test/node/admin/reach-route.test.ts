import { createServer, type Server } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { ReachReport } from '../../../node/admin/reach-route.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import { adminServer } from '../../support/admin-server.ts';
import { lowPorts } from '../../support/low-port.ts';
import { testAccess } from '../../support/node-credentials.ts';

const host = '127.0.0.1';
const closers: (() => Promise<unknown>)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

async function listen(port: number): Promise<{ readonly calls: () => number }> {
  let calls = 0;
  const server: Server = createServer((socket) => {
    calls += 1;
    socket.on('error', () => undefined).resume();
  });
  await new Promise<void>((resolve) => server.listen({ host, port }, resolve));
  closers.push(() => new Promise((resolve) => server.close(resolve)));
  return { calls: () => calls };
}

test('a node reports which ports of the others it reaches, and concurrent requests share the result', async () => {
  const [own = 0, raft = 0, admin = 0, readWrite = 0, readOnly = 0] = await lowPorts(5);
  const listeners = [await listen(raft), await listen(admin), await listen(readWrite)];
  const ports = { forwardReadWritePort: readWrite, forwardReadOnlyPort: readOnly };
  const server = adminServer({
    listen: { host, port: own },
    self: 'n1',
    members: [
      { id: 'n1', host, raftPort: 1, adminPort: own, ...ports },
      { id: 'n2', host, raftPort: raft, adminPort: admin, ...ports },
    ],
    access: await testAccess('n1', { password: 'secret' }),
    local: {} as LocalMember,
    logger: silentLogger,
  });
  closers.push(() => server.close());
  await server.open();

  const ask = async (): Promise<ReachReport> =>
    (await (await fetch(`http://${host}:${own}/reach`)).json()) as ReachReport;
  const reports = await Promise.all([ask(), ask(), ask()]);
  for (const report of reports) {
    expect(report).toMatchObject({ node: 'n1', clockMs: expect.any(Number) });
    expect(report.members).toEqual([
      {
        id: 'n2',
        ports: [
          { port: raft, kind: 'open', reason: '' },
          { port: admin, kind: 'open', reason: '' },
          { port: readWrite, kind: 'open', reason: '' },
          { port: readOnly, kind: 'closed', reason: expect.stringContaining('ECONNREFUSED') },
        ],
      },
    ]);
  }
  for (const { calls } of listeners) expect(calls()).toBeLessThanOrEqual(reports.length);
});
