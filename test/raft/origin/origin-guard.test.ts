import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { StateFile } from '../../../base/state-file.ts';
import type { DiskId } from '../../../raft/core/disk.ts';
import {
  emptyMembership,
  type Member,
  type Membership,
  voterMember,
} from '../../../raft/core/membership.ts';
import type { Message } from '../../../raft/core/messages.ts';
import { logIndex, type NodeId, term } from '../../../raft/core/types.ts';
import {
  areRelated,
  currentOrigin,
  type LogOrigin,
  originOfFounding,
  originText,
  parseOrigin,
} from '../../../raft/origin/log-origin.ts';
import { readOriginRecord } from '../../../raft/origin/origin-file.ts';
import { OriginGuard } from '../../../raft/origin/origin-guard.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import { raftStatus } from '../../support/node-status.ts';
import { introduction, n1, n2, n3, settled } from '../shell-fakes.ts';

const diskOf = (digit: string): DiskId => digit.repeat(32) as DiskId;
/** One voter for each digit, with a disk of that digit. */
const clusterOf = (digits: string): Membership => ({
  incoming: [...digits].map((digit, at) => ({
    ...voterMember([n1, n2, n3][at] ?? n1),
    disk: diskOf(digit),
  })),
  outgoing: [],
});
const ours = originOfFounding(clusterOf('123'));
const theirs = originOfFounding(clusterOf('abc'));
const append = { kind: 'append-request', term: term(2) } as Message;

