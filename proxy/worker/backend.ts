import type { Binding } from './binding.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';
import type { SessionSocket } from './session-socket.ts';

export interface BackendEvents {
  onBytes(bytes: Uint8Array): void;
  onDrain(): void;
  onLost(): void;
}

/**
 * One connection of a session to a server, or to the node that has one. It is silent once it has
 * been released, so a session can replace it with another.
 */
export class Backend {
  readonly binding: Binding;
  readonly socket: SessionSocket;
  readonly #host: SessionHost;
  #isReleased = false;

  constructor(
    to: { readonly binding: Binding; readonly client: SessionClient },
    host: SessionHost,
    events: BackendEvents,
  ) {
    this.binding = to.binding;
    this.#host = host;
    this.socket = host.connect(to.binding, to.client);
    const onLost = (): void => {
      if (!this.#isReleased) events.onLost();
    };
    this.socket.on('data', (bytes) => {
      if (!this.#isReleased) events.onBytes(bytes);
    });
    this.socket.on('drain', () => events.onDrain());
    this.socket.on('end', onLost);
    this.socket.on('error', onLost);
    this.socket.on('close', onLost);
  }

  /** It leads to this node's own server. */
  get isLocal(): boolean {
    return this.binding.permission !== null;
  }

  get isLocalPrimary(): boolean {
    return this.binding.permission?.kind === 'gate';
  }

  get isLocalReplica(): boolean {
    return this.binding.permission?.kind === 'read-only';
  }

  /** The local server still has the role that it had at the start. Another node checks its own. */
  get hasPermission(): boolean {
    const { permission } = this.binding;
    if (permission === null) return true;
    return this.#host.gate.epoch(permission.kind) === permission.epoch;
  }

  /** `hasQuit`: a COM_QUIT is on its way, and should still arrive. */
  release(session: { readonly connectionId: number | null; readonly hasQuit: boolean }): void {
    this.#isReleased = true;
    if (this.isLocalReplica) this.#host.letReadOnlyServerGo(this.socket, session.connectionId);
    else if (session.hasQuit) this.socket.destroySoon();
    else this.socket.destroy();
  }
}
