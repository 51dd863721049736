import { expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { CheckReport } from '../../../mysql-bridge/consistency/compare/check-report.ts';
import type { CheckHost } from '../../../node/admin/check-routes.ts';
import { requestPeer } from '../../../node/admin/client/peer-request.ts';
import type { AdminAccess } from '../../../node/admin/request-guard.ts';
import { forwardedByHeader } from '../../../node/admin/route.ts';
import type { RouteParts } from '../../../node/admin/routes.ts';
import type { LocalMember, TransferReport } from '../../../node/cluster/local-member.ts';
import { adminAccess } from '../../../node/identity/admin-access.ts';
import { makeNodeCredentials } from '../../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../../node/identity/tls-identity.ts';
import { adminServer } from '../../support/admin-server.ts';
import { ArrayRaft } from '../../support/array-raft.ts';
import type { AuditLine } from '../../support/audit-lines.ts';
import { openAuditLog, readAuditLog, untilWritten } from '../../support/audit-log.ts';
import { until } from '../../support/eventually.ts';
import { lowPort } from '../../support/low-port.ts';
import { nodeStatus } from '../../support/node-status.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const host = '127.0.0.1';
const secret = 'the secret of this cluster';
const clusterId = '12345678';
const ports = { raftPort: 1, adminPort: 0, forwardReadWritePort: 1, forwardReadOnlyPort: 1 };
const members = ['n1', 'n2'].map((id) => ({ id, host, ...ports }));
const authority = await clusterAuthority(secret, clusterId);
const [n1, n2] = [await accessOf('n1'), await accessOf('n2')];
const basic = (login: string): Record<string, string> => ({
  authorization: `Basic ${btoa(login)}`,
});
const alice = basic('alice:chosen by hand');

async function accessOf(node: string): Promise<AdminAccess> {
  const identity = tlsIdentity({ node, tls: null, members }, authority);
  return adminAccess(
    { admin: { openReads: 'everywhere' }, members },
    { secret, identity, credentials: await makeNodeCredentials({ node, clusterId, secret }) },
    { administrator: () => ({ user: 'alice', password: 'chosen by hand' }) },
  );
}

function answering(outcome: TransferReport['outcome']): LocalMember['transfer'] {
  return (to) => Promise.resolve({ outcome, reason: '', from: 'n2', to, durationMs: 0 });
}

/** The admin port of the leader n2, whose switchovers the test plays. */
async function serve(transfer = answering('handed-over'), parts: Partial<RouteParts> = {}) {
  const directory = temporaryDirectory();
  const audit = openAuditLog(directory.path);
  const adminPort = await lowPort();
  const status = nodeStatus({ node: 'n2' });
  const local: Partial<LocalMember> = {
    status: () => ({ ...status, raft: { ...status.raft, leaderId: null } }),
    transfer,
  };
  const server = adminServer({
    listen: { host, port: adminPort },
    self: 'n2',
    members: [{ id: 'n2', host, adminPort }],
    access: n2,
    local: local as LocalMember,
    audit,
    logger: silentLogger,
    ...parts,
  });
  await server.open();
  onTestFinished(async () => {
    await server.close();
    await audit.close();
    directory[Symbol.dispose]();
  });
  return {
    audit,
    peer: { id: 'n2', host, adminPort },
    async send(
      path: string,
      headers: object,
      body?: object,
      signal: AbortSignal | null = null,
    ): Promise<number> {
      const response = await fetch(`http://${host}:${adminPort}${path}`, {
        headers: { ...headers, ...(body && { 'content-type': 'application/json' }) },
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
        signal,
      });
      await response.arrayBuffer();
      return response.status;
    },
    async records(): Promise<AuditLine[]> {
      await untilWritten(audit);
      return readAuditLog(directory.path).slice(1);
    },
  };
}

test.each([
  ['handed-over', 'ok'],
  ['aborted', 'failed'],
  ['refused', 'refused'],
  ['unknown', 'unknown'],
] as const)('a switchover that is answered with %s is recorded as %s', async (answer, outcome) => {
  const { send, records } = await serve(answering(answer));
  await send('/transfer', alice, { target: null });
  expect(await records()).toEqual([
    {
      time: expect.any(String),
      node: 'n1',
      audit: 'request',
      port: 'admin',
      session: null,
      account: 'alice',
      client: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
      statement: 'POST /transfer: Switchover to the best follower',
      outcome,
    },
  ]);
});

test('a request whose client leaves is recorded once, as unknown', async () => {
  const [leave, late] = [new AbortController(), Promise.withResolvers<void>()];
  const { audit, send, records } = await serve(async (to) => {
    leave.abort();
    await late.promise;
    return await answering('handed-over')(to);
  });
  await expect(send('/transfer', alice, { target: null }, leave.signal)).rejects.toThrow();
  await until(() => audit.counts.written === 2, 'the request is recorded');
  late.resolve();
  await send('/status', {});
  expect(await records()).toMatchObject([{ outcome: 'unknown' }]);
});

test('only the certificate of a node marks a request as forwarded', async () => {
  const { peer, send, records } = await serve();
  const [headers, body] = [{ [forwardedByHeader]: 'n1' }, { target: null }];
  const { signal } = new AbortController();
  expect(await requestPeer(peer, { path: '/transfer', body, headers, signal }, n1)).toMatchObject({
    isOk: true,
  });
  await send('/transfer', { ...headers, ...alice }, body);
  await send('/transfer', { ...headers, authorization: `Bearer ${n2.passwords()[0]}` }, body);
  expect(await records()).toMatchObject([{ account: 'alice' }, { account: '(cluster secret)' }]);
});

test('wrong passwords are failed logins, also at open routes, and leave nothing of themselves', async () => {
  const { send, records } = await serve();
  expect(await send('/sessions', {})).toBe(401);
  expect(await send('/transfer', {}, { target: null })).toBe(401);
  await send('/transfer', basic('alice:hunter2'), { target: null });
  await send('/sessions', basic('hunter2:'));
  await send('/sessions', { authorization: 'Bearer hunter2' });
  expect(await send('/status', basic('alice:hunter2'))).toBe(200);
  const failed = { audit: 'login', outcome: 'failed', error: 'ADMIN_UNAUTHORIZED' };
  expect(await records()).toMatchObject(
    ['alice', null, null, 'alice'].map((account) => ({ ...failed, account })),
  );
  expect(JSON.stringify(await records())).not.toContain('hunter2');
});

test('refused requests of an administrator are recorded, without their SQL', async () => {
  const { send, records } = await serve();
  await send('/replay', alice, { decision: { gtid: 'wrong', sql: "SET PASSWORD = 'hunter2'" } });
  await send('/last-words', alice, {});
  await send('/drain', alice, { node: 'x'.repeat(20_000) });
  expect(await records()).toMatchObject([
    { statement: 'POST /replay: Replacement of the transaction wrong', outcome: 'refused' },
    { statement: 'POST /last-words', outcome: 'refused', error: 'ADMIN_UNAUTHORIZED' },
    { statement: 'POST /drain', outcome: 'refused', error: 'ADMIN_BAD_REQUEST' },
  ]);
});

test('polls leave no record, and the repeated requests of one download leave one', async () => {
  const log = new ArrayRaft();
  const snapshots = {
    lend: () => null,
    holdFor: () => undefined,
  } as unknown as RouteParts['snapshots'];
  const { send, records } = await serve(undefined, { log, snapshots });
  for (const file of [0, 1, 2]) {
    await send('/status', alice);
    await send('/backup', alice, { name: 'nightly', index: file, provenAt: null });
    await send('/warm', alice, { node: 'n2' });
    await send('/replay', alice, { decision: null });
    await send('/log?first=1', alice);
    await send(`/snapshot?index=7&takenAt=now&file=${file}`, alice);
  }
  await send('/log?first=2', alice);
  expect(await records()).toMatchObject([
    { statement: 'GET /log: Log from index 1', outcome: 'ok' },
    { statement: 'GET /snapshot: Download of the snapshot at index 7', outcome: 'refused' },
    { statement: 'GET /log: Log from index 2' },
  ]);
});

test('a streamed answer is recorded with the outcome of its last line', async () => {
  const comparison: Partial<CheckHost> = {
    check: () => Promise.resolve({ outcome: 'equal' } as CheckReport),
    keep: () => Promise.reject(new Error('n1 is not the primary')),
  };
  const { send, records } = await serve(undefined, { comparison: comparison as CheckHost });
  await send('/check', alice, { tables: [] });
  expect(await send('/repair', alice, { keep: 'n1' })).toBe(200);
  expect(await records()).toMatchObject([
    { statement: 'POST /check: Comparison of the nodes', outcome: 'ok' },
    { statement: 'POST /repair: Repair that keeps the data of n1', outcome: 'failed' },
  ]);
});
