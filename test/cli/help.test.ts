import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));

function printed(...args: readonly string[]): string {
  return execFileSync(process.execPath, [main, ...args], { encoding: 'utf8' });
}

test('--help lists every command in a group, beginning with set-up', () => {
  const headings = printed('--help').match(/^[A-Z].*:$/gm);
  expect(headings?.slice(0, 2)).toEqual(['Options:', 'Set up and run:']);
  expect(headings).not.toContain('Commands:');
});

test('the help of a command ends with its examples', () => {
  expect(printed('transfer', '--help')).toMatch(/\nExamples:\n.*\n {2}binraft transfer n2\n$/s);
});
