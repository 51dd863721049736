import { expect, test } from 'vitest';
import { RepairMachine } from '../../../../mysql-bridge/consistency/repair/core/repair-machine.ts';
import type {
  PeerServer,
  RepairCause,
  RepairFacts,
} from '../../../../mysql-bridge/consistency/repair/core/repair-types.ts';
import { healthyPrimary, healthyReplica } from './repair-peers.ts';

const outvoted: RepairCause = { kind: 'outvoted', reason: 'it differs', names: ['shop.t'] };
const damaged: RepairCause = { kind: 'damaged', reason: 'page 4 is damaged' };
const overruled: RepairCause = {
  kind: 'overruled',
  reason: 'it differs',
  fromIndex: 5,
  isStuck: false,
  primary: 'n2',
};
const noCopy = { kind: 'wait', reason: null } as const;

function stuck(number: number, isReplayed = false): RepairCause {
  const failure = { gtid: 'u:5', number, error: 'why', statement: '' };
  return {
    kind: 'stuck',
    replicationStop: { ...failure, kind: 'data', isReplayed },
    isCuredByCopy: true,
  };
}

function others(
  primary: Partial<PeerServer> | null,
  replica: Partial<PeerServer> = {},
): RepairFacts['others'] {
  return [
    { id: 'n2', server: primary && { ...healthyPrimary, ...primary } },
    { id: 'n3', server: { ...healthyReplica, ...replica } },
  ];
}

function factsOf(changes: Partial<RepairFacts>): RepairFacts {
  return {
    self: 'n1',
    nowMs: 0,
    server: 'following',
    appliedIndex: 4,
    verifiedIndex: 4,
    firstUnverified: null,
    hasDisputes: false,
    wasPrimary: false,
    others: others({}),
    isLogWhole: true,
    copy: { kind: 'ready' },
    spaceFault: null,
    canDeleteData: false,
    isOutdated: false,
    ...changes,
  };
}

/** Shows the machine the same facts each second. */
function run(cause: RepairCause, changes: Partial<RepairFacts> = {}, seconds = 30) {
  const machine = new RepairMachine({ leadPatienceMs: 15_000 });
  machine.step({ kind: 'found', cause });
  const effects = Array.from({ length: seconds }, (_, second) => {
    const facts = factsOf({ nowMs: second * 1000, ...changes });
    return machine.step({ kind: 'poll', facts });
  }).flat();
  return { machine, effects, kinds: effects.map(({ kind }) => kind) };
}

test('a server is marked for rebuild once, after its copies were distrusted and its claim was visible', () => {
  expect(run(outvoted).kinds).toEqual([
    'distrust-copies',
    'poll-again',
    'poll-again',
    'mark-for-rebuild',
  ]);
});

test.for([outvoted, damaged, overruled, stuck(1032)])(
  'a server that is $kind is kept without a copy, without free space, and as the primary',
  (cause) => {
    expect(run(cause).kinds).toContain('mark-for-rebuild');
    for (const facts of [
      { copy: noCopy },
      { spaceFault: 'no room' },
      { server: 'writable' },
    ] as const)
      expect(run(cause, facts).kinds).not.toContain('mark-for-rebuild');
  },
);

test.for([outvoted, damaged, stuck(1032), stuck(1032, true)])(
  'nothing is done to a server that is $kind while the primary is missing, disputed or of another version',
  (cause) => {
    for (const primary of [null, { isDisputing: true }, { isCompatible: false }]) {
      const { machine, kinds } = run(cause, { others: others(primary) });
      expect([machine.state.kind, kinds]).toEqual(['given-up', []]);
    }
  },
);

test('data is deleted for a clone only while two other servers run, or one if it is outdated', () => {
  const small = { copy: noCopy, spaceFault: 'no room', canDeleteData: true };
  const alone = { ...small, others: others({}, { isUp: false }) };
  const marked = { kind: 'condemned' } as const;

  expect(run(damaged, small).kinds).toContain('mark-for-rebuild');
  expect(run(damaged, alone).kinds).not.toContain('mark-for-rebuild');
  expect(run(marked, small).kinds).toContain('delete-data');
  expect(run(marked, alone).machine.status.waitsFor).toContain('two other servers');
  expect(run(marked, alone).kinds).toEqual([]);
  expect(run(marked, { ...alone, isOutdated: true }).kinds).toContain('delete-data');
  const nobody = others(null, { isUp: false });
  expect(run(marked, { ...small, isOutdated: true, others: nobody }).kinds).toEqual([]);
});

