import { assert } from '../base/assert.ts';
import { type Hold, holds } from './core/session-types.ts';
import { type PortName, portNames } from './options.ts';
import type { MoveCounts } from './proxy-api.ts';

/**
 * The memory that the main thread shares with the workers. Its main parts are the gate, which must
 * be open for a response of the local primary to reach a client, and the counters of the quorum
 * rounds that confirm leadership.
 *
 * ```text
 * byte 0    lease: until when responses may leave without a round, in ns of CLOCK_MONOTONIC
 * byte 8    as of when the local replica is fresh, in the same unit; -1 if that is not known
 * byte 16   the term in which the gate was last opened, and the rest of `Log`
 * byte 64   64-bit numbers of rounds, in the order of `Round`
 * byte 120  when both permissions expire unless they are renewed, in ns of CLOCK_MONOTONIC
 * byte 128  32-bit cells, in the order of `Cell`
 * then      one cell per worker: responses wait in it for a round
 * ```
 *
 * All accesses are atomic and sequentially consistent, and the comments below rely on that.
 * Rounds are counted in 64 bits: each commit is a round, so 32 bits could wrap while one long
 * statement runs.
 */
const Round = { requested: 0, started: 1, confirmed: 2 } as const;

const Log = {
  term: 0,
  commitIndex: 1,
  raftTerm: 2,
  membershipIndex: 3,
  incarnation: 4,
  ackMark: 5,
} as const;

/** The part of Raft's status on which term probes rest. */
export interface RaftPosition {
  readonly term: number;
  readonly membershipIndex: number;
  readonly incarnation?: number | undefined;
}

const Cell = {
  /** 0 while the gate is closed. Otherwise a number that no earlier opening had. */
  gateEpoch: 0,
  /** The same for read-only sessions: while it is 0, none may use the local server. */
  readOnlyEpoch: 1,
  /** Index of a `Hold`. */
  hold: 2,
  /** A wake-up message has been posted, and the main thread has not handled it yet. */
  isWakePosted: 3,
  refusedSessions: 4,
  heldResponses: 5,
  /** The three `MoveCounts`. */
  moved: 6,
  ended: 7,
  moving: 8,
  isDiskFull: 9,
  accountsVersion: 10,
  /** One for each port. */
  sessions: 11,
  firstWorker: 11 + portNames.length,
} as const;

const roundsOffset = 64;
const expiryOffset = 120;
const cellsOffset = 128;

/** The two permissions that sessions on the local server need: as a primary, and as a replica. */
export type EpochKind = 'gate' | 'read-only';

