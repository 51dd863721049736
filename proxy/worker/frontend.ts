import { plainOk, writeOk } from '../../mysql-bridge/formats/protocol/ok-packet.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { ClientErrorCode } from '../core/client-error.ts';
import type { ClientOrigin } from '../core/login/proxy-header.ts';
import { PartedClient } from '../core/parted-client.ts';
import {
  type FactsNotice,
  type LinkNotice,
  LinkWriter,
  type LogMark,
  noticeFrame,
} from '../core/wire/link-frames.ts';
import {
  accessDeniedText,
  type ClientError,
  encodeClientError,
  textWithReason,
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
  readonly origin: ClientOrigin;
  readonly peer: string;
  readonly #parted = new PartedClient();
  /** Null unless the client is another node that reads frames. */
  readonly #frames: LinkWriter | null;

  constructor(arrival: Arrival, events: FrontendEvents) {
    this.socket = arrival.socket;
    this.origin = arrival.origin;
    this.peer = peerOf(arrival);
    this.#frames = arrival.readsFrames === true ? new LinkWriter() : null;
    this.socket.on('data', (bytes) => events.onBytes(bytes));
    this.socket.on('drain', () => events.onDrain());
    this.socket.on('end', () => events.onEnd());
    this.socket.on('error', () => events.onLost());
    this.socket.on('close', () => events.onLost());
  }

  get isFramed(): boolean {
    return this.#frames !== null;
  }

  /** Returns false if the socket is full. Another node also gets the log mark of `server`. */
  send(bytes: Uint8Array, server: { readonly mark: LogMark | null } | null = null): boolean {
    return this.socket.write(this.#frames?.bytes(bytes, server?.mark ?? null) ?? bytes);
  }

  /** Tells the node that has forwarded the session. Does nothing for an application. */
  notify(notice: LinkNotice | FactsNotice): void {
    if (notice.kind === 'facts') {
      this.#frames?.facts(notice);
      return;
    }
    const frame = this.isFramed ? noticeFrame(notice) : null;
    if (frame !== null) this.socket.write(frame);
  }

  /** `user` is the account that the client has named. */
  sendError(error: ClientError, user: string): void {
    const isDenied = error.code === 'PROXY_ACCESS_DENIED';
    const detail = isDenied ? { detail: accessDeniedText(user, this.origin.address) } : {};
    this.send(encodeClientError({ ...error, ...detail }));
  }

  /** Sends an error in place of the greeting. `noLeaderReason` is null when it is not known. */
  refuse(code: ClientErrorCode, noLeaderReason: string | null): void {
    const lacksLeader = code === 'PROXY_NO_LEADER' || code === 'PROXY_NODE_ISOLATED';
    const isExplained = lacksLeader && noLeaderReason !== null;
    const detail = isExplained ? { detail: textWithReason(code, noLeaderReason) } : {};
    this.send(encodeClientError({ code, sequence: 0, isFirst: true, ...detail }));
  }

  /**
   * Takes what a client sends after its server is gone, and says that the command was not executed.
   * Returns whether the session is over. After a pool's reset it is not: the next use must fail.
   */
  answerWithoutServer(bytes: Uint8Array): boolean {
    const answer = this.#parted.take(bytes);
    if (answer?.kind === 'ok') this.send(encodePacket(writeOk(plainOk, 0), answer.sequence));
    if (answer?.kind === 'not-executed')
      this.send(encodeClientError({ code: 'PROXY_NOT_EXECUTED', sequence: answer.sequence }));
    return answer !== null && answer.kind !== 'ok';
  }

  /** The client is still read and ignored for a while, or a reset would swallow the last error. */
  end(): void {
    this.socket.end();
    this.socket.resume();
  }
}
