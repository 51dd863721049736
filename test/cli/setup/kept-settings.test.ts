import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { joined, withKeptSettings } from '../../../cli/setup/kept-settings.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('a merge keeps every field that it does not replace', () => {
  expect(
    joined({ mysql: { port: 1 } }, { mysql: { port: 2, mysqld: 'm' }, timings: { tickMs: 100 } }),
  ).toEqual({ mysql: { port: 1, mysqld: 'm' }, timings: { tickMs: 100 } });
});

test('a rewritten node.yaml has only the timings of the command line', () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'node.yaml');
  writeFileSync(path, 'zone: a\ntimings: { tickMs: 100, heartbeatTicks: 2 }\n');

  expect(withKeptSettings(path, {})).toEqual({ zone: 'a' });
  expect(withKeptSettings(path, { timings: { tickMs: 50 } })).toEqual({
    zone: 'a',
    timings: { tickMs: 50 },
  });
});
