import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { comparisons } from '../../bench/comparisons/registry.ts';
import { lastRelease } from '../../bench/core/last-release.ts';
import { sectionOf } from '../../bench/core/page-section.ts';
import { pageTables } from '../../bench/core/page-tables.ts';
import { defaultOut, readOptions } from '../../bench/options.ts';
import { pageWithResults, resultPages } from '../../bench/performance-page.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { machineWith, writeResultFile } from './result-file.ts';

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

test.each([
  ['binraft 0.7.0', { binraft: { version: '0.7.0', commit: '0123abcd', isChanged: false } }],
  ['binraft 0.7.0 (modified)', { binraft: { version: '0.7.0', commit: null, isChanged: true } }],
  ['commit 78ba479d (modified)', { machine: machineWith({ binraft: '78ba479d-dirty' }) }],
])('a table names %s, and the earlier release, as its result does', async (code, fields) => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'page.md');
  writeFileSync(path, '<!-- release --><!-- /release --><!-- bulk --><!-- /bulk -->');
  const sample = { round: 1, measure: 'oltp_insert', x: 1, metrics: {}, distribution: [] };
  writeResultFile(directory.path, 'release', {
    ...fields,
    contenders: [{ name: 'last-release', title: 'binraft 0.1.9, from the history' }],
    samples: [{ ...sample, contender: 'binraft' }],
  });

  const page = await pageWithResults(path, directory.path);

  expect(page).toContain('divided by that of 0.1.9 |');
  expect(page).toContain(`|\n\nMeasured with ${code}.\n`);
  expect(sectionOf(page, 'bulk')).toBe('Not measured.');
});

test('each comparison with the last release has its version where the tables look for it', () => {
  const titles = [...comparisons.values()]
    .flatMap((make) => make(readOptions([], undefined)).contenders)
    .filter(({ name }) => name === lastRelease.name)
    .map(({ title }) => title.split(',')[0]);

  expect([...new Set(titles)]).toEqual([`binraft ${lastRelease.version}`]);
});
