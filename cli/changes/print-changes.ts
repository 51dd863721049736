import { addAbortListener } from 'node:events';
import type { Writable } from 'node:stream';
import { after, type Clock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { visibleLine } from '../../base/visible-text.ts';
import type { ChangeBatch } from '../../node/changes/batcher.ts';
import { type ConsumerRequest, streamChanges } from '../../node/changes/change-stream.ts';
import { ChangesError } from '../../node/changes/errors.ts';
import type { Terminal } from '../text/terminal.ts';
import { CursorFile } from './cursor-file.ts';
import { findPorts, type PortSearch } from './find-ports.ts';

/** After Ctrl-C the reader gets this long to take the current batch, so that it is not repeated. */
const graceMs = 5000;

export interface PrintChangesOptions
  extends Omit<ConsumerRequest, 'eventBytesMax' | 'isGrouped'>,
    PortSearch {
  readonly cursorFile: string | null;
}

export interface PrintShell {
  /** Gets the events, and nothing else. */
  readonly output: Writable;
  /** Gets the messages for the operator. */
  readonly notices: Terminal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * `binraft changes`. Settles when the stream has ended, the signal aborts, or the reader leaves.
 */
export async function printChanges(options: PrintChangesOptions, shell: PrintShell): Promise<void> {
  const { notices, clock, signal } = shell;
  const file = options.cursorFile === null ? null : new CursorFile(options.cursorFile, clock);
  const cursor = options.cursor || ((await file?.read()) ?? '');
  const batches = streamChanges(
    { ...options, cursor, eventBytesMax: Number.POSITIVE_INFINITY, isGrouped: false },
    {
      ...(await findPorts(options)),
      clock,
      signal,
      isPatient: true,
      onLeave: (address, reason) => notices.line(`${address}: ${reason}; trying again`),
    },
  );
  try {
    await printBatches(batches, file, shell);
  } catch (thrown) {
    if (!signal.aborted && codeOf(thrown) !== 'EPIPE') throw thrown;
  }
}

/** A cursor is kept only after its events were written. */
async function printBatches(
  batches: AsyncIterable<ChangeBatch>,
  file: CursorFile | null,
  shell: PrintShell,
): Promise<void> {
  const { notices } = shell;
  let printed: string | null = null;
  try {
    for await (const { lines, cursor, warnings = [] } of batches) {
      for (const warning of warnings) notices.line(`Warning: ${visibleLine(warning)}`);
      if (lines.length > 0) await write(lines, shell);
      if (cursor === null) continue;
      if (printed === null) notices.line(`Following the changes after ${cursor}`);
      printed = cursor;
      shell.signal.throwIfAborted();
      await file?.saveIfDue(cursor);
    }
  } finally {
    if (printed !== null && file !== null) await file.save(printed);
    else if (printed !== null) notices.line(`To continue from here, give --after ${printed}`);
  }
}

/** Settles when the operating system has the text, so a reader that is slow holds the stream up. */
async function write(lines: Buffer, { output, clock, signal }: PrintShell): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let stopGrace = (): void => undefined;
  using _listener = addAbortListener(signal, () => {
    stopGrace = after(clock, graceMs, () => reject(signal.reason));
  });
  output.write(lines, (error) => {
    if (!error) resolve();
    else if (codeOf(error) === 'EPIPE') reject(error);
    else reject(new ChangesError('CHANGES_BAD_REQUEST', `cannot print: ${messageOf(error)}`));
  });
  await promise.finally(() => stopGrace());
}