test('replicas that all stop are reseeded with a replay barrier, unless they hold more than the primary', () => {
  const allStuck = { others: others({}, { appliedIndex: 4 }) };

  expect(run(stuck(1032, true), allStuck).effects[0]).toMatchObject({
    kind: 'reseed',
    barrier: { first: 5, last: 5 },
  });
  expect(run(stuck(1062, true), allStuck).kinds).toEqual([]);
  expect(run(stuck(1062), { ...allStuck, isLogWhole: false }).kinds).toEqual([]);
  expect(run(stuck(1062, true)).effects[0]).toMatchObject({ kind: 'reseed', barrier: null });
});

test('a reseed whose copy has arrived goes on without the primary', () => {
  expect(run(overruled, { others: others(null) }).kinds).toContain('mark-for-rebuild');
});

test('a replica that serves is not reseeded beside another one, however long that takes', () => {
  const busy = { isUp: false, rebuild: 'under-way' } as const;

  expect(run(overruled, { others: others({}, busy) }, 600).kinds).toEqual([]);
  expect(run(overruled, { others: others(null, busy) }).kinds).toContain('mark-for-rebuild');
});

test('a damaged primary hands over to the best replica, unless an operator has to choose', () => {
  const facts = {
    server: 'writable',
    others: others({ ...healthyReplica, data: 'differs', rank: 1 }),
  } as const;

  expect(run(damaged, facts).effects[0]).toEqual({ kind: 'hand-over', target: 'n3' });
  expect(run(damaged, { ...facts, hasDisputes: true }).effects).toEqual([]);
});

test('a replica that differs may lead only when no voter has better data', () => {
  const mayLead = (replica: Partial<PeerServer>): boolean =>
    run(overruled, { copy: noCopy, others: others(null, replica) }).machine.status.mayLead;

  expect([mayLead({}), mayLead({ data: 'differs' }), mayLead({ isVoter: false })]).toEqual([
    false,
    true,
    true,
  ]);
});

test('a promotion cancels a verdict against the data, but not its damage', () => {
  const { machine } = run(overruled, { copy: noCopy });
  machine.step({ kind: 'found', cause: damaged });

  machine.step({ kind: 'promoted' });

  expect(machine.status).toMatchObject({ cause: 'damaged', mayLead: true });
});

test.for<[string, Partial<RepairFacts>, string[]]>([
  ['no node has better data', {}, ['poll-again', 'keep-data']],
  ['another node has usable data', { others: others(null) }, []],
  ['a copy is at hand', { copy: { kind: 'ready' } }, []],
  ['the data is older than the log', { isOutdated: true }, []],
])('the steps of a request to keep marked data when %s', ([, changes, expected]) => {
  const machine = new RepairMachine({ leadPatienceMs: 15_000 });
  const nobody = others(null, { hasUsableData: false });
  const facts = factsOf({ others: nobody, copy: noCopy, ...changes });
  machine.step({ kind: 'found', cause: { kind: 'condemned' } });
  machine.step({ kind: 'keep-asked' });

  const effects = [1, 2].flatMap(() => machine.step({ kind: 'poll', facts }));

  expect(effects.map(({ kind }) => kind)).toEqual(expected);
});

test('a symptom causes one rebuild, once the primary has been seen without it for a while', () => {
  const symptom = { kind: 'no-start', reason: 'why', wasRebuilt: false } as const;
  const cause = { ...damaged, symptom };

  expect(run(cause, { server: 'down' }).kinds).toContain('mark-for-rebuild');
  expect(run(cause, { server: 'down' }, 4).kinds).toEqual([]);
  expect(run(cause, { server: 'down', copy: noCopy }).kinds).toEqual([]);
  expect(run(cause, { others: others({ data: 'damaged' }) }).kinds).toEqual([]);
  expect(run({ ...cause, symptom: { ...symptom, wasRebuilt: true } }).kinds).toEqual([]);
});

test('a node with a symptom does not lead, even after a copy of it was found intact', () => {
  const machine = new RepairMachine({ leadPatienceMs: 15_000 });
  machine.step({ kind: 'symptom', symptom: { kind: 'crashes', reason: 'why', wasRebuilt: false } });

  machine.step({ kind: 'gone', cause: 'damaged' });

  expect(machine.status).toMatchObject({ damage: 'why', mayLead: false });
});

test.for([
  ['is outvoted', outvoted],
  ['cannot apply the log', stuck(1032)],
] as const)(
  'a former primary that %s keeps its data until its successor is verified',
  ([, cause]) => {
    const { machine, kinds } = run(cause, { wasPrimary: true, firstUnverified: 3 });

    expect(kinds).toEqual([]);
    expect(machine.status.waitsFor).toContain('binraft repair');
  },
);
