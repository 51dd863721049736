import { afterEach, expect, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { silentLogger } from '../../../base/logger.ts';
import { fetchCluster, fetchLatency } from '../../../cli/client/admin-client.ts';
import { runTransfer } from '../../../cli/commands/admin.ts';
import { requestTransfer } from '../../../cli/transfer/request-transfer.ts';
import type { SnapshotRequestResult } from '../../../mysql-bridge/storage/snapshot/snapshot-schedule.ts';
import type { AdminServer } from '../../../node/admin/admin-server.ts';
import { HttpClusterLink } from '../../../node/admin/client/http-cluster-link.ts';
import type { AdminAccess } from '../../../node/admin/request-guard.ts';
import { announceExit } from '../../../node/cluster/exit-reason.ts';
import type { LocalMember, TransferReport } from '../../../node/cluster/local-member.ts';
import type { MemberReport, MemberRequest } from '../../../node/cluster/member-change.ts';
import type { LatencyReport } from '../../../node/cluster/status/latency-report.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import type {
  StatementRequest,
  SuspectStatement,
} from '../../../node/cluster/status/suspect-statement.ts';
import type { ListedSession, SessionList } from '../../../proxy/index.ts';
import { nodeId, term } from '../../../raft/core/types.ts';
import { adminServer } from '../../support/admin-server.ts';
import { latencyReport } from '../../support/latency-report.ts';
import { lowPort } from '../../support/low-port.ts';
import { testAccess } from '../../support/node-credentials.ts';
import { nodeStatus } from '../../support/node-status.ts';
import { requestMemberChange } from '../../support/request-member-change.ts';

const host = '127.0.0.1';
const password = 'admin-password';
const authorization = `Bearer ${password}`;
const account = () => ({ user: 'administrator', password: 'chosen by hand' });
const accessOf = async (node: string): Promise<AdminAccess> => ({
  ...(await testAccess(node, { password })),
  account,
});
const opened: AdminServer[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((server) => server.close()));
});

class FakeHost implements LocalMember {
  counted: Partial<LatencyReport> = {};
  readonly asked: (string | null)[] = [];
  /** The node that serves as soon as this one has handed over. */
  successor: FakeHost | null = null;
  current: NodeStatus;

  constructor(current: NodeStatus) {
    this.current = current;
  }

  status(): NodeStatus {
    return this.current;
  }

  latency(): LatencyReport {
    return latencyReport({ node: this.current.node, ...this.counted });
  }

  sessions(): Promise<SessionList> {
    const session: ListedSession = {
      connectionId: 7,
      user: this.current.node,
      client: '10.0.0.5:1234',
      port: 'read-write',
      isSecure: true,
      busyMs: null,
      ageMs: 9,
    };
    return Promise.resolve({ sessions: [session], total: 1 });
  }

  readonly changes: MemberRequest[] = [];
  readonly heeded: StatementRequest[] = [];

  suspects(): Promise<readonly SuspectStatement[]> {
    return Promise.resolve([]);
  }

  applyStatementRequest(request: StatementRequest): void {
    this.heeded.push(request);
  }

  takeSnapshot(): SnapshotRequestResult {
    return { outcome: 'begun', reason: '' };
  }

  changeMembers(request: MemberRequest): Promise<MemberReport> {
    this.changes.push(request);
    return Promise.resolve({ outcome: 'changed', reason: `by ${this.current.node}` });
  }

  transfer(target: string | null): Promise<TransferReport> {
    this.asked.push(target);
    const { node } = this.current;
    if (this.successor !== null) {
      const leader = nodeStatus({ node: 'n2', raft: { role: 'leader', term: term(4) } });
      this.successor.current = { ...leader, proxy: { ...leader.proxy, isGateOpen: true } };
    }
    return Promise.resolve({
      outcome: 'handed-over',
      reason: '',
      from: node,
      to: target,
      durationMs: 5,
    });
  }
}

interface Pair {
  readonly n1: FakeHost;
  readonly n2: FakeHost;
  readonly ports: { readonly n1: number; readonly n2: number };
}

