import { appendFile, readdir, readFile, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type LogFields, silentLogger } from '../../../../base/logger.ts';
import {
  copyErrorLog,
  lastErrorsOf,
  rotateErrorLog,
  trimErrorLog,
} from '../../../../mysql-bridge/server/process/error-log.ts';
import { eventually } from '../../../support/eventually.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { temporaryDirectory } from '../fixtures.ts';

test('each start has a log of its own, and five earlier ones are kept', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'mysqld.log');

  for (let run = 1; run <= 8; run += 1) {
    await rotateErrorLog(path);
    await writeFile(path, `run ${run}`);
  }

  expect((await readdir(directory.path)).sort()).toEqual(
    ['', '.1', '.2', '.3', '.4', '.5'].map((end) => `mysqld.log${end}`),
  );
  expect(await readFile(path, 'utf8')).toBe('run 8');
  expect(await readFile(`${path}.1`, 'utf8')).toBe('run 7');
  expect(await readFile(`${path}.5`, 'utf8')).toBe('run 3');
});

test('errors and crashes explain an exit, but notes and warnings do not', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'mysqld.log');
  const lines = [
    '2026-01-01T00:00:00Z 0 [System] [MY-010931] [Server] /x/mysqld: ready for connections.',
    '2026-01-01T00:00:01Z 0 [Warning] [MY-010069] [Server] something',
    '2026-01-01T00:00:02Z 0 [ERROR] [MY-010262] [Server] Bind on TCP/IP port: Address already in use',
    'mysqld got signal 11 ;',
    'mysqld: error while loading shared libraries: libaio.so.1',
  ];
  await writeFile(path, `${lines.join('\n')}\n`);

  expect(await lastErrorsOf(path)).toEqual(lines.slice(2));
  expect(await lastErrorsOf(join(directory.path, 'missing'))).toEqual([]);
});

test('of a huge log only the end is read, at most twenty lines of bounded length', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'mysqld.log');
  const line = (number: number): string => `[ERROR] ${number} ${'x'.repeat(900)}\n`;
  await writeFile(path, Array.from({ length: 3000 }, (_, index) => line(index)).join(''));

  const errors = await lastErrorsOf(path);

  expect(errors).toHaveLength(20);
  expect(errors.at(-1)).toMatch(/^\[ERROR\] 2999 /);
  expect(Math.max(...errors.map(({ length }) => length))).toBe(500);
});

test('the error log of a running server is truncated in place once it is large', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'mysqld.log');
  await writeFile(path, 'small');
  await trimErrorLog(path);
  expect(await readdir(directory.path)).toEqual(['mysqld.log']);

  await truncate(path, 17 * 1024 * 1024);
  await trimErrorLog(path);

  expect((await stat(path)).size).toBe(0);
  expect((await stat(`${path}.1`)).size).toBe(17 * 1024 * 1024);
});

test('new lines are copied whole and once, also after a trim, and a flood is cut short', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'mysqld.log');
  const clock = new FakeClock();
  const lines: string[] = [];
  const record = (event: string, fields?: LogFields): void =>
    void lines.push(`${event} ${fields?.['line']}`);
  const logger = { ...silentLogger, info: record, warn: record, error: record };
  const copied = (count: number): Promise<boolean> =>
    eventually(() => {
      clock.advance(500);
      return Promise.resolve(lines.length >= count || null);
    }, `${count} lines are copied`);
  const time = '2027-01-31T03:00:00Z';
  await writeFile(path, `old\n${time} café\n[Warning] ha`);
  const finish = copyErrorLog({ path, offset: 4 }, { clock, logger });

  await copied(1);
  await appendFile(path, 'lf\n');
  await copied(2);
  await writeFile(path, `${time} trimmed\n`);
  await copied(3);
  await appendFile(path, `${'flood\n'.repeat(100_000)}[ERROR] last\n`);
  await finish();

  expect([...lines.slice(0, 4), lines.at(-1)]).toEqual([
    `mysqld-log ${time} café`,
    'mysqld-warning [Warning] half',
    `mysqld-log ${time} trimmed`,
    expect.stringContaining(`bytes are only in ${path}`),
    'mysqld-error [ERROR] last',
  ]);
});

test('values and statements stay in the file', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'mysqld.log');
  const head = '2027-01-31T03:00:00Z 9 [ERROR] [MY-010584] [Repl] Duplicate entry ';
  await writeFile(path, `${head}'Alice\nSmith' for key 'k'\nQuery (7f1c): DO 4711\n`);
  const lines: unknown[] = [];
  const record = (_event: string, fields?: LogFields): void => void lines.push(fields?.['line']);
  const logger = { ...silentLogger, info: record, warn: record, error: record };

  await copyErrorLog({ path, offset: 0 }, { clock: new FakeClock(), logger })();

  expect(lines).toEqual([`${head}[removed]`]);
  expect(await lastErrorsOf(path)).toEqual(lines);
});
