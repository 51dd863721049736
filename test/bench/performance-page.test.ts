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
