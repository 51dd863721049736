import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { parseEvent } from '../node/changes/change-event.ts';
import { startPlainPrimary } from '../node/changes/plain-primary.ts';
import { RunningProgram } from '../node/changes/running-program.ts';
import { scalar } from './source-support.ts';

// How `binraft changes` keeps its cursor, as a shell script sees it.

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'binraft-changes-'));
const fifty = Array.from({ length: 50 }, (_, at) => at + 1);
const path = (name: string): string => join(directory, name);
const textOf = (name: string): string => readFileSync(path(name), 'utf8');
const idsOf = (lines: readonly string[]): unknown[] =>
  lines.map((line) => parseEvent(line).after?.['id']);
let mysql: Awaited<ReturnType<typeof startPlainPrimary>>;
let start = '';

beforeAll(async () => {
  mysql = await startPlainPrimary();
  writeFileSync(path('password'), mysql.account.password, { mode: 0o600 });
  await run('CREATE DATABASE shop; USE shop; CREATE TABLE t (id INT PRIMARY KEY, body TEXT)');
});

afterAll(async () => {
  await mysql?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

beforeEach(async () => {
  await run('TRUNCATE t');
  start = await now();
  writeFileSync(path('cursor'), start);
  await run(fifty.map((id) => `INSERT INTO t (id) VALUES (${id})`).join(';'));
});

test('a cursor file is refused beside a pipe, with the form that loses nothing', async () => {
  using program = changes('--exit | cat');
  await program.ended;
  expect(program.errors).toMatch(/CHANGES_BAD_REQUEST.*--exec 'PROGRAM'/s);
  expect([program.lines, textOf('cursor')]).toEqual([[], start]);
});

test.each([
  ['read -r line; kill -9 $$', 'status 137'],
  ['false | cat; cat', 'status 1'],
  ['read -r line', 'before it had read all events'],
])('the events of the command "%s" come again', async (command, reason) => {
  using failed = changes(`--exit --exec '${command}'`);
  expect(await failed.ended).toBe(1);
  expect(failed.errors.replaceAll(/\s+/g, ' ')).toMatch(new RegExp(`NOT_CONFIRMED.*${reason}`));
  expect(textOf('cursor').trim()).toBe(start);
});

test('the file wins over --after, unless that is ahead of it', async () => {
  const idsAfter = async (cursor: string): Promise<unknown> => {
    using program = changes(`--exit --after ${cursor} --exec 'cat /dev/stdin'`);
    expect(await program.ended, program.errors).toBe(0);
    return idsOf(program.lines);
  };
  rmSync(path('cursor'));
  expect(await idsAfter(start)).toEqual(fifty);
  expect(await idsAfter(start)).toEqual([]);
  await run('INSERT INTO t (id) VALUES (51)');
  const ahead = await now();
  await run('INSERT INTO t (id) VALUES (52)');
  expect(await idsAfter(ahead)).toEqual([52]);
});

test('one run of the command gets the whole copy, and only its success saves a cursor', async () => {
  rmSync(path('cursor'));
  await run("UPDATE t SET body = REPEAT('x', 60000)");
  using failed = changes("--copy --exit --exec 'head -n 20'");
  expect([await failed.ended, existsSync(path('cursor'))]).toEqual([1, false]);
  using program = changes("--copy --exit --exec 'wc -l'");
  expect([await program.ended, program.lines]).toEqual([0, ['50']]);
  expect(textOf('cursor').trim()).toBe(await now());
});

test('a command does not see the end of its input when the stream fails inside a transaction', async () => {
  await run('CREATE TABLE u (id INT)');
  writeFileSync(path('cursor'), await now());
  await run(`BEGIN; UPDATE t SET body = REPEAT('x', 60000);
    SET GLOBAL binlog_row_metadata = MINIMAL; INSERT INTO u VALUES (1);
    SET GLOBAL binlog_row_metadata = FULL; COMMIT`);
  using program = changes("--exit --exec 'cat > seen; echo committed'");
  expect([await program.ended, program.lines]).toEqual([1, []]);
  expect([program.errors, textOf('seen')]).toEqual([
    expect.stringContaining('CHANGES_NOT_DECODABLE'),
    expect.stringContaining('"op":"u"'),
  ]);
});

test('after Ctrl-C the command finishes its batch, and that counts', async () => {
  using program = changes("--exec 'cat; until [ -e go ]; do sleep 0.05; done'");
  await program.until(() => program.lines.length > 0, 'the command runs');
  const stopped = program.stop();
  writeFileSync(path('go'), '');
  expect(await stopped).toBe(0);
  using rest = changes('--exit --exec cat');
  await rest.ended;
  expect(idsOf([...program.lines, ...rest.lines])).toEqual(fifty);
});

test.each([['> shown'], ["--exec 'cat > shown'"]])(
  'no value can control the terminal that shows the output of %s',
  async (output) => {
    await run("INSERT INTO t VALUES (51, _utf8mb4 x'c29b324ae280ae')");
    using program = changes(`--exit ${output}`);
    expect(await program.ended, program.errors).toBe(0);
    expect(textOf('shown')).toContain(String.raw`"body":"\u009b2J\u202e"`);
  },
);

test('a file gets whole lines, also after half a line from a crash', async () => {
  writeFileSync(path('events'), '{"op":');
  using program = changes('--exit >> events');
  expect(await program.ended, program.errors).toBe(0);
  expect(idsOf(textOf('events').split('\n').slice(1, -1))).toEqual(fifty);
  expect(textOf('cursor').trim()).toBe(await now());
});

function changes(rest: string): RunningProgram {
  const login = `--user ${mysql.account.user} --password-file password`;
  const line = `exec "$0" "$1" changes shop --nodes 127.0.0.1:${mysql.server.port} ${login} --cursor-file cursor ${rest}`;
  return new RunningProgram(['sh', '-c', line, process.execPath, main], directory);
}

async function run(sql: string): Promise<void> {
  await mysql.session.query(sql);
}

function now(): Promise<string> {
  return scalar(mysql.session, 'SELECT @@gtid_executed');
}
