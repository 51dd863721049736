import { ResponseHeader, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';

// An ERR that is the last of a session. One that nobody asked for, as a server sends it before it
// closes a connection, is numbered from 0.

const sequenceAt = 3;
/** `ER_SERVER_SHUTDOWN` of `mysqld_error.h`. */
const shutdown = 1053;
/** `#`, an SQLSTATE, and how the text of every code of this proxy begins. */
const lastWords = /^#(?:08S01|08007)PROXY_/;
const textAt = 3;

/** The server ends, or another one serves: for an idle client a closed connection says the same. */
export function isShutdown(packet: Uint8Array): boolean {
  return numberOf(packet.subarray(wireHeaderBytes)) === shutdown;
}

/**
 * The answer of another node that has ended the session with it, by the first bytes of an ERR. A
 * server's own errors are never taken for one, whatever a `SIGNAL` says.
 */
export function isLastWord(err: Uint8Array): boolean {
  return lastWords.test(String.fromCharCode(...err.subarray(textAt, textAt + 12)));
}

function numberOf(err: Uint8Array): number {
  return (err[1] ?? 0) | ((err[2] ?? 0) << 8);
}

/**
 * A farewell that was sent before the command came is its answer all the same: it gets the number
 * that the client expects. Anything else is left alone.
 */
export function asAnswer(bytes: Uint8Array, expectedSequence: number): Uint8Array {
  const isFarewell = bytes[sequenceAt] === 0 && bytes[wireHeaderBytes] === ResponseHeader.err;
  if (!isFarewell || expectedSequence === 0) return bytes;
  const answer = bytes.slice();
  answer[sequenceAt] = expectedSequence;
  return answer;
}
