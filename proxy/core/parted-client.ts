import { CommandCode } from '../../mysql-bridge/protocol/constants.ts';
import { isCheck } from './wire/command-table.ts';
import { WireCutter } from './wire/wire-cutter.ts';

/** How pools check a session when their driver has no `COM_PING`. */
const checkStatement = /^(?:\/\*[^*]*\*\/ ?)?select 1;?$/i;

/**
 * A client whose session has ended while it was idle, and who would not notice before its next
 * command.
 */
export class PartedClient {
  readonly #cutter = new WireCutter();

  /**
   * Null until a command has come. `isTold`: it was not executed, and the client is to hear that; a
   * pool that checks the session, and a client that quits, expect no error.
   */
  take(bytes: Uint8Array): { readonly isTold: boolean; readonly sequence: number } | null {
    this.#cutter.push(bytes);
    const run = this.#cutter.next();
    return (
      run && {
        isTold: !isPoolCheck(run.bytes, run.headerBytes),
        sequence: (run.sequence + 1) & 0xff,
      }
    );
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
