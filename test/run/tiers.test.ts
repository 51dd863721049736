import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { toolFiles } from './test-files.ts';
import { gateAfter, nameOf, partsAbout, partsOfShard, stagesOf, tiers } from './tiers.ts';

const full = tiers['test:full'];

test('every file with servers or tools runs in exactly one tier', () => {
  const files = stagesOf(Object.values(tiers).flat())
    .filter(({ mysqlSeries, environment }) => (mysqlSeries ?? environment) === undefined)
    .flatMap(({ command }) => ('vitest' in command ? command.vitest : []))
    .filter((argument) => !argument.startsWith('--'));

  const present = globSync(['test/{e2e,integration}/**/*.test.ts', ...toolFiles]);
  expect(files.sort()).toEqual(present.sort());
});

const longNames = tiers['test:long'].map(nameOf);
const namesOfEveryGate = [
  ...['seeds', 'mutations', 'exploration', 'generated-sql', 'installed', 'host-packages'],
  ...['production-page', 'mysql-upgrade', 'faults', 'leader-kills', 'power-cuts', 'five-nodes'],
  ...['outcomes', 'following-backup', 'bad-days', 'soak', 'speed'],
];

function passesAt(names: string[], at: string) {
  return names.map((name) => [name, { commit: 'abc', at, minutes: 1 }] as const);
}

test('the release gate runs the quick tests first, then all of test:full, then its long parts', () => {
  const stages = stagesOf(gateAfter(new Map()));

  expect(stages.map(({ name }) => name)).toEqual([
    ...stagesOf(tiers.test).map(({ name }) => name),
    ...stagesOf(full).map(({ name }) => name),
    ...namesOfEveryGate,
    ...longNames.filter((name) => !namesOfEveryGate.includes(name)),
  ]);
  expect(stages.find(({ hasFileParts }) => hasFileParts)?.command).toEqual({
    vitest: full.filter((part) => typeof part === 'string'),
  });
});

test('three releases in a row run every long part, and each runs a third of those that take turns', () => {
  let passes = new Map(passesAt(longNames, '2027-01-01 00:00'));
  const third = Math.ceil((longNames.length - namesOfEveryGate.length) / 3);

  for (const month of ['02', '03', '04']) {
    const inGate = gateAfter(passes).map(nameOf);
    const run = longNames.filter((name) => inGate.includes(name));
    expect(run).toHaveLength(namesOfEveryGate.length + third);
    passes = new Map([...passes, ...passesAt(run, `2027-${month}-01 00:00`)]);
  }

  expect([...passes].filter(([, { at }]) => at.startsWith('2027-01'))).toEqual([]);
});

test('the shards together run every part once', () => {
  const shards = [1, 2, 3, 4, 5, 6].map((number) => partsOfShard(full, { number, count: 6 }));

  expect(shards.flat().map(nameOf).sort()).toEqual(full.map(nameOf).sort());
});

test('a subject selects by substring, unless it is a whole name', () => {
  const parts = ['faults', 'faults-with-backup', 'backup-stores'];

  expect(partsAbout(parts, 'backup')).toEqual(['faults-with-backup', 'backup-stores']);
  expect(partsAbout(parts, 'faults')).toEqual(['faults']);
});
