import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';

/**
 * A place in the log for clients that know no GTIDs. The file is named after a log index; the
 * offset is that of the server whose binlog the transactions from there on come from, as their
 * events have it. So a place means the same on every node.
 */
export interface LogPlace {
  /** No transaction straddles it. */
  readonly index: LogIndex;
  /** 4: in front of whatever comes first. */
  readonly offset: number;
}

export const startOfLog: LogPlace = { index: logIndex(1), offset: firstBinlogOffset };

const indexDigits = 12;

export function fileAt(index: number): string {
  return `binraft.${String(index).padStart(indexDigits, '0')}`;
}

/** Null for a name that `fileAt` does not give. */
export function indexOfFile(file: string): LogIndex | null {
  const digits = /^binraft\.(\d{12,15})$/.exec(file)?.[1];
  return digits === undefined || Number(digits) === 0 ? null : logIndex(Number(digits));
}
