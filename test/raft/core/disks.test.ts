import { expect, test } from 'vitest';
import type { DiskId } from '../../../raft/core/disk.ts';
import { type Member, type Membership, voterMember } from '../../../raft/core/membership.ts';
import type { Introduction, Message } from '../../../raft/core/messages.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { id as entryId, LoneNode, type LoneNodeOptions, membershipEntry } from '../lone-node.ts';

// Disk ids, seen from n1: what it reports, whose responses it counts, and when it may vote (H27).

const own = disk('1');
const three = ['n1', 'n2', 'n3'];

function disk(digit: string): DiskId {
  return digit.repeat(32) as DiskId;
}

function membership(disks: Readonly<Record<string, string>>): Membership {
  const incoming = Object.entries(disks).map(
    ([id, digit]): Member => ({ ...voterMember(nodeId(id)), disk: disk(digit) }),
  );
  return { incoming, outgoing: [] };
}

const bootstrapped = membership({ n1: '1', n2: '2', n3: '3' });

function node(options: LoneNodeOptions & { readonly isNew?: boolean } = {}): LoneNode {
  const { isNew = true, ...others } = options;
  return new LoneNode({
    term: others.memberships?.length ? 1 : 0,
    ...others,
    config: { ...others.config, disk: { id: own, isNew } },
  });
}

function introduction(digit: string, more: Partial<Introduction> = {}): Introduction {
  return {
    kind: 'introduction',
    term: term(0),
    disk: { id: disk(digit), isNew: true },
    incarnation: 1,
    persistedIndex: logIndex(0),
    stage: 'ready',
    mayVote: false,
    firstMembership: null,
    ...more,
  };
}

const question: Message = {
  kind: 'pre-vote-request',
  term: term(9),
  last: { term: term(8), index: logIndex(100) },
  appliedIndex: logIndex(100),
};

/** Whether the node grants a pre-vote for the longest log, long after its last leader. */
function votes(of: LoneNode): boolean {
  of.tick(20);
  of.persist();
  of.takeSent();
  of.receive('n2', question);
  return of
    .takeSent()
    .some(({ message }) => message.kind === 'pre-vote-response' && message.granted);
}

test('a cluster is bootstrapped only when every member has reported an empty disk', () => {
  const n1 = node();
  n1.receive('n2', introduction('2'));
  n1.tick();
  expect(n1.status.lastIndex).toBe(0);
  expect(votes(n1)).toBe(false);

  n1.receive('n3', introduction('3'));
  n1.tick();

  expect(n1.status.lastIndex).toBe(1);
  expect(n1.status.membership).toEqual(bootstrapped);
  expect(votes(n1)).toBe(true);
});

test('a node with an empty disk in a cluster that has data waits, and does not vote', () => {
  const n1 = node();
  n1.receive(
    'n2',
    introduction('2', { stage: 'born', mayVote: true, firstMembership: bootstrapped }),
  );
  n1.receive('n3', introduction('3'));
  n1.tick(200);

  // The bootstrap entry that n2 remembers lists this disk, so n1 adopts it.
  expect(n1.status.lastIndex).toBe(1);

  const replaced = node();
  const other = membership({ n1: '7', n2: '2', n3: '3' });
  replaced.receive(
    'n2',
    introduction('2', { stage: 'born', mayVote: true, firstMembership: other }),
  );
  replaced.receive('n3', introduction('3'));
  replaced.tick(200);
  expect(replaced.status.lastIndex).toBe(0);
  expect(replaced.status.role).toBe('follower');
  expect(votes(replaced)).toBe(false);
});

test.each([
  ['names this disk', [bootstrapped], true, true],
  ['names another disk', [membership({ n1: '7', n2: '2', n3: '3' })], true, false],
  [
    'named this disk, and names another since',
    [bootstrapped, membership({ n1: '7', n2: '2' })],
    true,
    true,
  ],
  ['is from before disks had names, as this disk is', [], false, true],
  ['is from before disks had names, and this disk is new', [], true, false],
] as const)('with a log that %s a node votes or does not', (_, memberships, isNew, isAllowed) => {
  const terms = memberships.length === 0 ? [1] : [];
  const n1 = node({ term: 1, terms, memberships, isNew });

  expect(votes(n1)).toBe(isAllowed);
});