/** Two members of whom n1 leads; n1's admin server runs only when asked for. */
async function pair({ isLeaderUp = true } = {}): Promise<Pair> {
  const ports = { n1: await lowPort(), n2: await lowPort() };
  const members = [
    { id: 'n1', host, adminPort: ports.n1 },
    { id: 'n2', host, adminPort: ports.n2 },
  ];
  const n1 = new FakeHost(nodeStatus({ node: 'n1', raft: { role: 'leader' } }));
  const n2 = new FakeHost(nodeStatus({ node: 'n2' }));
  n1.successor = n2;
  const start = async (self: 'n1' | 'n2', node: FakeHost): Promise<void> => {
    const listen = { host, port: ports[self] };
    const server = adminServer({
      listen,
      self,
      members,
      access: await accessOf(self),
      local: node,
      logger: silentLogger,
    });
    opened.push(server);
    await server.open();
  };
  if (isLeaderUp) await start('n1', n1);
  await start('n2', n2);
  return { n1, n2, ports };
}

function get(port: number, path: string): Promise<Response> {
  return fetch(`http://${host}:${port}${path}`);
}

function post(port: number, body: string, type = 'application/json'): Promise<Response> {
  const init = { method: 'POST', headers: { 'content-type': type, authorization }, body };
  return fetch(`http://${host}:${port}/transfer`, init);
}

test('health says that the process runs', async () => {
  const { ports } = await pair();
  const response = await get(ports.n2, '/health');
  expect([response.status, await response.json()]).toEqual([200, { status: 'alive' }]);
});

test('a node is ready while a leader is known and its MySQL serves, and only then', async () => {
  const { n2, ports } = await pair();
  const ready = async (): Promise<unknown> => {
    const response = await get(ports.n2, '/ready');
    return [response.status, await response.json()];
  };
  expect(await ready()).toEqual([200, { ready: true, role: 'replica' }]);
  n2.current = nodeStatus({ raft: { leaderId: null } });
  expect(await ready()).toEqual([503, { ready: false, role: 'replica' }]);
  n2.current = nodeStatus({ mysql: { health: 'degraded', role: 'joining' } });
  expect(await ready()).toEqual([503, { ready: false, role: 'joining' }]);
  n2.current = { ...nodeStatus(), drain: 'drained' };
  expect(await ready()).toEqual([503, { ready: false, role: 'replica' }]);
});

test('a rollout can wait until a ready node has caught up, and votes', async () => {
  const { n2, ports } = await pair();
  const answers = (change: Parameters<typeof nodeStatus>[0]): Promise<number[]> => {
    n2.current = nodeStatus({ mysql: { hasCaughtUp: true }, ...change });
    const queries = ['', '?caughtUp=true', '?voter=true'];
    return Promise.all(
      queries.map(async (query) => (await get(ports.n2, `/ready${query}`)).status),
    );
  };

  expect(await answers({})).toEqual([200, 200, 200]);
  expect(await answers({ mysql: { hasCaughtUp: false } })).toEqual([200, 503, 200]);
  expect(await answers({ raft: { memberKind: 'learner' } })).toEqual([200, 200, 503]);
  expect(await answers({ raft: { waitsFor: [] } })).toEqual([200, 200, 503]);
  expect((await get(ports.n2, '/ready?caughtUp=yes')).status).toBe(400);
});

test('a load balancer can tell the nodes of its cluster from those of another', async () => {
  const { ports } = await pair();
  expect((await get(ports.n2, `/ready?role=replica&member=${host}`)).status).toBe(200);
  expect((await get(ports.n2, '/ready?member=db-0.db-peers.staging')).status).toBe(503);
});

test('GET /status returns the status of the node', async () => {
  const { n2, ports } = await pair();
  expect(await (await get(ports.n2, '/status')).json()).toEqual(n2.current);
});

test('GET /cluster returns the status of every member', async () => {
  const { n1, n2, ports } = await pair();
  expect(await fetchCluster({ host, port: ports.n2 })).toEqual({
    summary: expect.objectContaining({ areWritesPossible: false }),
    askedNode: 'n2',
    nodes: [
      { kind: 'reached', id: 'n1', status: n1.current },
      { kind: 'reached', id: 'n2', status: n2.current },
    ],
  });
});

