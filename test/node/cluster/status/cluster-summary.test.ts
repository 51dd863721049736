import { expect, test } from 'vitest';
import { summarize } from '../../../../node/cluster/status/cluster-summary.ts';
import type {
  ClusterStatus,
  MemberStatus,
  NodeStatus,
} from '../../../../node/cluster/status/node-status.ts';
import { hasLastServer, withoutMember } from '../../../../node/cluster/status/without-member.ts';
import { emptyMembership, membershipOfVoters } from '../../../../raft/core/membership.ts';
import { logIndex, nodeId, term } from '../../../../raft/core/types.ts';
import { nodeStatus } from '../../../support/node-status.ts';

const nowMs = 300_000;
const ids = ['n1', 'n2', 'n3'].map(nodeId);

interface Change extends Partial<Omit<NodeStatus, 'raft' | 'mysql' | 'proxy'>> {
  readonly raft?: Partial<NodeStatus['raft']>;
  readonly mysql?: Partial<NodeStatus['mysql']>;
  readonly isGateOpen?: boolean;
}

/** One node of three, with these changes to its status. */
function node(id: string, { raft, mysql, isGateOpen = false, ...others }: Change = {}): NodeStatus {
  const membership = membershipOfVoters(ids);
  const status = nodeStatus({
    node: id,
    raft: { id: nodeId(id), leaderId: nodeId('n1'), membership, ...raft },
    ...(mysql !== undefined && { mysql }),
  });
  return { ...status, proxy: { ...status.proxy, isGateOpen }, ...others };
}

/** A leader that is connected to these nodes. */
function leader(id: string, connected: readonly string[], change: Change = {}): NodeStatus {
  const peers = ids
    .filter((peer) => peer !== id)
    .map((peer) => ({
      id: peer,
      kind: 'voter' as const,
      isCaughtUp: null,
      matchIndex: logIndex(8),
      appliedIndex: logIndex(8),
      isConnected: connected.includes(peer),
    }));
  return node(id, {
    isGateOpen: true,
    ...change,
    raft: { role: 'leader', leaderId: nodeId(id), peers, ...change.raft },
    mysql: { role: 'primary', ...change.mysql },
  });
}

function down(id: string, reason = 'connect ECONNREFUSED'): MemberStatus {
  return { kind: 'unreachable', id, address: '10.0.0.3:7305', reason };
}

function clusterOf(...members: readonly (NodeStatus | MemberStatus)[]): ClusterStatus {
  const nodes = members.map((member) =>
    'kind' in member ? member : { kind: 'reached' as const, id: member.node, status: member },
  );
  return { askedNode: 'n1', nodes };
}