class Guarded {
  readonly guard: OriginGuard;
  readonly calls: string[] = [];
  status: RaftStatus;
  isDiskFull = false;
  #text: string | null = null;
  readonly file: StateFile = {
    path: 'origin.json',
    read: () => Promise.resolve(this.#text),
    replace: (text) => {
      if (this.isDiskFull) return Promise.reject(new Error('ENOSPC'));
      this.#text = text;
      return Promise.resolve();
    },
  };

  constructor(
    recorded: LogOrigin | null,
    status: Partial<RaftStatus>,
    foreignPeers: NodeId[] = [],
  ) {
    this.status = raftStatus({ id: n1, membershipIndex: logIndex(5), ...status });
    this.guard = new OriginGuard({
      file: this.file,
      disk: { id: diskOf('1'), isNew: true },
      recorded,
      foreignPeers: new Set(foreignPeers),
      status: () => this.status,
      reconnect: (peer) => this.calls.push(`reconnect ${peer ?? 'all'}`),
      onBarred: (isBarred) => this.calls.push(isBarred ? 'barred' : 'free'),
      logger: silentLogger,
    });
    this.guard.follow(this.status);
  }
}

const member = (): Guarded => new Guarded(ours, { membership: clusterOf('123') });
const empty = (): Guarded =>
  new Guarded(null, {
    lastIndex: logIndex(0),
    membership: emptyMembership,
    membershipIndex: logIndex(0),
  });

function founder(foreignPeers: NodeId[] = []): Guarded {
  const awaited = [n2, n3].map(
    (id): Member => ({ ...voterMember(id), kind: 'learner', promotion: 'voter' }),
  );
  const membership = { incoming: [...clusterOf('1').incoming, ...awaited], outgoing: [] };
  return new Guarded(originOfFounding(membership), { membership }, foreignPeers);
}

test('a cluster stays the same after all its disks were replaced', () => {
  expect(areRelated(currentOrigin(ours, clusterOf('456')), ours)).toBe(true);
  expect(areRelated(currentOrigin(ours, clusterOf('456')), theirs)).toBe(false);
});

test('logs that an earlier version has begun are related if one disk has voted in both', () => {
  const old = (digits: string): LogOrigin => currentOrigin(null, clusterOf(digits));

  expect([old('145'), ours, old('456'), theirs].map((one) => areRelated(old('123'), one))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

test('a cluster without a digest knows a node that was away while all votes moved to other disks', async () => {
  const node = new Guarded(null, { membership: clusterOf('123') });
  node.status = { ...node.status, membership: clusterOf('456'), membershipIndex: logIndex(8) };
  node.guard.follow(node.status);
  await node.guard.close();
  const restarted = new Guarded((await readOriginRecord(node.file))?.origin ?? null, node.status);

  expect(restarted.guard.admit(n3, currentOrigin(null, clusterOf('123')))).not.toBeNull();
  expect(restarted.guard.admit(n3, currentOrigin(null, clusterOf('abc')))).toBeNull();
});

test('an origin survives the hello, and a malformed one is refused', () => {
  for (const origin of [null, ours, { founding: null, disks: [] }])
    expect(parseOrigin(originText(origin))).toEqual(origin);
  for (const text of ['x', ':x', `${'a'.repeat(31)}:`, `:${Array(65).fill(diskOf('a')).join()}`])
    expect(parseOrigin(text)).toBeUndefined();
});

test('a node of another cluster is refused and remembered, until it comes back empty', async () => {
  const { guard, file } = member();

  expect(guard.admit(n2, theirs)).toBeNull();
  await guard.close();
  expect(await readOriginRecord(file)).toEqual({
    disk: diskOf('1'),
    origin: ours,
    foreignPeers: [n2],
  });

  expect(guard.admit(n2, null)?.(introduction)).toBe('deliver');
  expect(guard.isForeign(n2)).toBe(false);
});

test('a peer that was empty at its hello must greet again before it leads or campaigns', () => {
  const filter = member().guard.admit(n2, null);

  for (const kind of ['append-request', 'install-snapshot', 'pre-vote-request', 'vote-request'])
    expect(filter?.({ kind } as Message)).toBe('reconnect');
});

test('an empty node takes nothing from a leader before it has recorded the origin, and then refuses others', async () => {
  const node = empty();
  const [first, second] = [node.guard.admit(n2, ours), node.guard.admit(n3, theirs)];
  node.isDiskFull = true;
  expect(first?.(append)).toBe('drop');
  await settled();
  expect(node.guard.origin).toBeNull();

  node.isDiskFull = false;
  expect([first?.(append), second?.(append)]).toEqual(['drop', 'drop']);
  await settled();

  expect(node.calls).toEqual(['reconnect all']);
  expect((await readOriginRecord(node.file))?.origin).toEqual(ours);
  expect(node.guard.admit(n2, ours)?.(append)).toBe('deliver');
  expect(node.guard.admit(n3, theirs)).toBeNull();
});

/** These disks vote, and those are learners. */
function withLearners(voters: string, learners: string): Membership {
  const others = clusterOf(learners).incoming.map((one): Member => ({ ...one, kind: 'learner' }));
  return { incoming: [...clusterOf(voters).incoming, ...others], outgoing: [] };
}

test('without a digest, nodes still know each other after the votes have moved to the learners', () => {
  const [before, after] = [withLearners('123', '456'), withLearners('456', '123')];
  const admits = (membership: Membership, caller: LogOrigin): boolean =>
    new Guarded(null, { membership }).guard.admit(n2, caller) !== null;

  expect(admits(before, currentOrigin(null, after))).toBe(true);
  expect(admits(after, currentOrigin(null, before))).toBe(true);
  expect(admits(before, currentOrigin(null, clusterOf('4')))).toBe(false);
});

test('a founder serves alone until it meets a member with another cluster, also after a restart', () => {
  const node = founder();
  expect(node.calls).toEqual([]);

  node.guard.refusedBy(n2);

  expect(node.calls).toContain('barred');
  expect(founder([n2]).calls).toEqual(['barred']);
});

test('a founder is free again once a majority of the members is with it', () => {
  const node = founder([n2]);
  const peers = [{ id: n3, isConnected: true }] as unknown as RaftStatus['peers'];

  node.guard.follow({ ...node.status, peers });

  expect(node.calls).toEqual(['barred', 'free']);
});

test('a member of a running cluster is never barred by a stranger', () => {
  const node = member();
  for (const peer of [n2, n3]) node.guard.admit(peer, theirs);

  expect(node.calls).toEqual(['reconnect n2', 'reconnect n3']);
});
