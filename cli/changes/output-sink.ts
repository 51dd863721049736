import { fdatasyncSync, fstatSync, readSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { codeOf, messageOf } from '../../base/errors.ts';
import { ChangesError } from '../../node/changes/errors.ts';
import { createJsonCleaner } from '../text/terminal.ts';
import type { ChangesSink } from './changes-sink.ts';

// Sinks for standard output.

/** Nothing tells whether the reader has handled the events. Rejects with EPIPE if it has left. */
export function streamSink(output: Writable): ChangesSink {
  return {
    write: (lines) =>
      new Promise((resolve, reject) => {
        output.write(lines, (error) => {
          if (error) reject(codeOf(error) === 'EPIPE' ? error : cannotPrint(error));
          else resolve();
        });
      }),
    confirm: () => Promise.resolve(),
    [Symbol.dispose]: () => undefined,
  };
}

/** For output beside a cursor file. Rejects with CHANGES_BAD_REQUEST if it can lose events. */
export async function lastingSink(output: Writable, descriptor: number): Promise<ChangesSink> {
  const kind = fstatSync(descriptor);
  if (kind.isCharacterDevice()) return streamSink(output);
  if (!kind.isFile()) {
    const message =
      "--cursor-file cannot be used with a pipe, because the events in the pipe are lost if its reader crashes. Replace `| PROGRAM` with `--exec 'PROGRAM'`: the program then gets each batch of events on its standard input, and its exit status 0 moves the cursor";
    throw new ChangesError('CHANGES_BAD_REQUEST', message);
  }
  const visible = createJsonCleaner();
  // Unlike Node's stream, this notices a disk that takes only a part of the text.
  const write = (text: Buffer): Promise<void> =>
    printing(() => writeFileSync(descriptor, visible(text)));
  if (await endsInsideLine(descriptor, kind.size)) await write(Buffer.from('\n'));
  return {
    write,
    confirm: () => printing(() => fdatasyncSync(descriptor)),
    [Symbol.dispose]: () => undefined,
  };
}

/** A crash can leave half an event, which must not spoil the first one that is appended. */
async function endsInsideLine(descriptor: number, size: number): Promise<boolean> {
  if (size === 0) return false;
  await using file = await open(`/dev/fd/${descriptor}`).catch(() => null);
  const last = Buffer.from('\n');
  if (file !== null) readSync(file.fd, last, 0, 1, size - 1);
  return last.toString() !== '\n';
}

function printing(step: () => void): Promise<void> {
  return Promise.try(step).catch((thrown: unknown) => Promise.reject(cannotPrint(thrown)));
}

function cannotPrint(cause: unknown): ChangesError {
  return new ChangesError('CHANGES_BAD_REQUEST', `cannot print: ${messageOf(cause)}`, cause);
}
