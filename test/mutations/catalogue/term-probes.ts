import type { Emphasis, Mutation } from '../mutation.ts';

/** Busy readers on a good network, at a leader that is replaced while it is paused. */
function deposedBy(kind: string, nodeCount: number): Emphasis {
  return {
    nodeCount,
    knobs: {
      isLeaseOn: 0,
      thinkMs: 20,
      isOrphaning: 0,
      delayUsMax: 300,
      lossPermille: 0,
      slowPermille: 0,
      diskSlowPermille: 0,
    },
    faults: { kinds: [kind], everyMs: 5000 },
  };
}

/** Leadership that is confirmed from worker to worker: HAZARDS C8, H15. */
export const termProbeMutations: readonly Mutation[] = [
  {
    id: 'probe-ignores-the-term',
    rule: 'C8, H15',
    breaks: 'Any answer to a term probe confirms leadership.',
    edits: [
      {
        file: 'proxy/worker/probe-link.ts',
        find: ' || !this.#options.expected.equals(bytes)',
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: deposedBy('block-raft-and-pause', 3),
  },
  {
    id: 'probe-answered-from-memory',
    rule: 'C8, H15',
    breaks: 'A voter answers probes with the term that it had when they connected.',
    edits: [
      {
        file: 'proxy/worker/probe-link.ts',
        find: 'probeAnswer(gate.raftPosition)',
        replace: 'probeAnswer((socket.position ??= gate.raftPosition))',
      },
    ],
    scenario: 'cluster',
    emphasis: deposedBy('block-raft-and-pause', 3),
  },
  {
    id: 'probe-of-a-minority',
    rule: 'C8, H15',
    breaks: 'The answer of one voter confirms the leader of five nodes.',
    edits: [
      {
        file: 'node/status/proxy-view.ts',
        find: 'Math.ceil(others.length / 2)',
        replace: 'Math.min(others.length, 1)',
      },
    ],
    scenario: 'cluster',
    emphasis: deposedBy('minority-and-pause', 5),
  },
];
