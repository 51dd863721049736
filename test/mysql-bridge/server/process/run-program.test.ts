import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { runProgram } from '../../../../mysql-bridge/server/process/run-program.ts';

test('a program that does not exist leaves nothing that keeps the process alive', () => {
  const url = new URL('../../../../mysql-bridge/server/process/run-program.ts', import.meta.url);
  const script = `import('${url}').then(({ runProgram }) => runProgram(['/missing'], { timeoutMs: 1e9 }))`;

  expect(spawnSync(process.execPath, ['--eval', script], { timeout: 60_000 }).status).toBe(0);
});

test('a program is killed at its deadline', async () => {
  expect(await runProgram(['sleep', '1000'], { timeoutMs: 10 })).toMatchObject({
    failure: 'ended by SIGKILL',
  });
});
