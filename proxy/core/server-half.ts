import { ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import { plainOk, writeOk } from '../../mysql-bridge/formats/protocol/ok-packet.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { LoginFacts } from './login/login-machine.ts';
import { type OwnAnswer, readOwnAnswer } from './own-statements.ts';
import type { SessionEffect } from './session-types.ts';
import { type ReportListener, ResponseStream } from './wire/response-stream.ts';
import { StatementCursors } from './wire/statement-cursors.ts';

export interface ServerHalfOptions extends ReportListener {
  /** Reading from the server pauses while this many bytes of a response are held. */
  readonly heldBytesMax: number;
  readonly emit: (effect: SessionEffect) => void;
}

/**
 * The server's side of a session: everything that belongs to one connection to one server. A login
 * at another server gets a new one, and the client's half stays as it is.
 */
export class ServerHalf {
  readonly response: ResponseStream;
  readonly cursors: StatementCursors = new StatementCursors();
  /** The connection has ended, and its last response is still held. */
  isGone = false;
  readonly #options: ServerHalfOptions;
  readonly #capabilities: number;
  #isPaused = false;
  #ownChunks: Uint8Array[] = [];

  constructor(login: Pick<LoginFacts, 'capabilities' | 'isTracked'>, options: ServerHalfOptions) {
    this.#options = options;
    this.#capabilities = login.capabilities;
    this.response = new ResponseStream(login.capabilities, login.isTracked ? options : undefined);
  }

  send(bytes: Uint8Array): void {
    this.#options.emit({ kind: 'to-server', bytes });
  }

  /** The OK with which the server would have answered a COMMIT. */
  okPacket(sequence: number): Uint8Array {
    const { hasEscapes, isAutocommit } = this.response;
    const status =
      (isAutocommit ? ServerStatus.autocommit : 0) |
      (hasEscapes ? 0 : ServerStatus.noBackslashEscapes);
    return encodePacket(writeOk({ ...plainOk, status }, this.#capabilities), sequence);
  }

  /** Keeps a part of the response until leadership and its commits are confirmed. */
  hold(bytes: Uint8Array): void {
    const { emit, heldBytesMax } = this.#options;
    if (this.response.heldBytes === 0) emit({ kind: 'held' });
    this.response.hold(bytes);
    if (this.#isPaused || this.response.heldBytes < heldBytesMax) return;
    this.#isPaused = true;
    emit({ kind: 'read-server', on: false });
  }

  /** Gives what was held to `pass`. From now on the response may leave. */
  release(pass: (bytes: Uint8Array) => void): void {
    for (const bytes of this.response.release()) pass(bytes);
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#options.emit({ kind: 'read-server', on: true });
  }

  /** Takes a part of the response to a statement of the proxy's own. Null until it is whole. */
  gather(bytes: Uint8Array): OwnAnswer | null {
    this.#ownChunks.push(bytes);
    if (!this.response.isAnswered) return null;
    const answer = readOwnAnswer(this.#ownChunks, this.#capabilities);
    this.#ownChunks = [];
    return answer;
  }
}
