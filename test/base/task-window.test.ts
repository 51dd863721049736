import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { TaskWindow } from '../../base/task-window.ts';

test('as many tasks run at once as the window allows, and no more', async () => {
  const counts: number[] = [];
  let running = 0;
  const task = async (): Promise<void> => {
    running += 1;
    counts.push(running);
    await nextTurn();
    running -= 1;
  };
  await using tasks = new TaskWindow(3);

  for (let started = 0; started < 10; started += 1) await tasks.add(task());
  await tasks.finish();

  expect([Math.max(...counts), running]).toEqual([3, 0]);
});

test('a failed task is reported, and the others have ended by then', async () => {
  let hasEnded = false;
  const run = async (): Promise<void> => {
    await using tasks = new TaskWindow(3);
    await tasks.add(Promise.reject(new Error('disk full')));
    await tasks.add(
      nextTurn().then(() => {
        hasEnded = true;
      }),
    );
    await tasks.finish();
  };

  await expect(run()).rejects.toThrow('disk full');
  expect(hasEnded).toBe(true);
});
