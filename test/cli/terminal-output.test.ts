import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { paintOf } from '../../base/paint.ts';
import { wrap } from '../../cli/text/status-text.ts';
import { renderTable } from '../../cli/text/table.ts';
import { createJsonOutput, createTerminal, type Terminal } from '../../cli/text/terminal.ts';
import { productFolders, sourceFiles } from '../support/source-files.ts';

const root = new URL('../../', import.meta.url).pathname;
const odd = 'a\u001b[8m\r\u0007\u007f\u009b2J\u202e\u2066\u2028\u{e0041}z';
const shown = String.raw`a\u001b[8m\u000d\u0007\u007f\u009b2J\u202e\u2066\u2028\udb40\udc41z`;
const control = /(?!\n)[\p{Cc}\p{Bidi_Control}]/u;

/** Returns the output on a stream that claims to be a terminal with colours. */
function printed(print: (terminal: Terminal) => void): string {
  const stream = Object.assign(new PassThrough(), { isTTY: true, hasColors: () => true });
  print(createTerminal(stream as unknown as NodeJS.WriteStream, { noColor: false }));
  return String(stream.read());
}

test('control characters become visible, and our colours around them still work', () => {
  const output = printed((terminal) => terminal.line(paintOf(true)('red', `${odd} $& \u001b[31m`)));
  expect(output).toBe(`\u001b[31m${shown} $& \\u001b[31m\u001b[39m\n`);
});

test('accents, other scripts and emoji are printed as they are', () => {
  const text = 'jürgen 日本 שלום 👩\u200d💻';
  expect(printed((terminal) => terminal.line(text))).toBe(`${text}\n`);
});

test('a progress line is redrawn, and stays one line', () => {
  const output = printed((terminal) => terminal.progress(odd, 1, ' a\nb'));
  expect(output).toBe(`\r\u001b[2K${shown} ${'█'.repeat(30)} 100% a\\nb`);
});

test('a name can neither add a line to a table nor shift its columns', () => {
  const rows = ['a\nb\tc', '\u001b[2J', '日本', 'e\u0301'].map((name) => [name, 'ok']);
  expect(renderTable(['name', 'state'], rows, { colours: false }).split('\n')).toEqual([
    'name       state',
    'a\\nb\\tc    ok',
    '\\u001b[2J  ok',
    '日本       ok',
    'e\u0301          ok',
  ]);
});

test('a name cannot add a line to a paragraph', () => {
  expect(wrap(`table ${odd}\nOK`)).toEqual([`table ${shown}\\nOK`]);
});

test('JSON keeps its values', async () => {
  const unit = fc.oneof(fc.constantFrom(...odd, '\\', '"', '\n'), fc.string({ unit: 'binary' }));
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const value = { [text]: text };
      const output = printed((terminal) => terminal.line(JSON.stringify(value, null, 2)));
      expect(output).not.toMatch(control);
      expect(JSON.parse(output)).toEqual(value);
    }),
  );
});

test('a stream of JSON lines keeps its values, also in lines of several megabytes', async () => {
  const values = ['plain', '\u007f', odd, `${'日'.repeat(1_000_000)}${odd}`];
  const pipe = new PassThrough();
  const reading = readText(pipe);
  const output = createJsonOutput(pipe);
  for (const value of values) output.write(`${JSON.stringify(value)}\n`);
  await finished(output.end());
  pipe.end();
  const lines = (await reading).trimEnd().split('\n');
  expect(lines.filter((line) => control.test(line))).toEqual([]);
  expect(lines.map((line) => JSON.parse(line))).toEqual(values);
});

const logOneLine = `import('./cli/node/pino-logger.ts').then(({ createLogger }) =>
  createLogger('info', {}, process.stdout).info('started', { name: process.argv[1] }))`;

test.each([
  ['a usage error', ['cli/main.ts', 'status', `--${odd}`]],
  ['the error of a command', ['cli/main.ts', 'check-history', odd]],
  ['the log of a node', ['--eval', logOneLine, odd]],
])('%s shows control characters as text', { timeout: 60_000 }, (_, words) => {
  const { stdout, stderr } = spawnSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
  expect(stdout + stderr).toContain(String.raw`\u009b2J\u202e`);
  expect(stdout + stderr).not.toMatch(control);
});

const waysToTheTerminal = [
  /\bprocess\.std(?:out|err)\b/,
  /\bstd(?:out|err)\b.*\} (?:= process\b|from 'node:process')/,
  /\bconsole\.\w|'node:tty'|'pino'|\/dev\/(?:std(?:out|err)|tty)/,
  /\bwrite(?:File)?(?:Sync)?\([12],/,
];

test('only the files that clean their output can write to standard output or error', () => {
  const writers = productFolders.flatMap(sourceFiles).filter((path) => {
    const code = readFileSync(root + path, 'utf8');
    return waysToTheTerminal.some((way) => way.test(code));
  });
  expect(writers.sort()).toEqual([
    'base/queued-output.ts',
    'cli/node/pino-logger.ts',
    'cli/shell/standard-streams.ts',
  ]);
});
