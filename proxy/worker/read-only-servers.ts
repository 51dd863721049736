import type { SessionSocket } from './session-socket.ts';

/**
 * Tracks the local server's connections of read-only sessions that have ended. A server that is
 * running a statement does not notice that its client is gone, and could run a following statement
 * that writes once it has become the primary. So each connection counts until the server itself
 * closes it, which proves that its thread has finished (HAZARDS S4, H32).
 */
export class ReadOnlyServers {
  readonly #connections = new Map<SessionSocket, number | null>();
  readonly #onEmpty: () => void;

  constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty;
  }

  get isEmpty(): boolean {
    return this.#connections.size === 0;
  }

  /** The ids for KILL, of the connections that the server has greeted. */
  connectionIds(): number[] {
    return [...this.#connections.values()].filter((id) => id !== null);
  }

  add(server: SessionSocket, connectionId: number | null): void {
    this.#connections.set(server, connectionId);
    server.once('close', () => {
      this.#connections.delete(server);
      if (this.isEmpty) this.#onEmpty();
    });
  }
}
