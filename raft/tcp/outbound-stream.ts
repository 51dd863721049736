import { connect } from 'node:tls';
import type { Clock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { lookupHost } from '../../base/host-resolver.ts';
import type { PortSign } from '../core/inputs.ts';
import { FrameConnection } from './frame-connection.ts';
import { FrameKind } from './frame-reader.ts';
import { decodeAnswer, encodeHello, type Hello, type HelloAnswer } from './handshake.ts';
import { helloBytesMax, type TransportLimits } from './limits.ts';
import { handshakeFault, type LinkSecurity } from './link-security.ts';
import type { LinkFault } from './refusal-reason.ts';

export interface OutboundStreamOptions {
  readonly host: string;
  readonly port: number;
  readonly security: LinkSecurity;
  readonly hello: Hello;
  readonly clock: Clock;
  readonly limits: Pick<TransportLimits, 'keepaliveMs'>;
  /** Called when the socket has drained after `write` returned false. */
  readonly onDrain?: () => void;
  /** `accepted` is reported before any handshake. */
  readonly onPort?: (sign: PortSign) => void;
}

/** One outgoing connection to a peer. */
export class OutboundStream {
  readonly #connection: FrameConnection;
  readonly #answer: PromiseWithResolvers<HelloAnswer> = Promise.withResolvers<HelloAnswer>();
  readonly #ended: PromiseWithResolvers<string> = Promise.withResolvers<string>();
  #isReady = false;
  #fault: LinkFault | null = null;

  constructor(options: OutboundStreamOptions) {
    const { host, port, security, hello, clock, limits, onDrain, onPort } = options;
    const target = { host, port, lookup: lookupHost, noDelay: true };
    const socket = connect({ ...target, ...security.dialOptions(hello.to) }, () => {
      this.#isReady = true;
      this.#connection.write(FrameKind.hello, encodeHello(hello));
    });
    this.#connection = new FrameConnection({
      socket,
      clock,
      // Only the answer to the hello is expected on this connection.
      contentBytesMax: helloBytesMax,
      onFrame: (kind, content) => {
        if (kind !== FrameKind.answer) return;
        this.#answer.resolve(decodeAnswer(content));
        this.#connection.keepAlive(limits.keepaliveMs);
      },
      ...(onDrain && { onDrain }),
      onClosedByPeer: () => onPort?.('closed'),
      onEnd: (reason) => this.#ended.resolve(reason),
    });
    socket.once('connect', () => onPort?.('accepted'));
    socket.once('error', (error) => {
      if (!this.#isReady) this.#fault = handshakeFault(error, hello.to);
      if (codeOf(error) === 'ECONNREFUSED') onPort?.('refused');
    });
  }

  /** The peer's answer to the hello. It stays pending if the stream ends first. */
  get answer(): Promise<HelloAnswer> {
    return this.#answer.promise;
  }

  /** Resolves with the reason when the stream has ended. */
  get ended(): Promise<string> {
    return this.#ended.promise;
  }

  /** Why the TLS handshake failed, if that ended the stream. */
  get fault(): LinkFault | null {
    return this.#fault;
  }

  /** Writes the output of `encodeFrame`. After false, the caller should wait for `onDrain`. */
  write(messages: readonly Uint8Array[]): boolean {
    return this.#connection.write(FrameKind.messages, ...messages);
  }

  close(reason: string): void {
    this.#connection.destroy(reason);
  }
}
