import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { toolFiles } from './test-files.ts';
import { gate, nameOf, partsAbout, partsOfShard, stagesOf, tiers } from './tiers.ts';

const full = tiers['test:full'];

test('every file with servers or tools runs in exactly one tier', () => {
  const files = stagesOf(Object.values(tiers).flat())
    .filter(({ mysqlSeries, environment }) => (mysqlSeries ?? environment) === undefined)
    .flatMap(({ command }) => ('vitest' in command ? command.vitest : []))
    .filter((argument) => !argument.startsWith('--'));

  const present = globSync(['test/{e2e,integration}/**/*.test.ts', ...toolFiles]);
  expect(files.sort()).toEqual(present.sort());
});

test('the release gate runs the quick tests first, then all of test:full, then its long parts', () => {
  const stages = stagesOf(gate);

  expect(stages.map(({ name }) => name)).toEqual([
    ...stagesOf(tiers.test).map(({ name }) => name),
    ...stagesOf(full).map(({ name }) => name),
    ...['seeds', 'production-page', 'faults', 'leader-kills', 'power-cuts', 'five-nodes'],
    'bad-days',
  ]);
  expect(stages.find(({ hasFileParts }) => hasFileParts)?.command).toEqual({
    vitest: [...full.filter((part) => typeof part === 'string'), 'test/e2e/installed.test.ts'],
  });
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
