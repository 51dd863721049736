import { once } from 'node:events';
import type { Socket } from 'node:net';
import { encodePacket } from '../../formats/protocol/packet-writer.ts';

/**
 * The session at a read-write port that answers for a client of the binlog port. Its answers pass
 * unread, and its end is the end of the client's connection: so each promise of that port holds.
 */
export class PrimaryRelay {
  readonly #primary: Socket;
  readonly #client: Socket;

  constructor(primary: Socket, client: Socket) {
    this.#primary = primary;
    this.#client = client;
    primary.pipe(client, { end: false });
    primary.once('close', this.#endClient);
  }

  /** Settles when there is room for the next command, or the session has ended. */
  async send(payload: Uint8Array, signal: AbortSignal): Promise<void> {
    if (this.#primary.write(encodePacket(payload, 0))) return;
    await once(this.#primary, 'drain', { signal }).catch(() => undefined);
  }

  /** The client's connection stays. */
  close(): void {
    this.#primary.off('close', this.#endClient).unpipe().destroy();
  }

  readonly #endClient = (): void => this.#client.destroySoon();
}
