import { cutText } from '../../../base/cut-text.ts';
import type { ConsumerRefusal } from '../../consumers/consumer-access.ts';
import type { ErrPacket } from '../../formats/protocol/err-packet.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { fileAt, type LogFilePosition } from './log-file-position.ts';

// The errors of the binlog port. They have MySQL's numbers, because a replica stops permanently at
// 1236 and reconnects after any other (`rpl_replica.cc`, `handle_slave_io`).

const generalState = 'HY000';

export function accessDenied(user: string): ErrPacket {
  return {
    number: ErrorNumber.accessDenied,
    sqlState: '28000',
    message: `Access denied for user '${cutText(user, 32)}' on the binlog port`,
  };
}

export function loginRefused(user: string, { kind, reason }: ConsumerRefusal): ErrPacket {
  if (kind === 'try-again') return retryableDumpError(`Try again, because ${reason}`);
  const denied = accessDenied(user);
  return { ...denied, message: `${denied.message}: ${reason}` };
}

export function handshakeRefused(reason: string): ErrPacket {
  return { number: ErrorNumber.handshake, sqlState: '08S01', message: `Bad handshake: ${reason}` };
}

export function tooManySessions(sessionsMax: number): ErrPacket {
  const message = `Too many connections: the binlog port serves at most ${sessionsMax}`;
  return { number: ErrorNumber.conCount, sqlState: '08004', message };
}

export function unknownCommand(code: number): ErrPacket {
  const message = `Unknown command ${code}; the binlog port knows query, ping, register and dump by GTID`;
  return { number: ErrorNumber.unknownCommand, sqlState: '08S01', message };
}

export function malformedPacket(reason: string): ErrPacket {
  return { number: ErrorNumber.malformedPacket, sqlState: generalState, message: reason };
}

export function packetTooLarge(reason: string): ErrPacket {
  return { number: ErrorNumber.netPacketTooLarge, sqlState: '08S01', message: reason };
}

export function unsupportedQuery(): ErrPacket {
  const message =
    'The binlog port answers only what a replica asks: SELECT of @@variables, @variables and ' +
    'UNIX_TIMESTAMP(), SHOW VARIABLES LIKE, and SET. Send queries to the read-write or the read-only port';
  return { number: ErrorNumber.notSupportedYet, sqlState: '42000', message };
}

export function primaryNotReached(reason: string): ErrPacket {
  return retryableDumpError(
    `Not executed, as the binlog port has no way to the primary: ${reason}`,
  );
}

/** Clients kill the dump that they have just closed, and expect this. */
export const nothingToKill: ErrPacket = {
  number: ErrorNumber.noSuchThread,
  sqlState: generalState,
  message: 'Unknown thread id: the binlog port ends none of its own sessions',
};

export function unknownVariable(name: string): ErrPacket {
  // ER_UNKNOWN_SYSTEM_VARIABLE: a replica that asks for a plug-in's variable goes on without that
  // plug-in.
  return {
    number: ErrorNumber.unknownSystemVariable,
    sqlState: generalState,
    message: `Unknown system variable '${name}'`,
  };
}

/** The replica stops: an operator must act. */
export function fatalDumpError(message: string): ErrPacket {
  return { number: ErrorNumber.sourceFatalErrorReadingBinlog, sqlState: generalState, message };
}

/** Fatal, as in MySQL. Otherwise two replicas with one UUID would displace each other forever. */
export const replicaReplaced: ErrPacket = fatalDumpError(
  'A replica with the same server_uuid as this replica has connected to the source',
);

export function sameServerId(serverId: number): ErrPacket {
  return fatalDumpError(
    `A server with the replica's own server_id ${serverId} wrote the next transaction, so the replica would skip it: give the replica another server_id`,
  );
}

/** The replica tries again by itself. */
export function retryableDumpError(message: string): ErrPacket {
  return { number: ErrorNumber.serverShutdown, sqlState: '08S01', message };
}

export function transactionsPurged(firstIndex: number): ErrPacket {
  return fatalDumpError(
    `Cannot replicate because this source has purged transactions that the replica needs: its log begins at ${firstIndex}. Begin the replica from a dump`,
  );
}

/** What is left of a file is not served under its name, because all its positions would change. */
export function filePurged(firstIndex: number): ErrPacket {
  return fatalDumpError(
    `This source has purged transactions of this file. Its log now begins with the file ${fileAt(firstIndex)}`,
  );
}

/** The client may have got the position from a node that is ahead. */
export function unknownPosition({ index, offset }: LogFilePosition): ErrPacket {
  return retryableDumpError(
    `This node knows no event at position ${offset} of ${fileAt(index)}; check the position, or try again`,
  );
}
