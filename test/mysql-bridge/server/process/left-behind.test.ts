import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../../base/clock.ts';
import {
  dataDirectoryArgument,
  killLeftBehind,
} from '../../../../mysql-bridge/server/process/left-behind.ts';

const clock = new SystemClock();

/** A process that ignores catchable signals, and has `argument` on its command line. */
async function stubborn(argument: string): Promise<ChildProcess> {
  const script = 'trap "" TERM; echo ready; read line';
  const child = spawn('sh', ['-c', script, 'mysqld', argument], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  if (child.stdout !== null) await once(child.stdout, 'data');
  return child;
}

test('an orphaned server on this data directory is killed, and one on another directory is not', async () => {
  const directory = `/nowhere/${process.pid}/data`;
  const ours = await stubborn(dataDirectoryArgument(directory));
  const others = await stubborn(dataDirectoryArgument(`${directory}-of-another`));
  const exits = once(ours, 'exit');

  const killed = await killLeftBehind([directory], clock);

  expect(killed).toEqual([ours.pid]);
  expect((await exits)[1]).toBe('SIGKILL');
  expect(others.exitCode).toBeNull();
  expect(others.kill(0)).toBe(true);
  others.kill('SIGKILL');
});

test('nothing is killed if there is no orphaned server', async () => {
  expect(await killLeftBehind([`/nowhere/${process.pid}/other`], clock)).toEqual([]);
});
