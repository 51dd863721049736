import { expect, test } from 'vitest';
import { SeededRandom } from '../../../base/random.ts';
import { defaultRaftTimings } from '../../../raft/core/config.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import { RaftMachine } from '../../../raft/core/machine.ts';
import { membershipOfVoters } from '../../../raft/core/membership.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { raftStatusOf } from '../../../raft/raft-status.ts';
import { differsOnlyInProgress } from '../../support/only-progress.ts';

// The listeners would miss each change of a field that the comparison forgets.

const [n1, n2] = [nodeId('n1'), nodeId('n2')];

function step(machine: RaftMachine, input: Input): void {
  for (const effect of machine.step(input))
    if (effect.kind === 'persist') step(machine, { kind: 'persisted', ioId: effect.ioId });
}

function acknowledge(machine: RaftMachine): void {
  const result = { kind: 'matched', matchIndex: machine.progress.lastIndex } as const;
  const response = { term: term(1), readRound: 0, appliedIndex: logIndex(0), result };
  step(machine, { kind: 'message', from: n2, message: { kind: 'append-response', ...response } });
}

/** Its first entry is not committed yet, so every field can still change. */
function leading(): RaftMachine {
  const initialMembers = membershipOfVoters([n1, n2]).incoming;
  const machine = new RaftMachine({
    config: { ...defaultRaftTimings, patienceTimeouts: 0, self: n1, initialMembers },
    random: new SeededRandom(1),
    restored: {
      hardState: { term: term(0), votedFor: null },
      snapshot: null,
      firstIndex: logIndex(1),
      lastIndex: logIndex(0),
      termRuns: [],
      membershipEntries: [],
    },
  });
  while (machine.status.role === 'follower') step(machine, { kind: 'tick' });
  for (const kind of ['pre-vote-response', 'vote-response'] as const)
    step(machine, { kind: 'message', from: n2, message: { kind, term: term(1), granted: true } });
  return machine;
}

const shown = raftStatusOf(leading().status, new Set());
/** It is equal to no value. */
const another = Number.NaN;
/** They change only with `membership`, or never. `StatusFeed` watches the connections. */
const derived = ['id', 'kind', 'memberKind', 'peers', 'isConnected'];
const fieldsOf = (view = {}): string[] => Object.keys(view).filter((key) => !derived.includes(key));

test('a commit is mere progress, except the first one of a term', () => {
  const machine = leading();
  const elected = machine.status;
  acknowledge(machine);
  expect(machine.isOnlyProgressSince(elected)).toBe(false);
  const before = machine.status;

  step(machine, { kind: 'propose', payloads: [new Uint8Array(1)] });
  acknowledge(machine);

  expect(machine.status).toMatchObject({ leaderReadyIndex: 1, commitIndex: 2 });
  expect(machine.isOnlyProgressSince(before)).toBe(true);
});

test.each(fieldsOf(shown))('a change of %s is noticed, unless it is progress', (field) => {
  const machine = leading();
  const other = { ...machine.status, [field]: another };

  expect(machine.isOnlyProgressSince(other)).toBe(differsOnlyInProgress(other, machine.status));
});

test.each(fieldsOf(shown.peers[0]))('a change of %s of a peer is noticed, or progress', (field) => {
  const machine = leading();
  const peers = machine.status.peers.map((peer) => ({ ...peer, [field]: another }));
  const other = { ...machine.status, peers };

  expect(machine.isOnlyProgressSince(other)).toBe(differsOnlyInProgress(other, machine.status));
});
