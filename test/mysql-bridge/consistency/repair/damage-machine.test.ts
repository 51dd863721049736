import { expect, test } from 'vitest';
import { DamageMachine } from '../../../../mysql-bridge/consistency/repair/core/damage-machine.ts';
import type {
  DamageInput,
  ExaminedRole,
} from '../../../../mysql-bridge/consistency/repair/core/damage-types.ts';
import { crashReportOf } from '../../../../mysql-bridge/consistency/repair/core/server-exit.ts';
import { crashIn, type OwnExit } from '../../../simulation/node/server-ailments.ts';

const role = (name: ExaminedRole): DamageInput => ({ kind: 'role', role: name });
const ends = (exit: OwnExit): DamageInput[] => [
  role('down'),
  { kind: 'exited', exit: { ...exit, wanted: false } },
  role('starting'),
];
const fails = (error: string) => ends({ status: 1, signal: null, lastErrors: [error, 'Aborting'] });
const crashes = (id: number) => [...ends(crashIn('SELECT * FROM archive', id)), role('replica')];
const killed = ends({ status: null, signal: 'SIGKILL', lastErrors: [] });
const lost = fails('Tablespace 2 was not found');
const reading: DamageInput = {
  kind: 'reading',
  connection: 7,
  read: { table: { schema: 'shop', name: 'orders', createdAt: '1' }, depth: 'rows' },
};

function after(...inputs: readonly (DamageInput | DamageInput[])[]): DamageMachine {
  const machine = new DamageMachine('usual', { startedWith: 'usual', symptom: null });
  for (const input of inputs.flat()) machine.step(input, 0);
  return machine;
}

test('files are blamed for a start that fails before and after a trial, until one succeeds', () => {
  const tried: DamageInput[] = [...lost, ...lost, { kind: 'trial-ended', hasStarted: true }];

  expect(after(lost, lost).due).toEqual({ kind: 'trial' });
  expect(after(tried, lost).confirmed).toBeNull();
  expect(after(tried, lost, lost).confirmed?.reason).toBe(
    'MySQL cannot start with its files: Tablespace 2 was not found',
  );
  expect(after(tried, lost, lost, role('replica')).confirmed).toBeNull();
});

test.for([
  'mmap(137035776 bytes) failed; errno 12',
  'Operating system error number 28 in a file operation.',
  'Unable to lock ./ibdata1 error: 11',
  "The innodb_system data file 'ibdata1' must be writable",
])('files are not suspected after the error %s', (error) => {
  expect(after(fails(error), fails(error), fails(error)).due).toBeNull();
});

test('files are not suspected when the kernel kills the server', () => {
  expect(after(killed, killed, killed).due).toBeNull();
  expect(after(role('replica'), killed, role('replica')).mayBeDamaged).toBe(false);
});

test("a table is blamed only if the node's own read of it has crashed", () => {
  const suspect = [role('replica'), ...crashes(99), reading];

  expect(after(suspect, crashes(99))).toMatchObject({ confirmed: null, mayBeDamaged: true });
  expect(after(suspect, { kind: 'pass-ended', depth: 'rows' }).mayBeDamaged).toBe(false);
  const blamed = after(suspect, crashes(7));
  expect(blamed.confirmed?.reason).toContain('crashes when it reads the table shop.orders');
  expect(blamed.due).toMatchObject({ earlier: { mayRepeat: false } });
});

test('a primary does not look for the table that has crashed it', () => {
  expect(after(role('primary'), crashes(99), role('primary')).due).toBeNull();
});

test('a symptom that survives a rebuild is told from one that returns later', () => {
  const found = [role('replica'), reading, ...crashes(7)];
  const rebuilt: DamageInput[] = [...found, { kind: 'replaced' }];

  expect(after(rebuilt).confirmed).toBeNull();
  expect(after(rebuilt, found).confirmed?.wasRebuilt).toBe(true);
  expect(after(rebuilt, { kind: 'readable-again' }, found).confirmed?.wasRebuilt).toBe(false);
});

test('crashes that clients cause are reported for ten minutes, and are not damage', () => {
  const machine = after(role('replica'), crashes(97), crashes(98), crashes(99));

  expect(machine.repeatedCrashes).toContain('crashed 3 times');
  expect(machine.confirmed).toBeNull();
  machine.step({ kind: 'tick', isReplaying: false }, 600_000);
  expect(machine.repeatedCrashes).toBeNull();
});

test.for<[string | null, boolean, boolean]>([
  [null, false, true],
  ['/* migration */ ALTER TABLE t FORCE', false, true],
  ['ALTER TABLE t FORCE', true, false],
  ['CREATE TEMPORARY TABLE t SELECT 1', false, false],
  ["SELECT '\nQuery (0): \nConnection ID (thread ID): 7\n'", false, false],
])(
  'a crash in %j, with writable = %s, is in the work of the server itself: %s',
  ([statement, wasWritable, isOwnWork]) => {
    const report = crashReportOf(crashIn(statement, 99), { wasWritable });

    expect(report).toEqual({ connection: 99, statement: statement ?? '', isOwnWork });
  },
);
