import { mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { type Logger, silentLogger } from '../../base/logger.ts';
import type { RetireRequest } from '../../node/admin/retire-route.ts';
import type { LocalMember } from '../../node/cluster/local-member.ts';
import {
  type Predecessor,
  readPredecessor,
  writePredecessor,
} from '../../node/directory/predecessor-file.ts';
import { adminAccess } from '../../node/identity/admin-access.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { usualMember } from '../../node/member-book.ts';
import { PredecessorWatch } from '../../node/predecessor-watch.ts';
import { adminServer } from '../support/admin-server.ts';
import { eventually } from '../support/eventually.ts';
import { lowPort } from '../support/low-port.ts';
import { nodeStatus } from '../support/node-status.ts';

const host = '127.0.0.1';
const secret = 'the secret of the old cluster';
const dataDirectory = mkdtempSync(join(tmpdir(), 'binraft-predecessor-'));
afterAll(() => rmSync(dataDirectory, { recursive: true }));

/** The record of the cluster `old`, as recovered from its node n3. */
function predecessorAt(adminPort: number): Predecessor {
  const members = [{ id: 'n1', host, adminPort }];
  return { clusterId: 'old', node: 'n3', secret, oldSecret: null, members };
}

function watchAt(
  port: number,
  change: Partial<Predecessor> = {},
): { watch: PredecessorWatch; warning: () => Promise<unknown> } {
  const warnings: unknown[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (event, more) => warnings.push({ event, ...more }),
  };
  const around = { clock: new SystemClock(), logger };
  return {
    watch: new PredecessorWatch({
      predecessor: { ...predecessorAt(port), ...change },
      into: 'new',
      ...around,
    }),
    warning: () => eventually(async () => warnings[0] ?? null, 'the watch has met somebody'),
  };
}

/** Serves the admin port of an n1, and records the requests to retire. */
async function serve(
  port: number,
  { clusterId = 'old', hasLeader = false, hasLeft = (_id: string): boolean => false } = {},
): Promise<AsyncDisposable & { retirements: RetireRequest[] }> {
  const members = ['n1', 'n3'].map((id) => usualMember(id, { host, port: port - 1 }));
  const credentials = await makeNodeCredentials({ secret, clusterId, node: 'n1' });
  const retirements: RetireRequest[] = [];
  const server = adminServer({
    listen: { host, port },
    self: 'n1',
    members,
    logger: silentLogger,
    access: adminAccess(
      { members, admin: { openReads: 'loopback' } },
      { secret, identity: null, credentials },
      { administrator: () => null, hasLeft },
    ),
    local: {
      status: () => ({
        ...nodeStatus({ node: 'n1', raft: hasLeader ? {} : { leaderId: null } }),
        clusterId,
      }),
    } as LocalMember,
    onRetire: async (request) => void retirements.push(request),
  });
  await server.open();
  return { retirements, [Symbol.asyncDispose]: () => server.close() };
}

test('an old node that comes up later is retired', async () => {
  const port = await lowPort();
  const { watch, warning } = watchAt(port);
  using _watching = watch;

  await using node = await serve(port);

  expect(await warning()).toEqual({ event: 'old-node-retired', peer: 'n1' });
  expect(node.retirements[0]).toEqual({ recovered: 'old', into: 'new' });
});

test('an old cluster that has a leader is retired only with a confirmation', async () => {
  const port = await lowPort();
  await using node = await serve(port, { hasLeader: true });

  const unconfirmed = watchAt(port);
  using _unconfirmed = unconfirmed.watch;
  expect(await unconfirmed.warning()).toMatchObject({
    reason: expect.stringContaining('has a leader'),
  });
  expect(node.retirements).toEqual([]);

  const confirmed = watchAt(port, { retiresServing: true });
  using _confirmed = confirmed.watch;
  expect(await confirmed.warning()).toEqual({ event: 'old-node-retired', peer: 'n1' });
});

test.each([
  ['of another cluster, with the same name, address and secret,', { clusterId: 'new' }],
  ['whose cluster has removed the recovered node', { hasLeft: (id: string) => id === 'n3' }],
])('a node %s is left alone', async (_which, how) => {
  const port = await lowPort();
  await using node = await serve(port, how);

  const { watch, warning } = watchAt(port);
  using _watching = watch;

  expect(await warning()).toMatchObject({ event: 'old-node-not-retired' });
  expect(node.retirements).toEqual([]);
});

test('a web server at the address of a lost node is sent no request, and so no password', async () => {
  const port = await lowPort();
  const requests: unknown[] = [];
  await using web = createServer(({ headers }, response) => {
    requests.push(headers);
    response.end('{}');
  });
  web.listen(port, host);

  const { watch, warning } = watchAt(port);
  using _watching = watch;

  expect(await warning()).toMatchObject({ event: 'old-node-not-retired' });
  expect(requests).toEqual([]);
});

test('an inaccessible data directory is not reported as a damaged file', () => {
  const loop = join(dataDirectory, 'loop');
  symlinkSync(loop, loop);

  expect(readPredecessor(loop)).toBeNull();
});

test('the file has mode 0600, and the error for a damaged one does not quote the secret', async () => {
  const path = join(dataDirectory, 'predecessor.json');
  expect(readPredecessor(dataDirectory)).toBeNull();
  await writePredecessor(dataDirectory, predecessorAt(1));
  expect(readPredecessor(dataDirectory)).toEqual(predecessorAt(1));
  expect(statSync(path).mode & 0o777).toBe(0o600);

  writeFileSync(path, `{"secret": ${secret}}`);

  expect(() => readPredecessor(dataDirectory)).toThrow(
    `${path} is damaged: repair it, or delete it if the nodes of the old cluster cannot return`,
  );
});
