import { scaledDeadline } from '../../base/deadline.ts';
import { networkOf } from '../../base/ip-address.ts';
import { connectionsOfBusiestClient } from '../../base/pending-logins.ts';
import type { Arrival } from './session-client.ts';

/** The sessions beyond `sessionsMax` that one port may have at a server, over all workers. */
const reservedSessions = 16;
/** The maximum number of further clients that wait in one worker. */
const waitingMax = 256;
/** A client has at least this long to answer the greeting. */
const answerMsMin = scaledDeadline(200);

export interface ReservedSession {
  readonly isGreeted: boolean;
  displace(): void;
}

export interface AdministratorReserveOptions {
  readonly administrator: string | undefined;
  readonly workers: number;
  /** How long a client waits for its turn. */
  readonly waitMs: number;
  /** Whether the port is within `sessionsMax` again, with the sessions of the reserve. */
  readonly hasCapacity: () => boolean;
  readonly start: (arrival: Arrival, onClosed: () => void) => ReservedSession;
  readonly refuse: (arrival: Arrival) => void;
  readonly onLoginRefused: () => void;
}

interface Waiter {
  readonly arrival: Arrival;
  readonly network: string;
  readonly untilMs: number;
}

interface Slot {
  readonly network: string;
  /** The session, unless it has named the administrator. */
  candidate: ReservedSession | null;
  greetedMs: number | null;
}

/**
 * Lets the administrator in at a port that is full. A client names its account only after the
 * server's greeting, so each one is greeted, a few at a time, and all others are refused at their
 * login. The rest wait in line, or an application that keeps reconnecting would crowd the
 * administrator out. The address with the most connections in line always gives way.
 */
export class AdministratorReserve {
  readonly #options: AdministratorReserveOptions;
  readonly #slotsMax: number;
  readonly #slots = new Set<Slot>();
  readonly #waiting = new Set<Waiter>();

  constructor(options: AdministratorReserveOptions) {
    this.#options = options;
    this.#slotsMax = Math.max(1, Math.floor(reservedSessions / options.workers));
  }

  accept(arrival: Arrival, nowMs: number): void {
    const { origin, socket } = arrival;
    const network = networkOf(origin.address);
    const waiter = { arrival, network, untilMs: nowMs + this.#options.waitMs };
    if (this.#slots.size < this.#slotsMax) {
      this.#start(waiter);
      return;
    }
    const leave = (): void => {
      if (this.#waiting.delete(waiter)) socket.destroy();
    };
    socket.on('error', leave);
    socket.on('end', leave);
    socket.on('close', leave);
    this.#waiting.add(waiter);
    if (this.#waiting.size > waitingMax) this.#refuse(this.#crowd().at(-1) ?? waiter);
  }

  /** Ends the clients that have waited, or have been silent, for too long by `nowMs`. */
  sweep(nowMs: number): void {
    for (const waiter of this.#waiting) if (waiter.untilMs <= nowMs) this.#refuse(waiter);
    if (this.#waiting.size === 0) return;
    for (const slot of [...this.#slots]) {
      if (slot.candidate?.isGreeted !== true) continue;
      slot.greetedMs ??= nowMs;
      if (nowMs - slot.greetedMs >= this.#patienceMs(slot)) slot.candidate.displace();
    }
  }

  /** Short enough for all who wait at the same address to get a turn, even if all are silent. */
  #patienceMs({ network }: Slot): number {
    const waiting = [...this.#waiting].filter((waiter) => waiter.network === network).length;
    const turns = 1 + waiting / this.#slotsMax;
    return Math.max(answerMsMin, this.#options.waitMs / 8 / turns);
  }

  #crowd(): readonly Waiter[] {
    return connectionsOfBusiestClient(this.#waiting, ({ network }) => network);
  }

  #refuse(waiter: Waiter): void {
    this.#waiting.delete(waiter);
    this.#options.refuse(waiter.arrival);
  }

  #start({ arrival, network }: Waiter): void {
    const slot: Slot = { network, candidate: null, greetedMs: null };
    this.#slots.add(slot);
    const hasCapacityFor = (user: string): boolean => this.#admits(slot, user);
    slot.candidate = this.#options.start({ ...arrival, hasCapacityFor }, () => this.#free(slot));
  }

  #admits(slot: Slot, user: string): boolean {
    const { administrator, hasCapacity, onLoginRefused } = this.#options;
    // The session becomes an ordinary one, or such sessions would use up the reserve in time.
    if (hasCapacity()) this.#free(slot);
    if (user === administrator || !this.#slots.has(slot)) {
      slot.candidate = null;
      return true;
    }
    onLoginRefused();
    return false;
  }

  #free(slot: Slot): void {
    if (!this.#slots.delete(slot)) return;
    const present = [...this.#waiting].filter(({ arrival }) => !arrival.socket.destroyed);
    const lines = Map.groupBy(present, ({ network }) => network);
    const next = [...lines.values()].toSorted((one, other) => one.length - other.length)[0]?.[0];
    if (next === undefined) return;
    this.#waiting.delete(next);
    this.#start(next);
  }
}