export class SharedGate {
  readonly buffer: SharedArrayBuffer;
  readonly #lease: BigInt64Array;
  readonly #freshAsOf: BigInt64Array;
  readonly #expiry: BigInt64Array;
  readonly #log: BigInt64Array;
  readonly #rounds: BigInt64Array;
  readonly #cells: Int32Array;
  /** Main thread only: epochs are never used twice. */
  #epochsUsed = 0;
  /** Main thread only: the newest round that was started for a request. Commits start others. */
  #readRound = 0n;

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#lease = new BigInt64Array(buffer, 0, 1);
    this.#freshAsOf = new BigInt64Array(buffer, 8, 1);
    this.#expiry = new BigInt64Array(buffer, expiryOffset, 1);
    this.#log = new BigInt64Array(buffer, 16, Object.keys(Log).length);
    this.#rounds = new BigInt64Array(buffer, roundsOffset, Object.keys(Round).length);
    this.#cells = new Int32Array(buffer, cellsOffset);
  }

  static allocate(workers: number): SharedGate {
    const bytes = cellsOffset + 4 * (Cell.firstWorker + workers);
    const gate = new SharedGate(new SharedArrayBuffer(bytes));
    gate.setFreshAsOf(null);
    return gate;
  }

  // Permissions.

  /** Returns 0 if the permission is closed. */
  epoch(kind: EpochKind): number {
    return Atomics.load(this.#cells, cellOf(kind));
  }

  /** Main thread only. */
  open(kind: EpochKind): void {
    assert(this.epoch(kind) === 0, `${kind} is closed before it is opened`);
    this.#epochsUsed += 1;
    Atomics.store(this.#cells, cellOf(kind), this.#epochsUsed);
  }

  /** Main thread only. From now on, the epoch of no session matches. */
  close(kind: EpochKind): void {
    Atomics.store(this.#cells, cellOf(kind), 0);
    if (kind === 'gate') Atomics.store(this.#lease, 0, 0n);
  }

  /** Main thread only. `untilMs` is on the monotonic clock. */
  renew(untilMs: number): void {
    Atomics.store(this.#expiry, 0, BigInt(Math.floor(untilMs * 1e6)));
  }

  /**
   * A stalled main thread cannot close a permission, so an open one counts only while it is
   * renewed. Expiry holds responses back, and ends no session.
   */
  isExpired(nowNs: bigint): boolean {
    return nowNs >= Atomics.load(this.#expiry, 0);
  }

  /** The work that is held back from the primary, because leadership is about to move. */
  get hold(): Hold {
    return holds[Atomics.load(this.#cells, Cell.hold)] ?? 'statements';
  }

  setHold(hold: Hold): void {
    Atomics.store(this.#cells, Cell.hold, holds.indexOf(hold));
  }

  /** Statements that need disk space on the local primary are refused. */
  get isDiskFull(): boolean {
    return Atomics.load(this.#cells, Cell.isDiskFull) === 1;
  }

  setDiskFull(isFull: boolean): void {
    Atomics.store(this.#cells, Cell.isDiskFull, Number(isFull));
  }

  /** A worker may use what it has learned about a login only while this number stays the same. */
  get accountsVersion(): number {
    return Atomics.load(this.#cells, Cell.accountsVersion);
  }

  /** Main thread only, before a change can take effect. */
  advanceAccountsVersion(): void {
    Atomics.add(this.#cells, Cell.accountsVersion, 1);
  }

  // Freshness.

  /** Main thread only. `ms` is on the monotonic clock; null means that no such moment is known. */
  setFreshAsOf(ms: number | null): void {
    Atomics.store(this.#freshAsOf, 0, ms === null ? -1n : BigInt(Math.floor(ms * 1e6)));
  }

  /** The local replica has everything that was acknowledged before this moment. */
  get freshAsOfMs(): number {
    const ns = Atomics.load(this.#freshAsOf, 0);
    return ns < 0n ? Number.NEGATIVE_INFINITY : Number(ns) / 1e6;
  }

  // The log.

  get term(): number {
    return Number(Atomics.load(this.#log, Log.term));
  }

  /** Main thread only, before the gate opens. */
  setTerm(term: number): void {
    Atomics.store(this.#log, Log.term, BigInt(term));
  }

  get commitIndex(): number {
    return Number(Atomics.load(this.#log, Log.commitIndex));
  }

  /** Main thread only. On the primary, before the acknowledgements up to this index are sent. */
  setCommitIndex(index: number): void {
    Atomics.store(this.#log, Log.commitIndex, BigInt(index));
  }

  /** See `ackMarkOf`. */
  get ackMark(): bigint {
    return Atomics.load(this.#log, Log.ackMark);
  }

  /** Main thread only, before the acknowledgement is sent. */
  setAckMark(mark: bigint): void {
    Atomics.store(this.#log, Log.ackMark, mark);
  }

  /** All numbers are 0 on a node whose Raft has not started. No leader has that term. */
  get raftPosition(): RaftPosition & { readonly incarnation: number } {
    return {
      term: Number(Atomics.load(this.#log, Log.raftTerm)),
      membershipIndex: Number(Atomics.load(this.#log, Log.membershipIndex)),
      incarnation: Number(Atomics.load(this.#log, Log.incarnation)),
    };
  }

  /** Main thread only. */
  setRaftPosition({ term, membershipIndex, incarnation = -1 }: RaftPosition): void {
    Atomics.store(this.#log, Log.incarnation, BigInt(incarnation));
    Atomics.store(this.#log, Log.membershipIndex, BigInt(membershipIndex));
    Atomics.store(this.#log, Log.raftTerm, BigInt(term));
  }

  // Leadership.

  setLease(untilNs: bigint): void {
    Atomics.store(this.#lease, 0, untilNs);
  }

  isLeaseValid(nowNs: bigint): boolean {
    return nowNs < Atomics.load(this.#lease, 0);
  }

  /**
   * Worker: the round that a command needs if it has arrived by now. This does not request it. A
   * round is counted as started before it begins, so the next number begins after this call.
   */
  get nextRound(): bigint {
    return Atomics.load(this.#rounds, Round.started) + 1n;
  }

  /** Worker: requests `nextRound`. If `mustWake` is true, the caller must wake the main thread. */
  requestRound(): { readonly round: bigint; readonly mustWake: boolean } {
    const round = this.nextRound;
    this.#raise(Round.requested, round);
    return { round, mustWake: Atomics.exchange(this.#cells, Cell.isWakePosted, 1) === 0 };
  }

  /** Worker: that round, or a later one, has confirmed leadership. */
  isConfirmed(round: bigint): boolean {
    return Atomics.load(this.#rounds, Round.confirmed) >= round;
  }

  /** Main thread: requests made from now on post a new wake-up; those made before are seen now. */
  takeWake(): void {
    Atomics.store(this.#cells, Cell.isWakePosted, 0);
  }

  /** Main thread: starts a requested round and returns its number; null if none is requested. */
  startRound(): bigint | null {
    // Rounds of commits do not satisfy a request, because they may take long, or never complete.
    if (this.#readRound >= Atomics.load(this.#rounds, Round.requested)) return null;
    this.#readRound = this.beginRound();
    return this.#readRound;
  }

  /** Returns the number for a round that begins after this call, requested or not. */
  beginRound(): bigint {
    return Atomics.add(this.#rounds, Round.started, 1n) + 1n;
  }

  /** Confirms this round, and with it all earlier ones. */
  confirmRound(round: bigint): void {
    this.#raise(Round.confirmed, round);
  }

  /** An atomic maximum. */
  #raise(counter: number, round: bigint): void {
    let known = Atomics.load(this.#rounds, counter);
    while (known < round) {
      const found = Atomics.compareExchange(this.#rounds, counter, known, round);
      if (found === known) return;
      known = found;
    }
  }

  /** Main thread: not every round that was started for a request is confirmed. */
  get hasUnconfirmedRounds(): boolean {
    return Atomics.load(this.#rounds, Round.confirmed) < this.#readRound;
  }

  /**
   * Worker: check the rounds again after this call, or a concurrent confirmation could be missed.
   */
  announceWaiting(worker: number): void {
    Atomics.store(this.#cells, Cell.firstWorker + worker, 1);
  }

  /** Main thread: true, once, when the worker has announced that it waits. */
  takeWaiting(worker: number): boolean {
    return Atomics.exchange(this.#cells, Cell.firstWorker + worker, 0) === 1;
  }

  // Counts.

  /** Worker: false when the port has as many sessions as it may have. */
  admitSession(port: PortName, sessionsMax: number): boolean {
    const cell = Cell.sessions + portNames.indexOf(port);
    if (Atomics.add(this.#cells, cell, 1) < sessionsMax) return true;
    Atomics.sub(this.#cells, cell, 1);
    return false;
  }

  leaveSession(port: PortName): void {
    Atomics.sub(this.#cells, Cell.sessions + portNames.indexOf(port), 1);
  }

  sessions(port: PortName): number {
    return Atomics.load(this.#cells, Cell.sessions + portNames.indexOf(port));
  }

  countRefused(): void {
    Atomics.add(this.#cells, Cell.refusedSessions, 1);
  }

  get refusedSessions(): number {
    return Atomics.load(this.#cells, Cell.refusedSessions);
  }

  countMove(count: keyof MoveCounts, change: 1 | -1 = 1): void {
    Atomics.add(this.#cells, Cell[count], change);
  }

  get moves(): MoveCounts {
    const read = (count: keyof MoveCounts): number => Atomics.load(this.#cells, Cell[count]);
    return { moving: read('moving'), moved: read('moved'), ended: read('ended') };
  }

  countHeld(change: 1 | -1): void {
    Atomics.add(this.#cells, Cell.heldResponses, change);
  }

  get heldResponses(): number {
    return Atomics.load(this.#cells, Cell.heldResponses);
  }
}

function cellOf(kind: EpochKind): number {
  return kind === 'gate' ? Cell.gateEpoch : Cell.readOnlyEpoch;
}
