import { EventEmitter } from 'node:events';
import type { SessionSocket } from './session-socket.ts';

/** A socket that translates the traffic of another one, which may be upgraded to TLS. */
export abstract class LayeredSocket extends EventEmitter {
  /** The underlying stream: the plain socket, or TLS on it. */
  protected stream: SessionSocket;
  protected isPaused = false;
  #replaced: SessionSocket | null = null;

  constructor(socket: SessionSocket) {
    super();
    this.stream = socket;
    this.#listen(socket);
  }

  get destroyed(): boolean {
    return this.stream.destroyed;
  }

  destroySoon(): void {
    this.stream.destroySoon();
  }

  cork(): void {
    this.stream.cork();
  }

  uncork(): void {
    this.stream.uncork();
  }

  pause(): void {
    this.isPaused = true;
    this.stream.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.stream.resume();
  }

  /** Continues over this TLS stream. */
  protected secure(secured: SessionSocket): void {
    this.stream = secured;
    this.#listen(secured);
  }

  /** Closes the socket and continues with another one. The old socket's events are suppressed. */
  protected replace(socket: SessionSocket): void {
    this.#replaced = this.stream;
    this.stream.destroy();
    this.stream = socket;
    this.#listen(socket);
  }

  #listen(stream: SessionSocket): void {
    const relay = (event: string, error?: Error): void => {
      if (stream !== this.#replaced) this.emit(event, error);
    };
    stream.on('drain', () => relay('drain'));
    stream.on('end', () => relay('end'));
    stream.on('error', (error) => relay('error', error));
    stream.on('close', () => relay('close'));
  }
}
