import { expect, test } from 'vitest';
import { type Member, type Membership, voterMember } from '../../raft/core/membership.ts';
import type { SnapshotMeta } from '../../raft/core/snapshot.ts';
import { type EntryId, logIndex, type NodeId, nodeId, term } from '../../raft/core/types.ts';
import { config, entriesOf, id, LoneNode, type LoneNodeOptions } from './lone-node.ts';

// Tests a node without a database, whatever its kind in the configuration. Only n1 runs, and the
// test plays the other nodes.

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const n3 = nodeId('n3');

function witness(of: NodeId): Member {
  return { ...voterMember(of), kind: 'witness' };
}

function members(...incoming: readonly Member[]): Membership {
  return { incoming, outgoing: [] };
}

const withWitness: Membership = members(witness(n1), voterMember(n2), voterMember(n3));

function offer(node: LoneNode, last: EntryId, membership: SnapshotMeta['membership'] = null): void {
  node.receive('n2', { kind: 'install-snapshot', term: term(1), meta: { last, membership } });
}

/** A follower of n2 in term 1. */
function follower(options: LoneNodeOptions & { readonly commit: number }): LoneNode {
  const node = new LoneNode({ term: 1, ...options });
  const { lastIndex } = node.status;
  node.receiveAppend('n2', {
    term: 1,
    previous: id(lastIndex === 0 ? 0 : 1, lastIndex),
    commitIndex: logIndex(options.commit),
  });
  node.persist();
  node.takeSent();
  node.takeEffectsOf('persist');
  return node;
}

test('a new node without a database installs only the metadata of a snapshot', () => {
  const node = new LoneNode({ members: [], config: { isStateless: true } });

  offer(node, id(1, 9));

  expect(node.fetched).toBeNull();
  expect(node.takeSentOf('append-response')).toEqual([]);
  node.persist();
  expect(node.takeSentOf('append-response')).toMatchObject([
    { result: { kind: 'matched', matchIndex: 9 } },
  ]);
  expect(node.status).toMatchObject({ firstIndex: 10, lastIndex: 9, commitIndex: 9 });
});

test('a new node with a database fetches the snapshot, although it does not know its kind yet', () => {
  const node = new LoneNode({ members: [] });

  offer(node, id(1, 9));

  expect(node.fetched).toMatchObject({ last: { index: 9 } });
  expect(node.status.firstIndex).toBe(1);
});

test('a node with a database fetches a snapshot even if a configuration lists it as a witness', () => {
  const named = follower({ terms: [1], memberships: [withWitness], commit: 2 });
  const added = new LoneNode({ members: [] });

  offer(named, id(1, 9));
  offer(added, id(1, 9), { index: logIndex(5), membership: withWitness });

  // Installing only the metadata would leave a voter without the data before its log.
  for (const node of [named, added]) {
    expect(node.status.firstIndex).toBe(1);
    expect(node.fetched).toMatchObject({ last: { index: 9 } });
  }
});

test('a node with a database compacts only applied entries, even as a witness', () => {
  const node = follower({ terms: [1, 1, 1], memberships: [withWitness], commit: 4 });
  node.step({ kind: 'applied', index: logIndex(2) });

  node.step({ kind: 'compact', upTo: logIndex(9) });

  expect(node.status.firstIndex).toBe(3);
});

test('a witness drops nothing past its own log, however far the others are', () => {
  const node = follower({
    members: withWitness.incoming,
    terms: [1, 1, 1],
    commit: 2,
    config: { isStateless: true },
  });
  node.receiveAppend('n2', {
    term: 1,
    previous: id(1, 3),
    commitIndex: logIndex(5),
    entries: entriesOf([1, 1], 4),
  });

  node.step({ kind: 'compact', upTo: logIndex(100) });
  expect(node.status.firstIndex).toBe(4);
  node.persist();
  node.step({ kind: 'compact', upTo: logIndex(100) });

  expect(node.status).toMatchObject({ firstIndex: 6, lastIndex: 5 });
});

test('a leader offers the start of its log only to members without a database', () => {
  const learner: Member = { ...voterMember(nodeId('n4')), kind: 'learner' };
  const node = new LoneNode({
    compactedTo: id(1, 9),
    members: [voterMember(n1), voterMember(n2), witness(n3), learner],
  });
  node.leadReady();
  node.takeEffectsOf('persist');
  const lag = (peer: string): void =>
    node.receive(peer, {
      kind: 'append-response',
      term: node.status.term,
      readRound: 0,
      appliedIndex: logIndex(0),
      result: { kind: 'conflict', previousIndex: logIndex(9), conflict: id(0, 0) },
    });

  lag('n3');
  lag('n4');

  expect(node.takeEffectsOf('send-snapshot')).toMatchObject([
    { to: 'n3', coversAtLeast: 9, logBase: { last: { term: 1, index: 9 } } },
    { to: 'n4', coversAtLeast: 9, logBase: null },
  ]);
});

test('a voter without a database acts as a witness: it campaigns last, and never stays leader', () => {
  const node = new LoneNode({ config: { isStateless: true } });

  node.receive('n2', { kind: 'timeout-now', term: term(0) });
  expect(node.status.role).toBe('follower');
  node.tick(config.electionTicksMax - 1);
  expect(node.status.role).toBe('follower');
  node.lead(['n2', 'n3']);
  node.persist();
  for (const peer of ['n2', 'n3']) node.acknowledge(peer, node.status.lastIndex);
  node.tick();

  expect(node.status).toMatchObject({ role: 'leader', leaderReadyIndex: null });
  expect(node.takeSentOf('timeout-now')).toHaveLength(1);
});

test('a learner that is to become a witness cannot become a voter, because it may have no database', () => {
  const toBe: Member = { ...voterMember(n3), kind: 'learner', promotion: 'witness' };
  const node = new LoneNode({ members: [voterMember(n1), voterMember(n2), toBe] });
  node.leadReady();

  node.change(1, { kind: 'update', member: { ...toBe, promotion: 'voter' } });
  node.change(2, { kind: 'update', member: { ...toBe, promotion: null } });

  expect(node.takeEffectsOf('membership-change-ended')).toMatchObject([
    { changeId: 1, end: { kind: 'rejected', reason: 'unusable' } },
    { changeId: 2, end: { kind: 'rejected', reason: 'unusable' } },
  ]);
});
