import { execFileSync } from 'node:child_process';
import { constants, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { droppedLineCount, QueuedOutput } from '../../../base/queued-output.ts';
import { standardOutput } from '../../../node/audit/standard-output.ts';
import { parseAuditLines } from '../../support/audit-lines.ts';
import { batchOf, openAuditLog, untilWritten } from '../../support/audit-log.ts';
import { until } from '../../support/eventually.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** An audit log on a pipe that nobody reads before `read` is called. */
function setUp() {
  const directory = temporaryDirectory();
  onTestFinished(() => directory[Symbol.dispose]());
  const path = join(directory.path, 'pipe');
  execFileSync('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const output = new QueuedOutput(fd, new SystemClock());
  const log = openAuditLog(directory.path, { destination: standardOutput(output) });
  const read = () => {
    const reader = { socket: new Socket({ fd, writable: false }), text: '' };
    reader.socket.setEncoding('utf8').on('data', (text) => {
      reader.text += text;
    });
    onTestFinished(() => void reader.socket.destroy());
    return reader;
  };
  return { output, log, read };
}

test("behind a stalled reader, records and the node's log stay whole and displace nothing", async () => {
  const { output, log, read } = setUp();
  const droppedBefore = droppedLineCount();
  await untilWritten(log);
  const numbers = Array.from({ length: 200 }, (_, at) => at);
  for (const number of numbers) {
    log.write(0, batchOf(String(number).padEnd(6000)));
    output.write(`${JSON.stringify({ number })}\n`);
    await new Promise(setImmediate);
  }
  expect(log.counts.queued).toBeGreaterThan(180);

  const reader = read();
  await untilWritten(log);
  await log.close();
  await until(() => reader.text.endsWith('"stopped"}\n'), 'the last line has arrived');
  const lines = parseAuditLines(reader.text);
  expect(lines.flatMap(({ number }) => number ?? [])).toEqual(numbers);
  expect(lines.flatMap(({ statement }) => statement ?? []).map(Number)).toEqual(numbers);
  expect([log.counts.lost, droppedLineCount()]).toEqual([0, droppedBefore]);
});

test('a record begins a new line after output that has not ended its own', async () => {
  const { output, log, read } = setUp();
  const reader = read();
  await untilWritten(log);
  output.write('a warning');
  await log.close();
  await until(() => reader.text.endsWith('"stopped"}\n'), 'the last line has arrived');
  expect(reader.text.split('\n')[1]).toBe('a warning');
});

test('records for a reader that has left are counted as lost', async () => {
  const { log, read } = setUp();
  await untilWritten(log);
  read().socket.destroy();
  log.write(0, batchOf('DROP TABLE a', 'DROP TABLE b'));
  await log.close();
  expect(log.counts).toEqual({ written: 1, lost: 3, queued: 0 });
});
