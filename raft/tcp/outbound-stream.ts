import type { Clock } from '../../base/clock.ts';
import { type DialOptions, dial } from './dial.ts';
import { FrameConnection } from './frame-connection.ts';
import { FrameKind } from './frame-reader.ts';
import { decodeAnswer, encodeHello, type Hello, type HelloAnswer } from './handshake.ts';
import { helloBytesMax, type TransportLimits } from './limits.ts';
import { handshakeFault, type LinkFault } from './link-security.ts';

export interface OutboundStreamOptions extends Omit<DialOptions, 'to'> {
  readonly hello: Hello;
  /** What the call is for: `hello` when nothing else is said. */
  readonly purpose?: typeof FrameKind.hello | typeof FrameKind.requireTls;
  readonly clock: Clock;
  readonly limits: Pick<TransportLimits, 'keepaliveMs'>;
  /** There is room again for what `write` could not take at once. */
  readonly onRoom?: () => void;
}

/** What this node sends to one peer: one connection, from the dial to its end. */
export class OutboundStream {
  readonly #connection: FrameConnection;
  readonly #answer: PromiseWithResolvers<HelloAnswer> = Promise.withResolvers<HelloAnswer>();
  readonly #ended: PromiseWithResolvers<string> = Promise.withResolvers<string>();
  #isReady = false;
  #fault: LinkFault | null = null;

  constructor(options: OutboundStreamOptions) {
    const { hello, purpose = FrameKind.hello, clock, limits, onRoom } = options;
    const socket = dial({ ...options, to: hello.to }, (channel) => {
      this.#isReady = true;
      this.#connection.write(purpose, encodeHello(hello, channel));
    });
    this.#connection = new FrameConnection({
      socket,
      clock,
      // Nothing but the answer is expected here: what comes later settles nothing.
      contentBytesMax: helloBytesMax,
      onFrame: (kind, content) => {
        if (kind !== FrameKind.answer) return;
        this.#answer.resolve(decodeAnswer(content));
        this.#connection.keepAlive(limits.keepaliveMs);
      },
      ...(onRoom && { onRoom }),
      onEnd: (reason) => this.#ended.resolve(reason),
    });
    socket.once('error', (error) => {
      if (!this.#isReady) this.#fault = handshakeFault(error);
    });
  }

  /** What the peer said to the hello; pending for ever when the stream ends first. */
  get answer(): Promise<HelloAnswer> {
    return this.#answer.promise;
  }

  /** Settles with the reason when the stream is no more. */
  get ended(): Promise<string> {
    return this.#ended.promise;
  }

  /** Why there was no TLS, once the stream has ended by it. */
  get fault(): LinkFault | null {
    return this.#fault;
  }

  /** Messages as `encodeFrame` packs them. False when the next should wait for `onRoom`. */
  write(messages: readonly Uint8Array[]): boolean {
    return this.#connection.write(FrameKind.messages, ...messages);
  }

  close(reason: string): void {
    this.#connection.destroy(reason);
  }
}
