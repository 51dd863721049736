import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { isCheck } from './wire/command-table.ts';
import { WireCutter } from './wire/wire-cutter.ts';

/** The health check of pools whose driver has no `COM_PING`. */
const checkStatement = /^(?:\/\*[^*]*\*\/ ?)?select 1;?$/i;

/** With query attributes, the text follows two counts. */
const resetStatement = /^\W{0,2}(?:rollback|set autocommit ?= ?1)$/i;
const resetBytesMax = 32;

/** `nothing` is for a pool's health check and for COM_QUIT: the connection is just closed. */
export interface PartedAnswer {
  readonly kind: 'nothing' | 'ok' | 'not-executed';
  readonly sequence: number;
}

/**
 * Answers a client whose session ended while it was idle, and whose driver would notice a closed
 * connection only at its next command.
 */
export class PartedClient {
  readonly #cutter = new WireCutter();

  /** Null until a command has come. */
  take(bytes: Uint8Array): PartedAnswer | null {
    this.#cutter.push(bytes);
    const run = this.#cutter.next();
    if (run === null) return null;
    const sequence = (run.sequence + 1) & 0xff;
    if (isPoolCheck(run.bytes, run.headerBytes)) return { kind: 'nothing', sequence };
    const isQuery = run.code === CommandCode.query && run.isLast;
    const isReset = isQuery && isPoolReset(run.bytes.subarray(run.headerBytes + 1));
    return { kind: isReset ? 'ok' : 'not-executed', sequence };
  }
}

/**
 * Whether the command at the start of `bytes` is a pool's check or a quit, and expects no error.
 */
export function isPoolCheck(bytes: Uint8Array, headerBytes: number): boolean {
  const code = bytes[headerBytes] ?? -1;
  if (code === CommandCode.quit || isCheck(code)) return true;
  const text = bytes.subarray(headerBytes + 1, headerBytes + 100);
  return code === CommandCode.query && checkStatement.test(String.fromCharCode(...text));
}

/**
 * Whether this is what a pool sends when a connection comes back. Outside a transaction it changes
 * no data, and an error would be thrown at an application whose COMMIT has just succeeded.
 */
export function isPoolReset(text: Uint8Array): boolean {
  return text.length <= resetBytesMax && resetStatement.test(String.fromCharCode(...text));
}
