import { ResponseHeader, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';

// Recognises the final ERR packet of a session. An unsolicited ERR, which a server sends before it
// closes a connection, has the sequence number 0.

const sequenceAt = 3;
/** Matches `#`, an SQLSTATE, and the prefix of the proxy's error codes. */
const sessionEndPrefix = /^#(?:08S01|08007)PROXY_/;
const textAt = 3;

/** Whether the ERR reports a shutdown or a new primary. An idle client can simply be closed. */
export function isShutdown(packet: Uint8Array): boolean {
  if (packet[wireHeaderBytes] !== ResponseHeader.err) return false;
  return numberOf(packet.subarray(wireHeaderBytes)) === ErrorNumber.serverShutdown;
}

/**
 * Whether another node has ended the session with this ERR, by its first bytes. The SQLSTATE alone
 * is not enough, because a `SIGNAL` can produce any SQLSTATE.
 */
export function isSessionEndError(err: Uint8Array): boolean {
  return sessionEndPrefix.test(String.fromCharCode(...err.subarray(textAt, textAt + 12)));
}

/**
 * Whether the server aborts, because it cannot write its binlog. The statement may have committed:
 * the session that has filled a file opens the next one after its commit.
 */
export function isAbortError(err: Uint8Array): boolean {
  return numberOf(err) === ErrorNumber.binlogLoggingImpossible;
}

function numberOf(err: Uint8Array): number {
  return (err[1] ?? 0) | ((err[2] ?? 0) << 8);
}

/**
 * If a final ERR crossed a command on the wire, it serves as that command's response, and gets the
 * sequence number that the client expects. Other packets are returned unchanged.
 */
export function asAnswer(bytes: Uint8Array, expectedSequence: number): Uint8Array {
  const isUnsolicited = bytes[sequenceAt] === 0 && bytes[wireHeaderBytes] === ResponseHeader.err;
  if (!isUnsolicited || expectedSequence === 0) return bytes;
  const answer = new Uint8Array(bytes);
  answer[sequenceAt] = expectedSequence;
  return answer;
}
