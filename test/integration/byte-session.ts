import { ByteReader, fromLatin1, latin1 } from '../../base/bytes.ts';
import { CommandCode, ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import { command } from '../proxy/core/wire.ts';
import type { RawStream } from '../proxy/raw-stream.ts';
import { rawLogin } from './proxy-support.ts';

export interface ByteAnswer {
  /** For each statement that has succeeded, the values of its rows. NULL is the empty text. */
  readonly results: readonly (readonly string[])[];
  /** The number and the message of the error that has ended the command. */
  readonly error: string | null;
}

/** A session whose texts have one character for each byte, so that no driver converts them. */
export class ByteSession implements Disposable {
  readonly #stream: RawStream;

  private constructor(stream: RawStream) {
    this.#stream = stream;
  }

  static async open(port: number): Promise<ByteSession> {
    return new ByteSession(await rawLogin(port, { deprecatesEof: true }));
  }

  async query(sql: string): Promise<ByteAnswer> {
    this.#stream.socket.write(command(CommandCode.query, latin1(sql)));
    const results: string[][] = [];
    for (;;) {
      const values: string[] = [];
      const end = await this.#result(values);
      if (end.u8() === 0xff)
        return { results, error: `${end.u16()} ${fromLatin1(end.bytes(end.left)).slice(6)}` };
      results.push(values);
      end.lengthEncodedInteger();
      end.lengthEncodedInteger();
      if ((end.u16() & ServerStatus.moreResultsExist) === 0) return { results, error: null };
    }
  }

  [Symbol.dispose](): void {
    this.#stream.socket.destroy();
  }

  /** Collects the values of one result, and returns its last packet. */
  async #result(values: string[]): Promise<ByteReader> {
    const first = await this.#packet();
    const [columns = 0] = first;
    if (columns === 0 || columns === 0xff) return new ByteReader(first);
    for (let column = 0; column < columns; column += 1) await this.#packet();
    for (;;) {
      const packet = await this.#packet();
      const row = new ByteReader(packet);
      if ((packet[0] ?? 0) >= 0xfe) return row;
      while (row.left > 0)
        values.push(fromLatin1(row.bytes(Number(row.lengthEncodedInteger() ?? 0))));
    }
  }

  async #packet(): Promise<Uint8Array> {
    const packet = await this.#stream.packet();
    if (packet === null) throw new Error('the connection is closed');
    return packet;
  }
}
