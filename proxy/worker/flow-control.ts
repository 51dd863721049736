import type { SessionEffect } from '../core/session-types.ts';
import type { SessionSocket } from './session-socket.ts';

/** Reads each side of a session only while its machine wants that and the other side keeps up. */
export class FlowControl {
  #mayReadClient = true;
  #mayReadServer = true;

  take({ kind, on }: Extract<SessionEffect, { kind: 'read-client' | 'read-server' }>): void {
    if (kind === 'read-client') this.#mayReadClient = on;
    else this.#mayReadServer = on;
  }

  /** The client of a session that is not open is left as it is. */
  balance(client: SessionSocket, server: SessionSocket | undefined, isOpen: boolean): void {
    if (isOpen && this.#mayReadClient && server?.writableNeedDrain !== true) client.resume();
    else if (isOpen) client.pause();
    if (this.#mayReadServer && !client.writableNeedDrain) server?.resume();
    else server?.pause();
  }
}

/** Only then is a cork worth its cost: a single write can bypass the socket's stream. */
function hasSeveralWrites(effects: readonly SessionEffect[]): boolean {
  let count = 0;
  for (const { kind } of effects) if (kind === 'to-client' || kind === 'to-server') count += 1;
  return count > 1;
}

/** Makes several writes to one socket one system call, until the returned function is called. */
export function corkFor(
  effects: readonly SessionEffect[],
  client: SessionSocket,
  server: SessionSocket | undefined,
): (() => void) | null {
  if (!hasSeveralWrites(effects)) return null;
  client.cork();
  server?.cork();
  return () => {
    client.uncork();
    server?.uncork();
  };
}
