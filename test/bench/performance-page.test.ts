import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { comparisons } from '../../bench/comparisons/registry.ts';
import { pageTables } from '../../bench/core/page-tables.ts';
import { defaultOut } from '../../bench/options.ts';
import { pageWithResults, resultPages } from '../../bench/performance-page.ts';

const pages = resultPages.map((path) => readFileSync(path, 'utf8')).join('');

test('the manual has a place for each table, and a table for each comparison', () => {
  expect(pageTables.filter(({ name }) => !pages.includes(`<!-- ${name} -->`))).toEqual([]);
  expect(new Set(pageTables.map(({ comparison }) => comparison))).toEqual(
    new Set(comparisons.keys()),
  );
});

test('the manual and the README show the results that are stored', async () => {
  for (const path of resultPages)
    expect(await pageWithResults(path, defaultOut)).toBe(readFileSync(path, 'utf8'));
});

test('the comparisons of the manual were measured on one kind of machine', () => {
  const page = readFileSync(new URL('../../docs/performance.md', import.meta.url), 'utf8');

  expect([...new Set(page.match(/[^|]+ cores, [\d.]+ GiB/g))]).toHaveLength(1);
});
