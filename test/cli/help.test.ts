import { execFileSync, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { definitions } from '../../cli/command-list.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));

function printed(...args: readonly string[]): string {
  return execFileSync(process.execPath, [main, ...args], { encoding: 'utf8' });
}

test('--help lists every command in a group, beginning with set-up', () => {
  const headings = printed('--help').match(/^[A-Z].*:$/gm);
  expect(headings?.slice(0, 2)).toEqual(['Options:', 'Set up and run:']);
  expect(headings).not.toContain('Commands:');
});

test('--help lists exactly the commands that exist', () => {
  const listed = printed('--help').match(/(?<=^ {2})[a-z][a-z-]*/gm);
  expect(listed?.toSorted()).toEqual([...definitions.flatMap(([names]) => names), 'help'].sort());
});

test('a command has its options wherever its name stands', () => {
  const help = printed('check-history', '--help');
  expect(help).toContain('--html');
  expect(printed('help', 'check-history')).toBe(help);
  const { stderr } = spawnSync(process.execPath, [main, '--', 'check-history']);
  expect(String(stderr)).toContain('missing required argument');
});

test('a misspelt command gets a suggestion', () => {
  const { status, stderr } = spawnSync(process.execPath, [main, 'statsu']);
  expect([status, String(stderr)]).toEqual([2, expect.stringContaining('Did you mean status?')]);
});

test('the help of a command ends with its examples', () => {
  expect(printed('transfer', '--help')).toMatch(/\nExamples:\n.*\n {2}binraft transfer n2\n$/s);
});
