import {
  type Command,
  firstBinlogOffset,
  isMysqlbinlog,
  isOneShot,
} from '../../formats/protocol/commands.ts';
import type { ErrPacket } from '../../formats/protocol/err-packet.ts';
import { indexOfFile, type LogFilePosition, startOfLog } from './log-file-position.ts';
import { fatalDumpError } from './source-error.ts';

export type DumpCommand = Extract<Command, { kind: 'binlog-dump' | 'binlog-dump-gtid' }>;

/** Where a client wants its dump to begin. */
export type RequestedStart =
  | {
      readonly kind: 'accepted';
      /** Null if the client's GTIDs decide. */
      readonly position: LogFilePosition | null;
      /** The client is `mysqlbinlog`, or asks as only that program does. */
      readonly isMysqlbinlog: boolean;
    }
  | { readonly kind: 'refused'; readonly err: ErrPacket };

const unknownFile = fatalDumpError(
  'Could not find this file and position. SHOW BINARY LOGS names the files at the start and the end of the log. ' +
    'It is better to use GTIDs: SOURCE_AUTO_POSITION=1, or with mysqlbinlog --read-from-remote-source=BINLOG-DUMP-GTIDS and --exclude-gtids',
);

const positionWithGtids = fatalDumpError(
  'Positions change when this source skips transactions. Use --start-position with the name of a file and --read-from-remote-server, where mysqlbinlog applies --exclude-gtids itself',
);

/** `program` is the name that the client gave itself at its login. */
export function originOf(command: DumpCommand, program: string | undefined): RequestedStart {
  const isWholeLog = isOneShot(command) && command.file !== '' && !indexOfFile(command.file);
  const isReader = program === 'mysqlbinlog' || isMysqlbinlog(command) || isWholeLog;
  if (!isByGtids(command, isReader)) {
    const position = positionOf(command, isReader);
    return position === null
      ? { kind: 'refused', err: unknownFile }
      : { kind: 'accepted', position, isMysqlbinlog: isReader };
  }
  return isReader && command.offset > firstBinlogOffset
    ? { kind: 'refused', err: positionWithGtids }
    : { kind: 'accepted', position: null, isMysqlbinlog: isReader };
}

/** `mysqlbinlog` begins at the file that it names, unless it excludes GTIDs. */
function isByGtids(command: DumpCommand, isReader: boolean): boolean {
  if (command.kind === 'binlog-dump') return false;
  // An empty set is encoded as a count of zero.
  return !isReader || command.file === '' || command.exclude.some((byte) => byte !== 0);
}

/** For `mysqlbinlog`, an unknown name stands for the file that begins with the first log entry. */
function positionOf({ file, offset }: DumpCommand, isReader: boolean): LogFilePosition | null {
  if (file === '') return offset === firstBinlogOffset ? startOfLog : null;
  const index = indexOfFile(file) ?? (isReader ? startOfLog.index : null);
  return index === null ? null : { index, offset: Number(offset) };
}
