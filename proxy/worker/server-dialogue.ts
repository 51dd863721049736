import { concatBytes } from '../../base/bytes.ts';
import { codeOf } from '../../base/errors.ts';
import { wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { readErr } from '../../mysql-bridge/formats/protocol/err-packet.ts';
import { readGreeting } from '../../mysql-bridge/formats/protocol/handshake.ts';
import {
  type Packet,
  PacketCollector,
  PacketFramer,
} from '../../mysql-bridge/formats/protocol/packet-framer.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import { MySqlConnectionError, serverError } from '../../mysql-bridge/server/client/errors.ts';
import {
  type LoginAccount,
  logIn,
  type SessionChoices,
} from '../../mysql-bridge/server/client/log-in.ts';
import type { Dialogue } from '../core/move/system-variables.ts';
import { isWatched } from '../core/move/watched-variables.ts';
import { payloadsOf, queryPacket, readOwnAnswer } from '../core/own-statements.ts';
import { classifyCommand, type ResponseShape } from '../core/wire/command-table.ts';
import { ResponseStream } from '../core/wire/response-stream.ts';
import type { Backend, BackendEvents } from './backend.ts';

const loginPacketBytesMax = 64 * 1024;

export interface DialogueLogin {
  readonly account: LoginAccount;
  /** The user name as MySQL reads it. */
  readonly user: string;
  readonly choices: SessionChoices;
  /** Turns the answer to the greeting into the bytes to send. It may throw. */
  readonly answer: (payload: Uint8Array, sequence: number) => Uint8Array;
}

/**
 * The proxy's own conversation with the server of a session that moves. The client sees none of it.
 * Its calls reject with a `MySqlConnectionError`, of the code MYSQL_CONNECTION_LOST if another
 * attempt may succeed.
 */
export class ServerDialogue implements BackendEvents {
  readonly #backend: Backend;
  readonly #capabilities: number;
  readonly #response: ResponseStream;
  readonly #received: Uint8Array[] = [];
  #wake: (() => void) | null = null;
  #isLost = false;
  #isLoggingIn = false;
  #isGreeted = false;
  #hasWatchedReport = false;

  /** Takes over the events of `backend`. */
  constructor(backend: Backend, capabilities: number) {
    this.#backend = backend;
    this.#capabilities = capabilities;
    this.#response = new ResponseStream(capabilities, {
      onChange: (change) => {
        this.#hasWatchedReport ||= isWatched(change);
      },
      onCommit: () => undefined,
      wantsGtids: () => true,
    });
    backend.events = this;
    backend.socket.resume();
  }

  onBytes(bytes: Uint8Array): void {
    this.#received.push(bytes);
    this.#wake?.();
  }

  /** The new primary has begun another switchover, so the move must begin again. */
  onNotice(): void {
    this.onLost();
  }

  onLost(): void {
    this.#isLost = true;
    this.#wake?.();
  }

  /** The connection has ended, or the server has sent unsolicited bytes. */
  get isBroken(): boolean {
    return this.#isLost || this.#received.length > 0;
  }

  /** The server has sent a greeting, and no error in its place. */
  get isGreeted(): boolean {
    return this.#isGreeted;
  }

  /** The server has been given a user's name, and has not admitted it yet. */
  get isLoggingIn(): boolean {
    return this.#isLoggingIn;
  }

  /** Returns the id of the connection. */
  async logIn({ account, choices, answer, user }: DialogueLogin): Promise<number> {
    const { socket } = this.#backend;
    const framer = new PacketFramer({ packetBytesMax: loginPacketBytesMax });
    const collector = new PacketCollector({ payloadBytesMax: loginPacketBytesMax });
    const packets: Packet[] = [];
    let read = 0;
    const next = async (): Promise<Packet> => {
      for (;;) {
        const packet = packets[read];
        if (packet !== undefined) {
          read += 1;
          return packet;
        }
        packets.push(
          ...framer.push(await this.#next()).flatMap((piece) => collector.add(piece) ?? []),
        );
      }
    };
    const send = (payload: Uint8Array, sequence: number): void => {
      this.#isLoggingIn = true;
      this.#isGreeted = true;
      if (read === 1) socket.logInStarted?.(user);
      socket.write(read === 1 ? answer(payload, sequence) : encodePacket(payload, sequence));
    };
    await logIn({ account, choices, isPrivate: false, next, send });
    this.#isLoggingIn = false;
    return readGreeting(packets[0]?.payload ?? new Uint8Array()).connectionId;
  }

  /** The transaction state in the server's latest response. */
  get inTransaction(): boolean {
    return this.#response.inTransaction;
  }

  /** The server has reported a change of one of `core/move/watched-variables.ts`. */
  get hasWatchedReport(): boolean {
    return this.#hasWatchedReport;
  }

  /** Runs the statements that a script yields, and gives it their rows or their errors. */
  async run<Result>(script: Dialogue<Result>): Promise<Result> {
    let step = script.next();
    while (step.done !== true) {
      step = await this.#ask(queryPacket(step.value, this.#capabilities), 'results').then(
        (chunks) => script.next(readOwnAnswer(chunks, this.#capabilities).rows),
        (thrown: unknown) => script.throw(thrown),
      );
    }
    return step.value;
  }

  /** Sends a command that the client has sent before. */
  async repeat(packet: Uint8Array): Promise<void> {
    const rule = classifyCommand(packet[wireHeaderBytes] ?? -1);
    await this.#ask(packet, typeof rule === 'string' ? 'packet' : rule.shape);
  }

  /** Repeats a COM_STMT_PREPARE. Returns the id of the statement, or 0 if the server refuses it. */
  async prepare(packet: Uint8Array): Promise<number> {
    try {
      await this.repeat(packet);
      return this.#response.preparedId;
    } catch (thrown) {
      if (codeOf(thrown) === 'MYSQL_SERVER_ERROR') return 0;
      throw thrown;
    }
  }

  async #ask(packet: Uint8Array, shape: ResponseShape): Promise<readonly Uint8Array[]> {
    const response = this.#response;
    const chunks: Uint8Array[] = [];
    response.begin(shape);
    this.#backend.socket.write(packet);
    while (!response.isAnswered) {
      const chunk = response.follow(await this.#next());
      if (chunk === null) throw lost();
      chunks.push(chunk);
    }
    if (response.hasSessionEndError) throw lost();
    if (!response.hasFailed) return chunks;
    const err = readErr(payloadsOf(concatBytes(chunks)).at(-1) ?? new Uint8Array());
    throw serverError(err, 'a statement of the move');
  }

  async #next(): Promise<Uint8Array> {
    for (;;) {
      const bytes = this.#received.shift();
      if (bytes !== undefined) return bytes;
      if (this.#isLost) throw lost();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

function lost(): MySqlConnectionError {
  return new MySqlConnectionError('MYSQL_CONNECTION_LOST', 'the connection to the server was lost');
}
