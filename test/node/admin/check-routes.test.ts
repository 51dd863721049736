import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { runCheckNodes } from '../../../cli/commands/check.ts';
import type { Terminal } from '../../../cli/text/terminal.ts';
import type { CheckReport } from '../../../mysql-bridge/consistency/compare/check-report.ts';
import type { ComparedNode } from '../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import type { AdminServer } from '../../../node/admin/admin-server.ts';
import type { CheckHost } from '../../../node/admin/check-routes.ts';
import { comparedPeer } from '../../../node/admin/compare-peer.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import { adminServer } from '../../support/admin-server.ts';
import { eventually } from '../../support/eventually.ts';
import { lowPort } from '../../support/low-port.ts';
import { testAccess } from '../../support/node-credentials.ts';
import { nodeStatus } from '../../support/node-status.ts';

const host = '127.0.0.1';
const password = 'admin-password';
const opened: AdminServer[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((server) => server.close()));
});

/** Opens an admin port with this handler of comparisons. A node without MySQL has none. */
async function serve(comparison: Partial<CheckHost> | null): Promise<number> {
  const port = await lowPort();
  const node: Partial<LocalMember> = { status: () => nodeStatus() };
  const server = adminServer({
    listen: { host, port },
    self: 'n2',
    members: [],
    access: await testAccess('n2', { password }),
    local: node as LocalMember,
    ...(comparison !== null && { comparison: comparison as CheckHost }),
    logger: silentLogger,
  });
  opened.push(server);
  await server.open();
  return port;
}

const [member, stranger] = await Promise.all([testAccess('n1'), testAccess('n4')]);

function peerAt(adminPort: number, access = member): ComparedNode {
  const { signal } = new AbortController();
  return comparedPeer({ id: 'n2', host, adminPort }, { session: 's', access, signal });
}

const equal: CheckReport = {
  outcome: 'equal',
  startedAt: '',
  endedAt: '',
  nodes: ['n1', 'n2'],
  primary: 'n1',
  logIndex: 7,
  tables: [{ name: 'shop.or\nders', rows: 1234, result: 'equal' }],
  differences: [],
  notCompared: [],
  rebuilds: [],
};

async function printed(port: number, ...tables: readonly string[]): Promise<[number, string]> {
  const lines: string[] = [];
  const terminal: Terminal = {
    hasColours: false,
    line: (text) => lines.push(text),
    progress: () => undefined,
  };
  const admin = { host, port, authorization: `Bearer ${password}` };
  const status = await runCheckNodes(tables, { admin, json: false }, terminal);
  return [status, lines.join('\n')];
}

test('a comparison request returns its result, or an error of the same kind', async () => {
  const port = await serve({
    compare: ({ name }) =>
      Promise.resolve(
        name === 'begin'
          ? { answer: { role: 'replica', method: 2, revision: 6 } }
          : { fault: { kind: 'never', message: 'no such type' } },
      ),
  });
  const peer = peerAt(port);
  expect(await peer.ask('begin', { isBackground: false, method: 2, isPolling: true })).toEqual({
    role: 'replica',
    method: 2,
    revision: 6,
  });
  await expect(peer.ask('hold', {})).rejects.toMatchObject({
    kind: 'never',
    message: 'no such type',
  });
});

test('the error names a node that does not take the request, or is unreachable', async () => {
  const witness = await serve(null);
  await expect(peerAt(witness).ask('hold', {})).rejects.toMatchObject({
    kind: 'unreachable',
    message: 'n2 answered with HTTP status 404',
  });
  await expect(peerAt(await lowPort()).ask('hold', {})).rejects.toMatchObject({
    kind: 'unreachable',
    message: expect.stringContaining('n2 does not answer'),
  });
  await expect(printed(witness)).rejects.toThrow('runs no MySQL, so it cannot compare');
});

test('comparison requests need the certificate of a member', async () => {
  const port = await serve({ compare: () => Promise.reject(new Error('never asked')) });
  await expect(peerAt(port, stranger).ask('hold', {})).rejects.toThrow('HTTP status 401');
});

test('a comparison is shown as a table, with what was asked for', async () => {
  const requests: unknown[] = [];
  const port = await serve({
    check: ({ wanted }) => {
      requests.push(wanted);
      return Promise.resolve(equal);
    },
  });
  expect(await printed(port, 'shop', 'shop.orders')).toEqual([
    0,
    [
      'table           rows',
      'shop.or\\nders  1,234  equal',
      '',
      'EQUAL: 1 table with 1,234 rows on n1, n2, up to log index 7',
    ].join('\n'),
  ]);
  expect(requests).toEqual([
    [
      { schema: 'shop', name: null },
      { schema: 'shop', name: 'orders' },
    ],
  ]);
  await expect(printed(port, 'a.b.c')).rejects.toThrow('schema.table');
});

test('a comparison ends when its client disconnects', async () => {
  let isOver = false;
  const port = await serve({
    check: ({ signal }) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          isOver = true;
          reject(signal.reason);
        });
      }),
  });
  const leave = new AbortController();
  const response = await fetch(`http://${host}:${port}/check`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${password}` },
    body: '{"tables":[]}',
    signal: leave.signal,
  });
  expect(response.status).toBe(200);
  leave.abort();
  await eventually(() => Promise.resolve(isOver ? true : null), 'the comparison is over');
});
