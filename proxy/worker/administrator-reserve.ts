import type { Arrival } from './session-client.ts';

/** The sessions beyond `sessionsMax` that one port may have at a server, over all workers. */
const reservedSessions = 16;
/** The maximum number of further clients that wait in one worker. */
const waitingMax = 256;

export interface AdministratorReserveOptions {
  readonly workers: number;
  /** How long a client waits for its turn. */
  readonly waitMs: number;
  /** Starts a session that only the administrator may log in with. */
  readonly start: (arrival: Arrival) => void;
  readonly refuse: (arrival: Arrival) => void;
}

/**
 * Lets the administrator in at a port that is full. A client names its account only after the
 * server's greeting, so each one is greeted, a few at a time, and all others are refused at their
 * login. The rest wait in line, or an application that keeps reconnecting would crowd the
 * administrator out.
 */
export class AdministratorReserve {
  readonly #options: AdministratorReserveOptions;
  #free: number;
  #waiting: { readonly arrival: Arrival; readonly untilMs: number }[] = [];

  constructor(options: AdministratorReserveOptions) {
    this.#options = options;
    this.#free = Math.max(1, Math.floor(reservedSessions / options.workers));
  }

  accept(arrival: Arrival, nowMs: number): void {
    if (this.#free > 0) this.#start(arrival);
    else if (this.#waiting.length === waitingMax) this.#options.refuse(arrival);
    else {
      const { socket } = arrival;
      socket.on('error', () => socket.destroy());
      socket.on('end', () => socket.destroy());
      this.#waiting.push({ arrival, untilMs: nowMs + this.#options.waitMs });
    }
  }

  /** A session that `start` has started is over. */
  ended(): void {
    this.#free += 1;
    this.#waiting = this.#waiting.filter(({ arrival }) => !arrival.socket.destroyed);
    const next = this.#waiting.shift();
    if (next !== undefined) this.#start(next.arrival);
  }

  /** Refuses the clients that have waited too long by `nowMs`. */
  sweep(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const late = this.#waiting.filter(({ untilMs }) => untilMs <= nowMs);
    this.#waiting = this.#waiting.slice(late.length);
    for (const { arrival } of late) if (!arrival.socket.destroyed) this.#options.refuse(arrival);
  }

  #start(arrival: Arrival): void {
    this.#free -= 1;
    this.#options.start(arrival);
  }
}
