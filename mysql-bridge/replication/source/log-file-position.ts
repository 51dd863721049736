import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';

/**
 * A file and position in the log, for clients that do not use GTIDs. The file is named after a log
 * index. For `mysqlbinlog`, the offset is counted from there. For other clients it is that in the
 * binlog of the server that wrote the transaction. Either means the same on every node.
 */
export interface LogFilePosition {
  /** The log index at which the file begins, which is at a transaction boundary. */
  readonly index: LogIndex;
  /** 4 is the start of the file. */
  readonly offset: number;
}

export const startOfLog: LogFilePosition = { index: logIndex(1), offset: firstBinlogOffset };

const indexDigits = 12;

export function fileAt(index: number): string {
  return `binraft.${String(index).padStart(indexDigits, '0')}`;
}

/** Null for a name that `fileAt` does not give. */
export function indexOfFile(file: string): LogIndex | null {
  const digits = /^binraft\.(\d{12,15})$/.exec(file)?.[1];
  return digits === undefined || Number(digits) === 0 ? null : logIndex(Number(digits));
}
