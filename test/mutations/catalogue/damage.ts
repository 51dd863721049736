import type { Mutation } from '../mutation.ts';

const machine = 'mysql-bridge/consistency/repair/core/damage-machine.ts';
const plan = 'mysql-bridge/consistency/repair/core/repair-plan.ts';

function withFault(kind: string): Pick<Mutation, 'scenario' | 'emphasis'> {
  const faults = { kinds: [kind], everyMs: 15_000 };
  return { scenario: 'damage', emphasis: { nodeCount: 3, faults } };
}

/** Which crashes and failed starts count as damage. */
export const damageMutations: readonly Mutation[] = [
  {
    id: 'failed-start-only-retried',
    rule: 'C10',
    breaks: 'A node whose MySQL cannot start with its files only keeps trying.',
    edits: [{ file: machine, find: 'this.#failedStarts += 1;', replace: '' }],
    ...withFault('redo-lost'),
  },
  {
    id: 'tables-unread-after-crash',
    rule: 'C10',
    breaks: 'Nothing looks for the table that has crashed a server.',
    edits: [{ file: machine, find: 'this.#unexplained = report;', replace: '' }],
    ...withFault('page-zeroed'),
  },
  {
    id: 'lost-table-unnoticed',
    rule: 'C10',
    breaks: 'A report of a missing file has no effect.',
    edits: [{ file: machine, find: 'this.#hasComplained = true;', replace: '' }],
    ...withFault('table-lost'),
  },
  {
    id: 'rebuilt-for-an-option',
    rule: 'G5',
    breaks: 'A server is rebuilt because a new option does not suit its data.',
    edits: [{ file: machine, find: 'this.#startedWith !== this.#setup ||', replace: '' }],
    ...withFault('wrong-option'),
  },
  {
    id: 'rebuilt-for-lack-of-memory',
    rule: 'G5',
    breaks: 'A server is rebuilt because its buffer pool does not fit.',
    edits: [{ file: machine, find: 'hasGivenUp && !isHostAtFault', replace: 'hasGivenUp' }],
    ...withFault('memory-short'),
  },
  {
    id: 'rebuilt-on-a-broken-host',
    rule: 'G5',
    breaks: 'A server is rebuilt although no server can start on its host.',
    edits: [{ file: machine, find: 'input.hasStarted &&', replace: '' }],
    ...withFault('host-broken'),
  },
  {
    id: 'rebuilt-for-a-query',
    rule: 'G5',
    breaks: 'Crashes that a client causes count as damage.',
    edits: [{ file: machine, find: 'if (report.isOwnWork)', replace: '' }],
    ...withFault('deadly-query'),
  },
  {
    id: 'rebuilt-for-a-transaction',
    rule: 'G5',
    breaks: 'Replicas are rebuilt for a transaction that crashes them all.',
    edits: [{ file: plan, find: '!isAnotherWell', replace: 'false' }],
    ...withFault('deadly-transaction'),
  },
  {
    id: 'rebuilt-for-shared-damage',
    rule: 'G5',
    breaks: 'Replicas are rebuilt for a table that the primary cannot read either.',
    edits: [
      { file: plan, find: 'hasKnownFault(primary.data) || primary.mayBeDamaged', replace: 'false' },
    ],
    ...withFault('table-lost-everywhere'),
  },
];
