import { expect, test, vi } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { lockCache } from '../../../cli/find-mysql/cache-lock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const clock = new SystemClock();

test('a second process waits until the lock is given back', async () => {
  using directory = temporaryDirectory();
  const first = await lockCache(directory.path, 'fetch', { clock });
  const watched = new SystemClock();
  const delay = vi.spyOn(watched, 'delay').mockImplementation(async () => {
    await first[Symbol.asyncDispose]();
  });

  await using _second = await lockCache(directory.path, 'fetch', { clock: watched });

  expect(delay).toHaveBeenCalledOnce();
});

test('the wait for the lock can be aborted, and has a limit', async () => {
  using directory = temporaryDirectory();
  await using _held = await lockCache(directory.path, 'fetch', { clock });

  const aborted = lockCache(directory.path, 'fetch', { clock, signal: AbortSignal.abort() });
  await expect(aborted).rejects.toThrow(/abort/i);

  const hurried = new SystemClock();
  vi.spyOn(hurried, 'monotonicMs').mockReturnValueOnce(0).mockReturnValue(3_600_000);
  await expect(lockCache(directory.path, 'fetch', { clock: hurried })).rejects.toMatchObject({
    code: 'DATA_IN_USE',
    message: expect.stringContaining(directory.path),
  });
});
