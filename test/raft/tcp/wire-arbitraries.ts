import * as fc from 'fast-check';
import type { DiskId } from '../../../raft/core/disk.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { type Membership, membershipOfVoters, voterMember } from '../../../raft/core/membership.ts';
import {
  bootstrapStages,
  type InstallSnapshot,
  type Message,
} from '../../../raft/core/messages.ts';
import { type EntryId, type LogIndex, logIndex, nodeId, term } from '../../../raft/core/types.ts';

/** Small numbers, and such that need more than 32 bits. */
const natural = fc.oneof(fc.nat(300), fc.integer({ min: 1, max: 2 ** 50 }));

function entryId(newestTerm: number): fc.Arbitrary<EntryId> {
  const none = fc.constant({ term: term(0), index: logIndex(0) });
  if (newestTerm === 0) return none;
  const some = fc.record({
    term: fc.integer({ min: 1, max: newestTerm }).map(term),
    index: natural.map((value) => logIndex(value + 1)),
  });
  return fc.oneof(none, some);
}

function entriesBehind(previous: EntryId, newestTerm: number): fc.Arbitrary<readonly Entry[]> {
  if (newestTerm === 0) return fc.constant([]);
  const one = fc.record({
    jump: fc.nat(2),
    kind: fc.constantFrom(...Object.values(EntryKind)),
    payload: fc.uint8Array({ maxLength: 40 }),
  });
  return fc.array(one, { maxLength: 5 }).map((made) => {
    let newest = Math.max(1, previous.term);
    return made.map(({ jump, kind, payload }, position) => {
      newest = Math.min(newestTerm, newest + jump);
      return { term: term(newest), index: logIndex(previous.index + 1 + position), kind, payload };
    });
  });
}

const diskId = fc
  .uint8Array({ minLength: 16, maxLength: 16 })
  .map((bytes) => Buffer.from(bytes).toString('hex') as DiskId);

function membershipWithDisk(disk: DiskId): Membership {
  return { incoming: [{ ...voterMember(nodeId('n1')), disk }], outgoing: [] };
}

/** A snapshot offer whose index and term are valid. */
function installSnapshot(sent: number, last: EntryId): fc.Arbitrary<InstallSnapshot> {
  const covered = last.index === 0 ? { term: term(1), index: logIndex(1) } : last;
  const record = fc.record({
    index: fc.integer({ min: 1, max: covered.index }).map(logIndex),
    membership: fc.constantFrom(
      membershipOfVoters([nodeId('n1')]),
      membershipOfVoters(['n1', 'n2', 'n3'].map(nodeId)),
    ),
  });
  return fc.record({
    kind: fc.constant('install-snapshot' as const),
    term: fc.constant(term(Math.max(sent, covered.term))),
    meta: fc.record({ last: fc.constant(covered), membership: fc.option(record) }),
  });
}

/** Every kind of message. A missing kind is a compile error. */
type ArbitraryOfKind = {
  readonly [Kind in Message['kind']]: fc.Arbitrary<Extract<Message, { readonly kind: Kind }>>;
};

export const message: fc.Arbitrary<Message> = natural.chain((sent) => {
  const ofTerm = fc.constant(term(sent));
  const last = entryId(sent);
  const index = natural.map(logIndex);
  const all: ArbitraryOfKind = {
    'pre-vote-request': fc.record({
      kind: fc.constant('pre-vote-request' as const),
      term: ofTerm,
      last,
      appliedIndex: index,
    }),
    'pre-vote-response': fc.record({
      kind: fc.constant('pre-vote-response' as const),
      term: ofTerm,
      granted: fc.boolean(),
    }),
    'vote-request': fc.record({
      kind: fc.constant('vote-request' as const),
      term: ofTerm,
      last,
      isTransfer: fc.boolean(),
    }),
    'vote-response': fc.record({
      kind: fc.constant('vote-response' as const),
      term: ofTerm,
      granted: fc.boolean(),
    }),
    'append-request': last.chain((previous) =>
      fc.record({
        kind: fc.constant('append-request' as const),
        term: ofTerm,
        previous: fc.constant(previous),
        entries: entriesBehind(previous, sent),
        commitIndex: index,
        readRound: natural,
      }),
    ),
    'append-response': last.chain((conflict) =>
      fc.record({
        kind: fc.constant('append-response' as const),
        term: ofTerm,
        readRound: natural,
        appliedIndex: index,
        result: fc.oneof(
          fc.record({ kind: fc.constant('matched' as const), matchIndex: index }),
          fc.record({
            kind: fc.constant('conflict' as const),
            previousIndex: fc.nat(9).map((more) => logIndex(conflict.index + more)),
            conflict: fc.constant(conflict),
          }),
        ),
      }),
    ),
    'timeout-now': fc.record({ kind: fc.constant('timeout-now' as const), term: ofTerm }),
    'removed-notice': fc.record({
      kind: fc.constant('removed-notice' as const),
      term: ofTerm,
      member: fc.constantFrom(nodeId('n1'), nodeId('a-longer-name')),
      membershipIndex: index,
    }),
    'install-snapshot': last.chain((covered) => installSnapshot(sent, covered)),
    'read-index-request': fc.record({
      kind: fc.constant('read-index-request' as const),
      term: ofTerm,
      readId: natural,
      incarnation: natural,
    }),
    'read-index-response': fc.record({
      kind: fc.constant('read-index-response' as const),
      term: ofTerm,
      readId: natural,
      incarnation: natural,
      index: fc.option<LogIndex>(index),
    }),
    introduction: fc.record({
      kind: fc.constant('introduction' as const),
      term: ofTerm,
      disk: fc.record({ id: diskId, isNew: fc.boolean() }),
      incarnation: natural,
      persistedIndex: index,
      stage: fc.constantFrom(...bootstrapStages),
      mayVote: fc.boolean(),
      firstMembership: fc.option<Membership>(diskId.map(membershipWithDisk)),
    }),
  };
  return fc.oneof(...Object.values(all));
});
