import type { ClientErrorCode } from '../core/client-error.ts';
import type { ClientOrigin } from '../core/login/proxy-header.ts';
import { PartedClient } from '../core/parted-client.ts';
import {
  accessDeniedText,
  type ClientError,
  encodeClientError,
  noLeaderText,
} from '../mysql-errors.ts';
import { type Arrival, peerOf } from './session-client.ts';
import type { SessionSocket } from './session-socket.ts';

export interface FrontendEvents {
  onBytes(bytes: Uint8Array): void;
  onDrain(): void;
  /** The client has closed its half of the connection. */
  onEnd(): void;
  onLost(): void;
}

/** The connection of a session to its client, and the errors that the proxy itself writes to it. */
export class Frontend {
  readonly socket: SessionSocket;
  readonly origin: ClientOrigin | null;
  readonly peer: string;
  readonly #parted = new PartedClient();

  constructor(arrival: Arrival, events: FrontendEvents) {
    this.socket = arrival.socket;
    this.origin = arrival.origin;
    this.peer = peerOf(arrival);
    this.socket.on('data', (bytes) => events.onBytes(bytes));
    this.socket.on('drain', () => events.onDrain());
    this.socket.on('end', () => events.onEnd());
    this.socket.on('error', () => events.onLost());
    this.socket.on('close', () => events.onLost());
  }

  /** `user` is the account that the client has named. */
  sendError(error: ClientError, user: string): void {
    const isDenied = error.code === 'PROXY_ACCESS_DENIED';
    const address = this.origin?.address ?? '127.0.0.1';
    const detail = isDenied ? { detail: accessDeniedText(user, address) } : {};
    this.socket.write(encodeClientError({ ...error, ...detail }));
  }

  /** Sends an error in place of the greeting. `noLeaderReason` is null when it is not known. */
  refuse(code: ClientErrorCode, noLeaderReason: string | null): void {
    const isExplained = code === 'PROXY_NO_LEADER' && noLeaderReason !== null;
    const detail = isExplained ? { detail: noLeaderText(noLeaderReason) } : {};
    this.socket.write(encodeClientError({ code, sequence: 0, isFirst: true, ...detail }));
  }

  /**
   * Takes what a client sends after its server is gone, and says that the command was not executed.
   * Returns whether the command is over.
   */
  answerWithoutServer(bytes: Uint8Array): boolean {
    const answer = this.#parted.take(bytes);
    if (answer?.isTold === true)
      this.socket.write(
        encodeClientError({ code: 'PROXY_NOT_EXECUTED', sequence: answer.sequence }),
      );
    return answer !== null;
  }

  /** The client is still read and ignored for a while, or a reset would swallow the last error. */
  end(): void {
    this.socket.end();
    this.socket.resume();
  }
}
