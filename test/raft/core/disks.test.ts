import { expect, test } from 'vitest';
import type { DiskId } from '../../../raft/core/disk.ts';
import { type Member, type Membership, voterMember } from '../../../raft/core/membership.ts';
import type { Introduction, Message } from '../../../raft/core/messages.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { id as entryId, LoneNode, type LoneNodeOptions } from '../lone-node.ts';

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
