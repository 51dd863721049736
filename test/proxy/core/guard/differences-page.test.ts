import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { requiredSettings } from '../../../../mysql-bridge/server/config/required-settings.ts';
import { oldestSupportedVersion } from '../../../../mysql-bridge/server/mysql-version.ts';
import { fixedRules } from '../../../../proxy/core/guard/fixed-rules.ts';
import { sessionSettings } from '../../../../proxy/core/guard/session-settings.ts';
import { sourceFiles } from '../../../support/source-files.ts';

// docs/developing/sql.md promises to list every difference from a plain MySQL.

function read(path: string): string {
  return readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');
}

const page = read('docs/developing/sql.md');
const rows = page.split('\n').filter((line) => line.startsWith('|'));
const guard = sourceFiles('proxy/core/guard').map(read).join('\n');

function hasRowWith(words: readonly string[]): boolean {
  return rows.some((row) => words.every((word) => new RegExp(`\\b(?:${word})\\b`, 'i').test(row)));
}

test('each statement that is refused by its first words has a row with its code', () => {
  const missing = fixedRules.filter(
    ({ begins, code }) => !hasRowWith([...begins.split(' '), code]),
  );
  expect(missing).toEqual([]);
});

test('each other refusal has a row with its code and the keywords of its message', () => {
  const refusals = [...guard.matchAll(/refuse\('(\w+)', \{\s+what(.*)/g)].map(
    ([, code = '', what = '']) => [
      code,
      ...(what.replaceAll(/\$\{.*?\}/g, '').match(/\b(?:[A-Z]{3,}|\w+_\w+)\b/g) ?? []),
    ],
  );
  expect(refusals.length).toBeGreaterThan(15);
  expect(refusals.filter((words) => !hasRowWith(words))).toEqual([]);
});

test('each code of the guard, and each restricted session variable, has a row', () => {
  const names = [...(guard.match(/PROXY_\w+/g) ?? []), ...sessionSettings.map(({ name }) => name)];
  expect(names.filter((name) => !hasRowWith([name]))).toEqual([]);
});

test('each required setting that SQL can notice has a row', () => {
  const ofTheNode =
    /^(?:binlog_|log_|relay_|replica_|rpl_|innodb_|sync_binlog|skip_replica|persisted_|\w+_address)/;
  const names = requiredSettings(oldestSupportedVersion).map(({ name }) => name);
  expect(names.filter((name) => !ofTheNode.test(name) && !hasRowWith([name]))).toEqual([]);
});