test('a member that does not answer is shown as unreachable, with its address and the reason', async () => {
  const { ports } = await pair({ isLeaderUp: false });
  const { nodes } = await fetchCluster({ host, port: ports.n2 });
  expect(nodes[0]).toEqual({
    kind: 'unreachable',
    id: 'n1',
    address: `${host}:${ports.n1}`,
    reason: expect.stringContaining('ECONNREFUSED'),
  });
});

test('metrics are Prometheus text with the current values', async () => {
  const { n2, ports } = await pair();
  n2.current = nodeStatus({ mysql: { unackedTransactions: 42 } });
  const response = await get(ports.n2, '/metrics');
  expect(response.headers.get('content-type')).toContain('text/plain');
  const lines = (await response.text()).split('\n');
  expect(lines).toContain('# TYPE binraft_raft_term gauge');
  expect(lines).toContain('binraft_raft_term 3');
  expect(lines).toContain('binraft_raft_is_leader 0');
  expect(lines).toContain('binraft_mysql_is_healthy 1');
  expect(lines).toContain('binraft_mysql_unacked_transactions 42');
  expect(lines).toContain('binraft_proxy_held_responses 7');
  // This node has not polled the cluster, and 0 would mean that no writes are possible.
  expect(lines.filter((line) => line.startsWith('binraft_cluster_'))).toEqual([]);
});

test('a transfer asked of any node is carried out by the leader', async () => {
  const { n1, n2, ports } = await pair();
  const report = await requestTransfer({ host, port: ports.n2, authorization }, 'n2');
  expect(report).toMatchObject({ outcome: 'handed-over', from: 'n1', to: 'n2' });
  expect(n1.asked).toEqual(['n2']);
  expect(n2.asked).toEqual([]);
});

test('the leader chooses the target of a transfer that names none', async () => {
  const { n1, ports } = await pair();
  await requestTransfer({ host, port: ports.n1, authorization }, null);
  expect(n1.asked).toEqual([null]);
});

test('a transfer to a node that a reader holds up is refused with the account, and changes nothing', async () => {
  const { n1, n2, ports } = await pair();
  const heldBy = 'a session of app (connection 7) holds rows of shop.orders';
  n2.current = nodeStatus({ node: 'n2', mysql: { heldBy } });
  const report = await requestTransfer({ host, port: ports.n1, authorization }, 'n2');
  expect(report).toMatchObject({ outcome: 'refused', reason: expect.stringContaining(heldBy) });
  expect(n1.asked).toEqual([]);
});

test('a transfer to the node that leads already is refused', async () => {
  const { n1, ports } = await pair();
  const report = await requestTransfer({ host, port: ports.n2, authorization }, 'n1');
  expect(report).toMatchObject({ outcome: 'refused', reason: 'n1 leads already' });
  expect(n1.asked).toEqual([]);
});

test.each([
  ['an unknown node', '{"target": "n9"}', 'application/json', 400],
  ['a number', '{"target": 2}', 'application/json', 400],
  ['no target', '{}', 'application/json', 400],
  ['an array', '[]', 'application/json', 400],
  ['null', 'null', 'application/json', 400],
  ['bad JSON', '{"target": ', 'application/json', 400],
  ['nothing', '', 'application/json', 400],
  ['another type', 'target=n2', 'application/x-www-form-urlencoded', 415],
  ['too much', JSON.stringify({ target: 'n'.repeat(20_000) }), 'application/json', 413],
])('a transfer with %s is refused with our code', async (_what, body, type, status) => {
  const { n1, n2, ports } = await pair();
  const response = await post(ports.n2, body, type);
  expect([response.status, await response.json()]).toEqual([
    status,
    { code: 'ADMIN_BAD_REQUEST', message: expect.any(String) },
  ]);
  expect([...n1.asked, ...n2.asked]).toEqual([]);
});

test('the refusal of an unknown node lists the members', async () => {
  const { ports } = await pair();
  const refused = requestTransfer({ host, port: ports.n2, authorization }, 'n9');
  await expect(refused).rejects.toMatchObject({
    code: 'ADMIN_REFUSED',
    message: expect.stringContaining('nodes are n1, n2'),
  });
});

