import { OperationalError } from '../../base/errors.ts';
import type { Operation } from './history.ts';

/** A position in a file, counted from 1. The column is null if only the line is known. */
export interface FilePosition {
  readonly line: number;
  readonly column: number | null;
}

/** The file is not valid EDN or JSON, or its events are not a possible sequence of calls. */
export class HistoryMalformedError extends OperationalError {
  override readonly name = 'HistoryMalformedError';
  readonly line: number;
  readonly column: number | null;

  constructor(position: FilePosition, reason: string) {
    super('HISTORY_MALFORMED', `${positionText(position)}: ${reason}`);
    this.line = position.line;
    this.column = position.column;
  }
}

/** The history exceeds a size limit. */
export class HistoryTooLargeError extends OperationalError {
  override readonly name = 'HistoryTooLargeError';
  readonly line: number;

  constructor(position: FilePosition, reason: string) {
    super('HISTORY_TOO_LARGE', `${positionText(position)}: ${reason}`);
    this.line = position.line;
  }
}

/** The file cannot be read, or the page cannot be written. */
export class HistoryFileError extends OperationalError {
  override readonly name = 'HistoryFileError';

  constructor(reason: string, cause?: unknown) {
    super('HISTORY_FILE', reason, { cause });
  }
}

/** An operation that the chosen model does not know, or with values it cannot take. */
export class HistoryOperationError extends OperationalError {
  override readonly name = 'HistoryOperationError';
  readonly line: number;

  constructor(operation: Operation, reason: string) {
    const line = operation.callLine;
    super(
      'HISTORY_OPERATION',
      `line ${line}: ${reason} (${operation.f} by process ${operation.process})`,
    );
    this.line = line;
  }
}

/** The model is unknown, cannot be guessed, or does not take a given option. */
export class HistoryModelError extends OperationalError {
  override readonly name = 'HistoryModelError';

  constructor(reason: string) {
    super('HISTORY_MODEL', reason);
  }
}

function positionText(position: FilePosition): string {
  return position.column === null
    ? `line ${position.line}`
    : `line ${position.line}, column ${position.column}`;
}
