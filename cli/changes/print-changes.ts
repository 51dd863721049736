import type { Writable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { visibleLine } from '../../base/visible-text.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { ChangeBatch } from '../../node/changes/batcher.ts';
import { type ConsumerRequest, streamChanges } from '../../node/changes/change-stream.ts';
import { ChangesError } from '../../node/changes/errors.ts';
import { stalePasswordAdvice } from '../client/administrator.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import type { Terminal } from '../text/terminal.ts';
import type { ChangesSink } from './changes-sink.ts';
import { CommandSink } from './command-sink.ts';
import { CursorFile } from './cursor-file.ts';
import { deliverBatches } from './deliver-batches.ts';
import { findPorts, type PortSearch } from './find-ports.ts';
import { lastingSink, streamSink } from './output-sink.ts';

const standardOutputDescriptor = 1;

export interface PrintChangesOptions
  extends Omit<ConsumerRequest, 'eventBytesMax' | 'isGrouped'>,
    PortSearch {
  readonly cursorFile: string | null;
  /** A shell command that gets the events, and confirms them with its exit status. */
  readonly command?: string | undefined;
}

export interface PrintShell {
  /** Standard output. It gets the events, and nothing else. */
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
  const { notices, clock } = shell;
  using sink = await sinkFor(options, shell.output);
  const file = options.cursorFile === null ? null : new CursorFile(options.cursorFile);
  const cursor = (await file?.startFor(options.cursor)) ?? options.cursor;
  const leave = new AbortController();
  const signal = AbortSignal.any([shell.signal, leave.signal]);
  const stream = streamChanges(
    { ...options, cursor, eventBytesMax: Number.POSITIVE_INFINITY, isGrouped: false },
    {
      ...(await findPorts(options)),
      clock,
      signal,
      isPatient: true,
      onLeave: (address, reason) => notices.line(`${address}: ${reason}; trying again`),
    },
  );
  let confirmed: string | null = null;
  const onConfirmed = async (newest: string): Promise<void> => {
    await file?.save(newest);
    if (confirmed === null) notices.line(`Following the changes after ${newest}`);
    confirmed = newest;
  };
  const batches = withWarningsShown(stream, notices);
  try {
    await deliverBatches(batches, { sink, onConfirmed, clock, signal });
  } catch (thrown) {
    // The reader has not handled what was still in the pipe, so no cursor is known to be right.
    if (codeOf(thrown) === 'EPIPE') confirmed = null;
    else if (!shell.signal.aborted) throw options.account === null ? withAdvice(thrown) : thrown;
  } finally {
    leave.abort();
    batches.return().catch(() => undefined);
    if (confirmed !== null && file === null)
      notices.line(`To continue from here, give --after ${confirmed}`);
  }
}

/** The operator gave no password, and may not know where a refused one came from. */
function withAdvice(thrown: unknown): unknown {
  if (!(thrown instanceof ChangesError)) return thrown;
  const { code, message, cause } = thrown;
  const isRefused =
    codeOf(cause) === 'MYSQL_ACCESS_DENIED' || errorNumber(cause) === ErrorNumber.accessDenied;
  return isRefused ? new ChangesError(code, `${message}. ${stalePasswordAdvice}`, cause) : thrown;
}

async function sinkFor(
  { command, cursorFile }: PrintChangesOptions,
  output: Writable,
): Promise<ChangesSink> {
  if (command !== undefined) return new CommandSink(command);
  if (cursorFile === null) return streamSink(output);
  return await lastingSink(output, standardOutputDescriptor);
}

async function* withWarningsShown(
  batches: AsyncIterable<ChangeBatch>,
  notices: Terminal,
): AsyncGenerator<ChangeBatch, void> {
  for await (const batch of batches) {
    for (const warning of batch.warnings ?? []) notices.line(`Warning: ${visibleLine(warning)}`);
    yield batch;
  }
}