test('the refusal of an unknown route lists the routes', async () => {
  const { ports } = await pair();
  const response = await get(ports.n2, '/statsu');
  expect(response.status).toBe(404);
  expect(await response.json()).toMatchObject({
    code: 'ADMIN_BAD_REQUEST',
    message: expect.stringContaining('/status'),
  });
});

test('when the leader does not answer, the outcome of a transfer is unknown, and the command says so', async () => {
  const { ports } = await pair({ isLeaderUp: false });
  const address = { host, port: ports.n2, authorization };
  expect(await requestTransfer(address, 'n2')).toMatchObject({
    outcome: 'unknown',
    from: 'n1',
    reason: expect.stringContaining('the leader n1 did not answer'),
  });
  const terminal = { hasColours: false, line: () => undefined, progress: () => undefined };
  const warming = { warmMs: 1000, clock: new SystemClock() };
  await expect(runTransfer(address, 'n2', terminal, warming)).rejects.toMatchObject({
    code: 'ADMIN_TRANSFER_FAILED',
    message: expect.stringContaining('unknown'),
    retryable: false,
  });
});

test('two nodes that each take the other for the leader do not pass a transfer back and forth', async () => {
  const { n1, n2, ports } = await pair();
  n1.current = nodeStatus({ node: 'n1', raft: { leaderId: nodeId('n2') } });
  await requestTransfer({ host, port: ports.n2, authorization }, null);
  expect([n1.asked, n2.asked]).toEqual([[null], []]);
});

test('the latency routes return the counts of one node, and of every member that answers', async () => {
  const { n1, n2, ports } = await pair();
  n1.counted = { logWrite: { count: 1, sumUs: 90, buckets: [[96, 1]] } };
  expect(await (await get(ports.n2, '/latency')).json()).toEqual(n2.latency());
  expect(await fetchLatency({ host, port: ports.n2 })).toEqual({
    askedNode: 'n2',
    nodes: [
      { kind: 'reached', id: 'n1', report: n1.latency() },
      { kind: 'reached', id: 'n2', report: n2.latency() },
    ],
  });

  const alone = await pair({ isLeaderUp: false });
  expect((await fetchLatency({ host, port: alone.ports.n2 })).nodes[0]).toMatchObject({
    kind: 'unreachable',
    id: 'n1',
    reason: expect.stringContaining('ECONNREFUSED'),
  });
});

test('metrics have the stages of commits as histograms: cumulative buckets, sum and count in seconds', async () => {
  const { n2, ports } = await pair();
  const { stages } = n2.latency();
  const counted: LatencyReport['logWrite'] = {
    count: 4,
    sumUs: 70_000_300,
    buckets: [
      [64, 1],
      [68, 2],
      [69_000_000, 1],
    ],
  };
  n2.counted = { stages: { ...stages, 'propose-to-quorum': counted }, logWrite: counted };
  const lines = (await (await get(ports.n2, '/metrics')).text()).split('\n');
  const stage = 'binraft_commit_stage_seconds';
  expect(lines).toEqual(
    expect.arrayContaining([
      `# TYPE ${stage} histogram`,
      `${stage}_bucket{stage="propose-to-quorum",le="0.000064"} 1`,
      `${stage}_bucket{stage="propose-to-quorum",le="0.000128"} 3`,
      `${stage}_bucket{stage="propose-to-quorum",le="67.108864"} 3`,
      `${stage}_bucket{stage="propose-to-quorum",le="+Inf"} 4`,
      `${stage}_sum{stage="propose-to-quorum"} 70.0003`,
      `${stage}_count{stage="propose-to-quorum"} 4`,
      `${stage}_count{stage="ack-to-client"} 0`,
      'binraft_log_write_seconds_bucket{le="0.000064"} 1',
      'binraft_log_write_seconds_count 4',
    ]),
  );
});

test('a change of members is carried out by the leader, whoever is asked, and needs the password', async () => {
  const { n1, n2, ports } = await pair();
  const change = { kind: 'remove', node: 'n2' } as const;

  const report = await requestMemberChange({ host, port: ports.n2, password }, change);
  const refused = requestMemberChange({ host, port: ports.n2, password: 'another' }, change);

  await expect(refused).rejects.toThrow('Authorization: Bearer');
  expect(report).toEqual({ outcome: 'changed', reason: 'by n1' });
  expect(n1.changes).toEqual([change]);
  expect(n2.changes).toEqual([]);
});