test('an uncommitted configuration does not admit a disk', () => {
  const admitted = membership({ n1: '1', n2: '2', n3: '3' });
  const before = membership({ n1: '7', n2: '2', n3: '3' });
  const n1 = node({ memberships: [before, admitted] });

  expect(votes(n1)).toBe(false);
});

test('without disk ids, members are identified only by their node ids', () => {
  expect(votes(new LoneNode({ voters: three }))).toBe(true);
});

test('an emptied node whose settings omit the other members does not bootstrap a second cluster', () => {
  const n1 = node({ voters: ['n1'], config: { bootstrapTicks: 10 } });
  n1.tick(9);
  expect(n1.status.lastIndex).toBe(0);

  n1.receive('n2', introduction('2', { stage: 'born', mayVote: true, firstMembership: null }));
  n1.tick(200);

  expect(n1.status.lastIndex).toBe(0);
  expect(n1.status).toMatchObject({ role: 'follower', waitsFor: [] });
});

test('a single node that no cluster contacts bootstraps itself', () => {
  const n1 = node({ voters: ['n1'], config: { bootstrapTicks: 10 } });
  n1.tick(10);
  n1.persist();
  n1.tick(100);
  n1.persist();

  expect(n1.status).toMatchObject({ role: 'leader', waitsFor: null });
});

test('a member that was added and then emptied knows nobody, and introduces itself to the leader', () => {
  const n1 = node({ voters: [], term: 0 });
  n1.receiveAppend('n2', { term: 3, previous: entryId(3, 40), commitIndex: logIndex(40) });
  n1.takeSent();

  n1.tick(20);
  n1.persist();

  expect(n1.takeSent()).toContainEqual({
    to: 'n2',
    message: expect.objectContaining({ kind: 'introduction', mayVote: false }),
  });
});

test('a learner gets its vote once the configuration names its disk', () => {
  const n1 = node({ memberships: [bootstrapped] });
  n1.leadReady(['n2']);
  const added: Member = { ...voterMember(nodeId('n4')), kind: 'learner', promotion: 'voter' };
  n1.change(1, { kind: 'add', member: added });
  const kindOfFourth = () => n1.status.membership.incoming.find(({ id }) => id === 'n4')?.kind;

  goOn(n1, 200);
  expect(kindOfFourth()).toBe('learner');

  n1.receive('n4', introduction('4', { stage: 'born' }));
  goOn(n1, 20);
  expect(kindOfFourth()).toBe('voter');
  expect(n1.status.membership.incoming).toContainEqual({
    ...voterMember(nodeId('n4')),
    disk: disk('4'),
  });
});

test('a learner is promoted only once its log alone lets it vote, as after a restart', () => {
  const n1 = node({ memberships: [bootstrapped] });
  n1.leadReady(['n2']);
  const added: Member = { ...voterMember(nodeId('n4')), kind: 'learner', promotion: 'voter' };
  n1.change(1, { kind: 'add', member: added });
  goOn(n1, 200);
  n1.takeEffectsOf('membership-changed');
  const fourth = (): readonly string[] =>
    n1
      .takeEffectsOf('membership-changed')
      .flatMap(({ membership: { incoming } }) => incoming.filter(({ id }) => id === 'n4'))
      .map((member) => `${member.kind} ${member.disk?.[0]}`);

  n1.receive('n4', introduction('4', { stage: 'born' }));
  goOn(n1, 5, ['n2', 'n3']);
  expect(fourth()).toEqual(['learner 4']);

  goOn(n1, 100);
  expect(fourth()).toEqual(['learner 4', 'voter 4', 'voter 4']);
});

test('a member with a new disk is admitted only after proposals that belong together (G9)', () => {
  const n1 = node({ memberships: [bootstrapped] });
  n1.leadReady(['n2']);
  n1.step({ kind: 'propose', payloads: [Uint8Array.of(1)], hasMore: true });
  n1.receive('n3', introduction('7'));
  goOn(n1, 20);
  const { lastIndex, membershipIndex } = n1.status;

  n1.propose('the rest');

  expect(membershipIndex).toBe(1);
  expect(n1.status.membershipIndex).toBe(lastIndex + 2);
});

