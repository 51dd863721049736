import type { Mutation } from '../mutation.ts';

const machine = 'mysql-bridge/consistency/repair/core/repair-machine.ts';
const plan = 'mysql-bridge/consistency/repair/core/repair-plan.ts';
const held = 'mysql-bridge/consistency/repair/held-gtids.ts';
const keep = 'mysql-bridge/consistency/repair/keep-marked-data.ts';

function onAllNodes(kind: string): Pick<Mutation, 'scenario' | 'emphasis'> {
  const faults = { kinds: [kind], everyMs: 12_000 };
  return { scenario: 'last-copy', emphasis: { nodeCount: 3, knobs: { thinkMs: 100 }, faults } };
}

function withFaults(...kinds: readonly string[]): Pick<Mutation, 'scenario' | 'emphasis'> {
  return { scenario: 'repair', emphasis: { nodeCount: 3, faults: { kinds, everyMs: 8000 } } };
}

/** When a server is replaced, and by what. */
export const repairMutations: readonly Mutation[] = [
  {
    id: 'primary-always-right',
    rule: 'G11',
    breaks: 'Replicas are reseeded for a difference that no statement can have caused.',
    edits: [
      {
        file: 'mysql-bridge/consistency/repair/core/verdict.ts',
        find: 'evidence.isFromStatement || isFromRetry',
        replace: 'true',
      },
    ],
    ...withFaults('row-lost'),
  },
  {
    id: 'reseed-ignores-other-tables',
    rule: 'G11',
    breaks: 'A reseed for one table spreads what the primary has lost in another.',
    edits: [
      {
        file: 'mysql-bridge/consistency/verify/verifier.ts',
        find: 'if (!isSupported) return;',
        replace: '',
      },
    ],
    ...withFaults('row-lost', 'statement-diverges'),
  },
  {
    id: 'switchover-unconfirmed',
    rule: 'G13',
    breaks: 'A statement that commits after the first verification passes a planned switchover.',
    edits: [
      {
        file: 'node/cluster/transfer.ts',
        find: 'chosen !== null && !options.isInsisted',
        replace: 'false',
      },
    ],
    ...withFaults('diverges-in-switchover'),
  },
  {
    id: 'new-primary-always-right',
    rule: 'G11',
    breaks: 'A former primary is repaired with the result of a replica that was never verified.',
    edits: [
      {
        file: 'mysql-bridge/consistency/repair/core/verdict.ts',
        find: "|| evidence.formerPrimary === 'differs'",
        replace: '',
      },
      {
        file: 'mysql-bridge/consistency/repair/core/verdict.ts',
        find: "evidence.formerPrimary === 'unheard'",
        replace: 'false',
      },
    ],
    ...withFaults('diverges-before-crash'),
  },
  {
    id: 'check-outvotes-former-primary',
    rule: 'G11',
    breaks: 'A check rebuilds the only server that has executed a statement as the primary.',
    edits: [
      {
        file: 'mysql-bridge/consistency/row-repair/replica-repairs.ts',
        find: 'options.kept.has(node.id)',
        replace: 'false',
      },
      { file: plan, find: 'if (primary.isDisputing)', replace: 'if (false)' },
      { file: plan, find: 'if (facts.wasPrimary)', replace: 'if (false)' },
    ],
    ...withFaults('diverges-before-crash', 'check-run'),
  },
  {
    id: 'discarded-before-the-copy',
    rule: 'G11',
    breaks: 'A server is marked for rebuild before its replacement has arrived.',
    edits: [
      { file: machine, find: "copy.kind === 'wait' && !deletesFirst(facts)", replace: 'false' },
    ],
    ...withFaults('statement-diverges'),
  },
  {
    id: 'row-repair-outlives-promotion',
    rule: 'G11',
    breaks: 'A repair of rows commits on a server that has become the primary meanwhile.',
    edits: [
      // Otherwise the replica knows that it differs, and is seldom promoted.
      {
        file: 'mysql-bridge/consistency/verify/own-differences.ts',
        find: 'names: added',
        replace: 'names: []',
      },
      { file: 'node/parts.ts', find: 'await this.comparison.rowRepairs.stop();', replace: '' },
      { file: 'node/wiring/compare-wiring.ts', find: "kind !== 'replica'", replace: 'false' },
      {
        file: 'mysql-bridge/consistency/row-repair/repair-target.ts',
        find: '!isSame || !isReplica()',
        replace: 'false',
      },
    ],
    ...withFaults('row-lost', 'check-run', 'transfer'),
  },
  {
    id: 'flawed-replica-never-leads',
    rule: 'C10',
    breaks: 'Replicas that differ wait for ever for a lost primary, and Raft has no last resort.',
    edits: [
      { file: machine, find: 'nowMs - seenMs > this.#leadPatienceMs', replace: 'false' },
      { file: 'raft/core/election.ts', find: '!isLastResort(state)', replace: 'true' },
    ],
    ...withFaults('statement-diverges', 'primary-lost-before-copy'),
  },
  {
    id: 'damaged-primary-stays',
    rule: 'C10',
    breaks: 'A primary with damaged pages never hands over, so no node is repaired.',
    edits: [{ file: plan, find: "cause.kind !== 'damaged'", replace: 'true' }],
    ...withFaults('page-damaged', 'statement-diverges'),
  },
  {
    id: 'kept-data-claims-the-log',
    rule: 'G3',
    breaks: 'Marked data that is kept skips the transactions that it has not applied yet.',
    edits: [{ file: held, find: 'return logged;', replace: 'return committed;' }],
    ...onAllNodes('false-alarm-everywhere'),
  },
  {
    id: 'kept-data-trusts-the-last-poll',
    rule: 'G6',
    breaks: 'After a reset, kept data applies again what it committed since the last poll.',
    edits: [
      {
        file: held,
        find: 'wroteLastBeforeReset(facts)) return committed;',
        replace: '!vanished.isEmpty) return vanished;',
      },
    ],
    ...onAllNodes('reset-everywhere'),
  },
  {
    id: 'kept-data-stays-errant',
    rule: 'C10',
    breaks: 'Only the mark is removed, so the last copy is marked again at each start.',
    edits: [{ file: keep, find: '!held.equals(executed)', replace: 'false' }],
    ...onAllNodes('errant-gtid-everywhere'),
  },
];
