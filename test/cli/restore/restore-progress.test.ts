import { expect, test } from 'vitest';
import { RestoreProgress, stallMs } from '../../../cli/restore/restore-progress.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** Asks a server that answers after `silentMs`, and that is active during the first `activeMs`. */
function ask({ silentMs, activeMs }: { silentMs: number; activeMs: number }): Promise<string> {
  const clock = new FakeClock();
  clock.delay = (ms) => Promise.resolve(void clock.advance(ms));
  const begunMs = clock.monotonicMs();
  const elapsedMs = (): number => clock.monotonicMs() - begunMs;
  const server = {
    get progress(): number {
      return Math.min(activeMs, elapsedMs());
    },
  };
  const progress = new RestoreProgress({ server, clock, signal: new AbortController().signal });
  return progress.ask(() =>
    elapsedMs() < silentMs
      ? Promise.reject(new MySqlServerError('MYSQL_STATEMENT_TIMEOUT', 'no answer'))
      : Promise.resolve('answer'),
  );
}

test('a restore waits for a silent server for as long as it works', async () => {
  expect(await ask({ silentMs: 3 * stallMs, activeMs: 2.5 * stallMs })).toBe('answer');
});

test('a restore fails when its server has done nothing for a while', async () => {
  await expect(ask({ silentMs: 3 * stallMs, activeMs: stallMs })).rejects.toMatchObject({
    code: 'RESTORE_INCOMPLETE',
    message: expect.stringContaining('no progress'),
  });
});
