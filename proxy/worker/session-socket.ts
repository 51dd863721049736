import type { LookupFunction } from 'node:net';
import type { CommitForecast } from '../core/commit-forecast.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import type { LoginSecret } from '../core/login/heard-password.ts';
import type { LoginJudge } from '../core/login/login-script.ts';

/**
 * What a session uses of a socket of `node:net`, so that a simulation can carry sessions without
 * one. Semantics are those of `net.Socket` with `allowHalfOpen`.
 */
export interface SessionSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  /** What passes is under TLS, of which this is known. */
  readonly tls?: ClientTls | null;
  readonly destroyed: boolean;
  readonly writableNeedDrain: boolean;
  on(event: 'data', listener: (bytes: Uint8Array) => void): unknown;
  on(event: 'drain' | 'end' | 'close', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  once(event: 'close', listener: () => void): unknown;
  write(bytes: Uint8Array): boolean;
  end(): unknown;
  end(bytes: Uint8Array): unknown;
  destroy(): unknown;
  destroySoon(): void;
  cork(): void;
  uncork(): void;
  pause(): unknown;
  resume(): unknown;
  setTimeout(ms: number, callback: () => void): unknown;
  /**
   * What passes from now on, up to an OK or ERR, belongs to a log-in or a change of user. It begins
   * with one whole packet of the client.
   */
  logInStarted?(user: string): void;
  /** Of the local server: the latest login. */
  readonly login?: (LoginJudge & { secretForMove(): Promise<LoginSecret | null> }) | null;
  /**
   * Of the local server: the id of the connection that has replaced the one of the greeting, or
   * null. That is undecided until the client has named its user.
   */
  readonly otherConnectionId?: number | 'undecided' | null;
}

export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  /** Where the server sees the connection come from; any of this machine's when left out. */
  readonly localAddress?: string;
  /** The server's Unix socket, which is used in place of the port. */
  readonly path?: string;
  readonly lookup?: LookupFunction;
}

/**
 * What the worker of a session has besides its messages: time, the way to a server, and guesses
 * about commands.
 */
export interface SessionWorld {
  /** CLOCK_MONOTONIC, as `SharedGate.setLease` counts it. */
  monotonicNs(): bigint;
  connect(address: ServerAddress): SessionSocket;
  /** See `Surroundings` of `client-place.ts`. */
  ownAddresses(): readonly string[];
  /** Calls back once sessions have read what has come to this machine by now. */
  whenRead(callback: () => void): void;
  /** For one session. */
  createForecast(): CommitForecast;
}