test('a change of members whose leader does not answer is unknown, not failed', async () => {
  const { n2, ports } = await pair({ isLeaderUp: false });
  const change = { kind: 'add', node: 'n2' } as const;

  const report = await requestMemberChange({ host, port: ports.n2, password }, change);

  expect(report).toEqual({ outcome: 'unknown', reason: expect.stringContaining('ECONNREFUSED') });
  expect(n2.changes).toEqual([]);
});

test.for([
  '{"remove":"n9"}',
  '{"remove":7}',
  '{"elect":"n2"}',
  '{"add":"n1","remove":"n2"}',
  '[]',
  'null',
])('a change of members that makes no sense is refused, and changes nothing: %s', async (body) => {
  const { n1, ports } = await pair();
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${password}` };

  const response = await fetch(`http://${host}:${ports.n1}/members`, {
    method: 'POST',
    headers,
    body,
  });

  expect(response.status).toBe(400);
  expect(await response.json()).toMatchObject({
    code: 'ADMIN_BAD_REQUEST',
    message: expect.stringContaining('nodes are n1, n2'),
  });
  expect(n1.changes).toEqual([]);
});

test('the exit reason of a node is in the status of the others until it answers again', async () => {
  const { n1, ports } = await pair({ isLeaderUp: false });
  const others = [{ id: 'n2', host, adminPort: ports.n2 }];
  const words = { code: 'PORT_TAKEN', message: 'port 7101 is taken' };
  await announceExit(
    others,
    { node: 'n1', ...words },
    new HttpClusterLink(await accessOf('n4'), new SystemClock()),
  );
  expect((await fetchCluster({ host, port: ports.n2 })).nodes[0]).not.toHaveProperty('lastWords');
  await announceExit(
    others,
    { node: 'n1', ...words },
    new HttpClusterLink(await accessOf('n1'), new SystemClock()),
  );
  expect((await fetchCluster({ host, port: ports.n2 })).nodes[0]).toMatchObject({
    lastWords: words,
  });

  const members = [{ id: 'n1', host, adminPort: ports.n1 }];
  const listen = { host, port: ports.n1 };
  const server = adminServer({
    listen,
    self: 'n1',
    members,
    access: await accessOf('n1'),
    local: n1,
    logger: silentLogger,
  });
  opened.push(server);
  await server.open();
  expect((await fetchCluster({ host, port: ports.n2 })).nodes[0]?.kind).toBe('reached');
  await server.close();
  const gone = (await fetchCluster({ host, port: ports.n2 })).nodes[0];
  expect(gone).toMatchObject({ kind: 'unreachable', lastSeen: { files: null } });
  expect(gone).not.toHaveProperty('lastWords');
});

test('a port that is taken is a fatal error with its own code', async () => {
  const { ports } = await pair();
  const listen = { host, port: ports.n2 };
  const second = adminServer({
    listen,
    self: 'n2',
    members: [],
    access: await accessOf('n2'),
    local: new FakeHost(nodeStatus()),
    logger: silentLogger,
  });
  opened.push(second);
  await expect(second.open()).rejects.toMatchObject({ code: 'PORT_TAKEN' });
});

test('when the leader fails at a change of members, what became of it is unknown', async () => {
  const { n1, ports } = await pair();
  n1.changeMembers = () => Promise.reject(new Error('out of order'));
  const address = { host, port: ports.n2, password };
  const report = await requestMemberChange(address, { kind: 'add', node: 'n2' });
  expect(report).toEqual({
    outcome: 'unknown',
    reason: 'the leader n1 answered with HTTP status 500',
  });
});

test('a snapshot that names no node is taken by a replica, whichever node is asked', async () => {
  const { n1, ports } = await pair();
  n1.current = nodeStatus({ node: 'n1', mysql: { role: 'primary' } });
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${password}` };
  const request = { method: 'POST', headers, body: '{"node":null}' };
  for (const port of [ports.n1, ports.n2]) {
    const response = await fetch(`http://${host}:${port}/snapshot`, request);
    expect(await response.json()).toEqual({ outcome: 'begun', reason: '', node: 'n2' });
  }
});
