import { once } from 'node:events';
import type { Socket } from 'node:net';
import { encodePacket } from '../../formats/protocol/packet-writer.ts';

/**
 * Relays the statements of a binlog port's client to a read-write port. Responses pass through
 * unread, and the client's connection ends with the relayed session. So all guarantees of that port
 * hold.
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

  /** Resolves when the next command can be written, or the session has ended. */
  async send(payload: Uint8Array, signal: AbortSignal): Promise<void> {
    if (this.#primary.write(encodePacket(payload, 0))) return;
    await once(this.#primary, 'drain', { signal }).catch(() => undefined);
  }

  /** Closes the relayed session, and leaves the client's connection open. */
  close(): void {
    this.#primary.off('close', this.#endClient).unpipe().destroy();
  }

  readonly #endClient = (): void => this.#client.destroySoon();
}
