import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { longParts } from './long-parts.ts';

const root = new URL('../../', import.meta.url);
const commands = Object.values(longParts);

test('the parts run exactly the programs that are in test/load', () => {
  const programs = readdirSync(new URL('test/load', root), { withFileTypes: true }).map(
    (entry) => `test/load/${entry.name}${entry.isDirectory() ? '/run.ts' : ''}`,
  );

  const run = commands.flat().filter((word) => word.startsWith('test/load/'));

  expect(new Set(run)).toEqual(new Set(programs));
});

test('every npm script that a part runs exists', () => {
  const { scripts } = JSON.parse(readFileSync(new URL('package.json', root), 'utf8'));

  const run = commands.filter(([program]) => program === 'npm').map(([, , , name]) => name);

  expect(run).toContain('simulate');
  expect(Object.keys(scripts)).toEqual(expect.arrayContaining(run));
});