/** The others acknowledge all that the leader writes. */
function goOn(leader: LoneNode, ticks: number, others = ['n2', 'n3', 'n4']): void {
  for (let tick = 0; tick < ticks; tick += 1) {
    leader.tick();
    leader.persist();
    for (const { readRound } of leader.takeSentOf('append-request').slice(-1)) {
      for (const other of others) {
        leader.acknowledge(other, leader.status.lastIndex, readRound);
      }
    }
  }
}

test.each([
  ['an empty data directory', '7'],
  ['an old copy of its data directory', '2'],
])('a member with %s has forgotten later terms, and confirms no leadership', (_, digit) => {
  const n1 = node({ memberships: [bootstrapped] });
  n1.leadReady(['n2']);
  n1.receive('n2', introduction(digit, { stage: 'born' }));
  const { quorumRound } = n1.status;
  n1.receive('n3', introduction('3', { stage: 'born' }));
  const trusted = n1.status.peers.filter((peer) => peer.trustedIncarnation !== undefined);
  expect(trusted.map(({ id }) => id)).toEqual(['n3']);

  for (let tick = 0; tick < 100 && n1.status.role === 'leader'; tick += 1) {
    n1.acknowledge('n2', n1.status.lastIndex, n1.status.readRound);
    expect(n1.status.quorumRound).toBeLessThanOrEqual(quorumRound);
    n1.tick();
    n1.persist();
  }

  expect(n1.status.role).toBe('follower');
});

const losses = [
  ['an empty data directory', '7'],
  ['an old copy of its data directory', '2'],
] as const;

/** n1 leads, and n2 has restarted without the entries that it had acknowledged. */
function leaderAfterLoss(digit: string): LoneNode {
  const n1 = node({ memberships: [bootstrapped] });
  n1.receive('n2', introduction('2'));
  n1.leadReady(['n2']);
  n1.receive('n2', introduction(digit, { incarnation: 2 }));
  return n1;
}

/** n3 leads for one term, in which it demotes and readmits n2. */
function readmitElsewhere(n1: LoneNode, digit: string): void {
  const { term: last, lastIndex } = n1.status;
  const admitted = membership({ n1: '1', n2: digit, n3: '3' });
  const incoming = admitted.incoming.map(
    (member): Member => (member.id === 'n2' ? { ...member, kind: 'learner' } : member),
  );
  n1.receiveAppend('n3', {
    term: last + 1,
    previous: entryId(last, lastIndex),
    entries: [{ incoming, outgoing: [] }, admitted].map((one, position) =>
      membershipEntry(one, entryId(last + 1, lastIndex + 1 + position)),
    ),
    commitIndex: logIndex(lastIndex + 2),
  });
  n1.persist();
}

test('a node that may not vote yet confirms no round of any leader', () => {
  const n1 = node();
  n1.receiveAppend('n2', { term: 2, previous: entryId(2, 9), readRound: 5 });
  n1.persist();

  expect(n1.takeSentOf('append-response')).toMatchObject([{ readRound: 0 }]);
});

test.each(losses)(
  'a member with %s counts again once another leader has readmitted it',
  (_, digit) => {
    const n1 = leaderAfterLoss(digit);
    readmitElsewhere(n1, digit);
    const { membershipIndex } = n1.status;

    n1.leadReady(['n2']);
    n1.propose('x');
    goOn(n1, 100, ['n2']);

    const { lastIndex: commitIndex, readRound: quorumRound } = n1.status;
    expect(n1.status).toMatchObject({ role: 'leader', membershipIndex, commitIndex, quorumRound });
    expect(n1.status.peers[0]?.trustedIncarnation).toBe(2);
  },
);

test('a voter is not demoted for a disk that it reported before it was readmitted', () => {
  const n1 = node({ memberships: [bootstrapped] });
  n1.receive('n2', introduction('2'));
  readmitElsewhere(n1, '7');
  const { membershipIndex } = n1.status;

  n1.leadReady(['n3']);
  goOn(n1, 20, ['n3']);

  expect(n1.status.membershipIndex).toBe(membershipIndex);
});

