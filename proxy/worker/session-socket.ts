import type { LookupFunction } from 'node:net';
import type { ClientErrorCode } from '../core/client-error.ts';
import type { CommitForecast } from '../core/commit-forecast.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import type { LoginVerifier } from '../core/login/login-script.ts';
import type { MoveSecret } from '../core/login/password-capture.ts';

/**
 * The part of `net.Socket` that a session uses, so that the simulation can replace it. The
 * semantics are those of a socket with `allowHalfOpen`.
 */
export interface SessionSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  /** The client's TLS identity, if the connection is encrypted. */
  readonly tls?: ClientTls | null;
  /** The error with which the TLS layer has turned the client away, if it has. */
  readonly refusal?: ClientErrorCode | null;
  readonly destroyed: boolean;
  /** Set if the connection has failed. Between nodes, the other node did not end the session. */
  readonly errored?: Error | null;
  /** Only for a session that the proxy of another node forwards. */
  readonly link?: HeartbeatLink | undefined;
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
   * Announces that the packets up to the next OK or ERR belong to a login or a change of user. The
   * exchange begins with one complete packet of the client.
   */
  logInStarted?(user: string): void;
  /** The latest login. Only a connection to the local server has it. */
  readonly login?: (LoginVerifier & { secretForMove(): Promise<MoveSecret> }) | null;
  /**
   * Only for the local server: the id of the connection that has replaced the one that sent the
   * greeting, or null. It is undecided until the client has named its user.
   */
  readonly otherConnectionId?: number | 'undecided' | null;
}

export interface HeartbeatLink {
  /** The node at the other end. */
  readonly peer: string;
  /** A count that grows whenever something arrives. */
  arrivals(): number;
  /** Breaks the connection, as a long silence does. */
  cut(): void;
}

export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  /** The source address of the connection. By default the operating system chooses it. */
  readonly localAddress?: string;
  /** The server's Unix socket, which is used in place of the port. */
  readonly path?: string;
  readonly lookup?: LookupFunction;
}

/** A worker's environment, which the simulation replaces: clock, network and commit forecasts. */
export interface SessionWorld {
  /** CLOCK_MONOTONIC, as `SharedGate.setLease` counts it. */
  monotonicNs(): bigint;
  /** Returns the function that stops the timer. */
  every(ms: number, callback: () => void): () => void;
  connect(address: ServerAddress): SessionSocket;
  /** See `Surroundings.ownAddresses`. */
  ownAddresses(): readonly string[];
  /** Calls back once sessions have read the bytes that have already reached this machine. */
  whenRead(callback: () => void): void;
  /** Each session has its own forecast. */
  createForecast(): CommitForecast;
}
