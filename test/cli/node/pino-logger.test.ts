import { expect, test } from 'vitest';
import { createLogger } from '../../../cli/node/pino-logger.ts';

function logged(text: string): unknown {
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  const logger = createLogger('info', {}, { write, onDropped: () => undefined });
  logger.child({ bound: text }).info('backup', { name: text, list: [text] });
  return JSON.parse(lines.join(''));
}

const long = 'x'.repeat(200);

test.each([
  ['a first half', 'a\ud83d', 'a\ufffd'],
  ['a second half', '\ude00a', '\ufffda'],
  ['a half in a long text', `${long}\ud83d`, `${long}\ufffd`],
  ['a half after a backslash', `${long}\\\ud83d`, `${long}\\\ufffd`],
  ['whole characters', `${long}😀\u{e0001}`, `${long}😀\u{e0001}`],
  ['text that looks like an escape', String.raw`\ud83d`, String.raw`\ud83d`],
])('the log has only well-formed text, given %s', (_, text, expected) => {
  expect(logged(text)).toMatchObject({ bound: expected, name: expected, list: [expected] });
});