test.each<{
  readonly what: string;
  readonly members: readonly (NodeStatus | MemberStatus)[];
  readonly isPossible: boolean;
  readonly survived: number;
  readonly reason?: string;
  readonly problems?: readonly string[];
}>([
  {
    what: 'the primary cannot commit',
    members: [
      leader('n1', ['n2', 'n3'], { mysql: { writeObstacle: 'the disk is full' } }),
      node('n2'),
      node('n3'),
    ],
    isPossible: false,
    survived: 0,
    reason: 'n1 is the primary, but cannot commit: the disk is full',
  },
  {
    what: 'both replicas hang',
    members: [
      leader('n1', ['n2', 'n3']),
      ...['n2', 'n3'].map((id) =>
        node(id, { problems: [{ code: 'server-hangs', text: 'no answer' }] }),
      ),
    ],
    isPossible: true,
    survived: 0,
    problems: ['server-hangs n2', 'server-hangs n3'],
  },
  {
    what: 'all is well',
    members: [leader('n1', ['n2', 'n3']), node('n2'), node('n3')],
    isPossible: true,
    survived: 1,
  },
  {
    what: 'one node is down',
    members: [leader('n1', ['n2']), node('n2'), down('n3')],
    isPossible: true,
    survived: 0,
    problems: ['unreachable n3'],
  },
  {
    what: 'a follower lacks most of the log',
    members: [
      leader('n1', ['n2', 'n3'], { raft: { commitIndex: logIndex(50_000) } }),
      node('n2'),
      node('n3'),
    ],
    isPossible: true,
    survived: 0,
  },
  {
    what: 'two nodes vote, and have no server that could take over',
    members: [
      leader('n1', ['n2', 'n3']),
      node('n2', { mysql: { role: 'backing-off', health: 'down' } }),
      node('n3', { mysql: { role: 'starting', health: 'starting' } }),
    ],
    isPossible: true,
    survived: 0,
    problems: ['stands-still n2', 'stands-still n3'],
  },
  {
    what: 'two nodes are down',
    members: [node('n1', { raft: { leaderId: null } }), down('n2'), down('n3')],
    isPossible: false,
    survived: 0,
    reason: '1 of 3 voting nodes is reachable, 2 are needed',
    problems: ['no-majority n1', 'unreachable n2', 'unreachable n3'],
  },
  {
    what: 'the leader is cut off, and has not noticed',
    members: [leader('n1', []), down('n2'), down('n3')],
    isPossible: false,
    survived: 0,
    reason: '1 of 3 voting nodes is reachable, 2 are needed',
    problems: ['unreachable n2', 'unreachable n3'],
  },
  {
    what: 'two nodes answer, and take no part because their disks are full',
    members: [
      node('n1', { raft: { leaderId: null } }),
      ...['n2', 'n3'].map((id) =>
        node(id, {
          raft: { leaderId: null, membership: emptyMembership },
          mysql: { role: 'waiting', health: 'down' },
          problems: [{ code: 'disk-full', text: 'no room' }],
        }),
      ),
    ],
    isPossible: false,
    survived: 0,
    reason: '1 of 3 voting nodes is reachable, 2 are needed',
    problems: ['disk-full n2', 'disk-full n3'],
  },
  {
    what: 'a leader applies what is left',
    members: [
      leader('n1', ['n2', 'n3'], {
        isGateOpen: false,
        mysql: { role: 'catching-up', reason: 'leader of term 3' },
      }),
      node('n2'),
      node('n3'),
    ],
    isPossible: false,
    survived: 0,
    reason: 'n1 leads, and its MySQL is not ready: catching-up, leader of term 3',
  },
  {
    what: 'two nodes lead',
    members: [leader('n1', ['n2']), node('n2'), leader('n3', [], { raft: { term: term(9) } })],
    isPossible: false,
    survived: 0,
    reason: '1 of 3 voting nodes is reachable, 2 are needed',
    problems: ['two-leaders n3 n1'],
  },
  {
    what: 'one node was given other settings',
    members: [
      leader('n1', ['n2'], { refusals: [{ by: 'n3', reason: 'config-fingerprint' }] }),
      node('n2', { refusals: [{ by: 'n3', reason: 'config-fingerprint' }] }),
      node('n3', {
        raft: { leaderId: null },
        refusals: [
          { by: 'n1', reason: 'config-fingerprint' },
          { by: 'n2', reason: 'config-fingerprint' },
        ],
      }),
    ],
    isPossible: true,
    survived: 0,
    problems: ['refused n3'],
  },
  {
    what: 'one node speaks another version',
    members: [
      leader('n1', ['n2']),
      node('n2'),
      node('n3', { refusals: [{ by: 'n1', reason: 'wire-version, 3 called 4' }] }),
    ],
    isPossible: true,
    survived: 0,
    problems: ['other-version n3'],
  },
  {
    what: 'one node has another secret',
    members: [
      leader('n1', ['n2', 'n3'], { secretCheck: 'a' }),
      node('n2', { secretCheck: 'a' }),
      node('n3', { secretCheck: 'b' }),
    ],
    isPossible: true,
    survived: 1,
    problems: ['other-secret n3'],
  },
  {
    what: 'one node does not have the changed secret yet',
    members: [
      leader('n1', ['n2', 'n3'], { secretCheck: 'b', oldSecretCheck: 'a' }),
      node('n2', { secretCheck: 'b', oldSecretCheck: 'a' }),
      node('n3', { secretCheck: 'a' }),
    ],
    isPossible: true,
    survived: 1,
    problems: ['secret-change n3'],
  },
  {
    what: 'all nodes have the new secret, and one lets go of the old one already',
    members: [
      leader('n1', ['n2', 'n3'], { secretCheck: 'b' }),
      node('n2', { secretCheck: 'b', oldSecretCheck: 'a' }),
      node('n3', { secretCheck: 'b', oldSecretCheck: 'a' }),
    ],
    isPossible: true,
    survived: 1,
    problems: ['secret-change n2 n3'],
  },
  {
    what: 'one node has options of MySQL that the others lack',
    members: [
      leader('n1', ['n2', 'n3'], { sharedOptions: { ft_min_word_len: '3' } }),
      node('n2', { sharedOptions: { ft_min_word_len: '3' } }),
      node('n3', { sharedOptions: {} }),
    ],
    isPossible: true,
    survived: 1,
    problems: ['other-options n3'],
  },
  {
    what: 'options of MySQL are known of two nodes alone, and differ',
    members: [
      leader('n1', ['n2', 'n3'], { sharedOptions: { ft_min_word_len: '3' } }),
      node('n2'),
      node('n3', { sharedOptions: { ft_min_word_len: '4' } }),
    ],
    isPossible: true,
    survived: 1,
    problems: ['other-options n1', 'other-options n3'],
  },
  {
    what: 'a node knows that its secret is wrong, and a full disk is said once',
    members: [
      leader('n1', ['n2', 'n3'], { secretCheck: 'a' }),
      node('n2', { secretCheck: 'a', problems: [{ code: 'disk-full', text: 'full' }] }),
      node('n3', { secretCheck: 'b', problems: [{ code: 'wrong-secret', text: 'wrong' }] }),
    ],
    isPossible: true,
    survived: 1,
    problems: ['disk-full n2', 'wrong-secret n3'],
  },
  {
    what: 'a node has no TLS',
    members: [
      leader('n1', ['n2'], { refusals: [{ by: 'n3', reason: 'no-tls, n3 answers without TLS' }] }),
      node('n2', { refusals: [{ by: 'n3', reason: 'no-tls, n3 answers without TLS' }] }),
      down('n3', 'write EPROTO SSL routines:tls_validate_record_header:wrong version number'),
    ],
    isPossible: true,
    survived: 0,
    problems: ['other-version n3'],
  },
  {
    what: 'a node has a secret by which the others cannot ask it',
    members: [
      leader('n1', ['n2'], { refusals: [{ by: 'n3', reason: 'certificate, of another' }] }),
      node('n2', { refusals: [{ by: 'n3', reason: 'certificate, of another' }] }),
      down('n3', 'unable to verify the first certificate; if'),
    ],
    isPossible: true,
    survived: 0,
    problems: ['other-secret n3'],
  },
  {
    what: 'a node has such a secret, and shows its authority',
    members: [
      leader('n1', ['n2'], { refusals: [{ by: 'n3', reason: 'certificate, of another' }] }),
      node('n2', { refusals: [{ by: 'n3', reason: 'certificate, of another' }] }),
      down('n3', 'self-signed certificate in certificate chain'),
    ],
    isPossible: true,
    survived: 0,
    problems: ['other-secret n3'],
  },
  {
    what: 'a node was removed, and one has a problem',
    members: [
      leader('n1', ['n2']),
      node('n2', { problems: [{ code: 'other', text: 'its disk is slow' }] }),
      node('n3', { raft: { isRemoved: true, memberKind: null } }),
    ],
    isPossible: true,
    survived: 0,
    problems: ['other n2', 'removed n3'],
  },
])('$what', ({ members, isPossible, survived, reason = null, problems = [] }) => {
  const summary = summarize(clusterOf(...members), nowMs);
  expect(summary).toMatchObject({
    areWritesPossible: isPossible,
    failuresSurvived: survived,
    reason,
  });
  expect(summary.problems.map(({ code, nodes }) => [code, ...nodes].join(' '))).toEqual(problems);
});

