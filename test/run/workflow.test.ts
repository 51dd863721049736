import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const hasActionlint = spawnSync('actionlint', ['-version']).status === 0;

test.skipIf(!hasActionlint)('actionlint accepts the workflow', () => {
  const linted = spawnSync('actionlint', ['.github/workflows/test.yml'], { encoding: 'utf8' });

  expect(linted).toMatchObject({ status: 0, stdout: '' });
});