test.each(losses)('a member with %s does not count after another restart', (_, digit) => {
  const n1 = leaderAfterLoss(digit);
  const { commitIndex, quorumRound } = n1.status;

  n1.receive('n2', introduction(digit, { incarnation: 3 }));
  n1.propose('x');
  goOn(n1, 10, ['n2']);

  expect(n1.status).toMatchObject({ commitIndex, quorumRound });
});

test.each(losses)('a member with %s does not count while its demotion must wait', (_, digit) => {
  const n1 = leaderAfterLoss(digit);
  const { commitIndex, quorumRound } = n1.status;

  n1.propose('x');
  n1.step({ kind: 'propose', payloads: [Uint8Array.of(1)], hasMore: true });
  goOn(n1, 10, ['n2']);

  expect(n1.status).toMatchObject({ commitIndex, quorumRound });
});

test.each([
  ['empty data directories', '8', '9'],
  ['old copies', '4', '5'],
])('two of five members with %s are readmitted only by the three others', (_, fourth, fifth) => {
  const intact = { n1: '1', n2: '2', n3: '3' };
  const n1 = node({ memberships: [membership({ ...intact, n4: '4', n5: '5' })] });
  n1.leadReady(['n2', 'n4', 'n5']);
  const { commitIndex, quorumRound } = n1.status;
  n1.receive('n4', introduction(fourth));
  n1.receive('n5', introduction(fifth));

  // The lost disks may have elected n3.
  n1.propose('x');
  goOn(n1, 10, ['n2', 'n4', 'n5']);
  expect(n1.status).toMatchObject({ commitIndex, quorumRound });

  goOn(n1, 200, ['n2', 'n3', 'n4', 'n5']);
  expect(n1.status.membership).toEqual(membership({ ...intact, n4: fourth, n5: fifth }));
  expect(n1.status.commitIndex).toBe(n1.status.lastIndex);
});

test('an emptied member does not count in a log of version 0.1.0a, which has no disk ids', () => {
  const n1 = node({ term: 1, terms: [1], isNew: false });
  n1.leadReady(['n3']);
  const { commitIndex, quorumRound } = n1.status;

  n1.receive('n2', introduction('7'));
  n1.propose('x');
  goOn(n1, 10, ['n2']);

  expect(n1.status).toMatchObject({ commitIndex, quorumRound });
  expect(n1.status.peers[0]?.trustedIncarnation).toBeUndefined();
});

test('a learner that would not count is not promoted into a majority that needs it', () => {
  const added: Member = { ...voterMember(nodeId('n2')), kind: 'learner', promotion: 'voter' };
  const silent: Member = { ...voterMember(nodeId('n3')), kind: 'learner' };
  const n1 = node({
    term: 1,
    terms: [1],
    isNew: false,
    members: [voterMember(nodeId('n1')), added, silent],
  });
  n1.leadReady([]);
  n1.receive('n2', introduction('2'));
  const kindOfAdded = (): unknown => n1.status.peers.find(({ id }) => id === added.id)?.kind;

  // A log without disk ids gets them only when every member has reported its disk.
  goOn(n1, 100, ['n2']);
  expect([n1.status.role, kindOfAdded()]).toEqual(['leader', 'learner']);

  n1.receive('n3', introduction('3'));
  goOn(n1, 100, ['n2']);
  expect([n1.status.role, kindOfAdded()]).toEqual(['leader', 'voter']);
});

test.each([
  ["the leader's term counts", 2, true],
  ['an earlier term is an old copy, however long its log', 1, false],
])('a member that restarts in %s', (_, ofTerm, isCounted) => {
  const n1 = node({ memberships: [bootstrapped] });
  n1.leadReady(['n2']);

  n1.receive('n2', introduction('2', { term: term(ofTerm), persistedIndex: n1.status.lastIndex }));
  goOn(n1, 10, ['n2']);

  expect(n1.status.quorumRound > 0).toBe(isCounted);
});