test('the time of the last change comes from the primary, or from the first node that missed one', () => {
  const since = new Date(7000).toISOString();
  const serving = clusterOf(leader('n1', ['n2'], { mysql: { since } }), node('n2'), down('n3'));
  expect(summarize(serving, nowMs).since).toBe(since);

  const lost = (ms: number) => ({ arePossible: false, since: new Date(ms).toISOString() });
  const raft = { leaderId: null };
  const alone = clusterOf(
    node('n1', { raft, writes: lost(9000) }),
    node('n2', { raft, writes: lost(7000) }),
    down('n3'),
  );
  expect(summarize(alone, nowMs).since).toBe(since);
  expect(summarize(clusterOf(node('n1', { raft }), down('n2')), nowMs).since).toBeNull();
});

const [there, dead] = [
  [node('n2'), node('n3')],
  [node('n2'), down('n3')],
] as const;

test.each([
  { who: 'a third one that runs', id: 'n3', others: there, isPossible: true },
  { who: 'a third one that is dead', id: 'n3', others: dead, isPossible: true },
  { who: 'one of the last two', id: 'n2', others: dead, isPossible: false },
  { who: 'the leader, who hands over first', id: 'n1', others: there, isPossible: true },
  { who: 'the leader, beside a dead one', id: 'n1', others: dead, isPossible: false },
])('without $who writes are possible: $isPossible', ({ id, others, isPossible }) => {
  const connected = others === dead ? ['n2'] : ['n2', 'n3'];
  const after = summarize(withoutMember(clusterOf(leader('n1', connected), ...others), id), nowMs);
  expect(after).toMatchObject({ areWritesPossible: isPossible, failuresSurvived: 0 });
});

test('the only node whose server works is known, though the others vote', () => {
  const rebuilding = (id: string) => node(id, { mysql: { role: 'rebuilding' } });
  const first = leader('n1', ['n2', 'n3']);
  const alone = clusterOf(first, rebuilding('n2'), rebuilding('n3'));
  expect(['n1', 'n2'].filter((id) => hasLastServer(alone, id))).toEqual(['n1']);
  expect(hasLastServer(clusterOf(first, rebuilding('n2'), node('n3')), 'n1')).toBe(false);
});

test.each<[Change, number]>([
  [{ mysql: { takeOverSeconds: 3 } }, 3],
  [{ mysql: { role: 'rebuilding' } }, 9],
  [{ raft: { memberKind: 'learner' } }, 9],
])('a failover waits for the best replica that may lead %#', (third, seconds) => {
  const statuses = [
    leader('n1', ids),
    node('n2', { mysql: { takeOverSeconds: 9 } }),
    node('n3', third),
  ];

  expect(summarize(clusterOf(...statuses), nowMs).takeOverSeconds).toBe(seconds);
});
