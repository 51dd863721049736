import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isCrashing, isEnding } from '../../../../mysql-bridge/server/process/is-ending.ts';

test('a killed child is recognized before its exit event, and a running child is not', async () => {
  const child = spawn('sleep', ['600']);
  await once(child, 'spawn');
  const { pid = 0 } = child;
  expect(isEnding(pid)).toBe(false);

  let hasExited = false;
  child.once('exit', () => {
    hasExited = true;
  });
  process.kill(pid, 'SIGKILL');
  // The exit event cannot arrive within this turn of the event loop.
  while (!isEnding(pid));

  expect(hasExited).toBe(false);
  await once(child, 'exit');
  expect(isEnding(pid)).toBe(false);
});

test.each([
  ['kill -KILL $$', true],
  ['exit 2', true],
  ['exit 0', false],
])('whether a child that runs `%s` crashes is known before its exit event', async (end, is) => {
  const child = spawn('sh', ['-c', end]);
  const { pid = 0 } = child;
  while (!readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z '));

  expect(isCrashing(pid)).toBe(is);
  await once(child, 'exit');
});
