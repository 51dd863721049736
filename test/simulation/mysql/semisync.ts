import { type Steps, WaitList } from './fibers.ts';
import type { ServerLife } from './server-life.ts';

/** A binlog position, with the file as its number. */
export interface SimBinlogPosition {
  readonly file: number;
  readonly offset: number;
}

export function isAtOrBefore(left: SimBinlogPosition, right: SimBinlogPosition): boolean {
  return left.file < right.file || (left.file === right.file && left.offset <= right.offset);
}

/**
 * The semisync source plugin (MySQL source, `ReplSemiSyncMaster`). It tracks the waiting and the
 * acknowledged positions. Acks are cumulative, and any semisync replica may send them.
 */
export class Semisync {
  readonly #life: ServerLife;
  readonly #waiters: WaitList;
  /**
   * Ends of flushed groups, in order, that no ack has reached: only the last event of a group asks
   * for one.
   */
  #active: SimBinlogPosition[] = [];
  #acked: SimBinlogPosition | null = null;
  readonly #clients = new Set<number>();
  #isOn = true;
  #isForced = false;
  /** The number of RESETs, each of which invalidates all positions. */
  #resets = 0;
  acknowledged = 0;
  unacknowledged = 0;

  constructor(life: ServerLife) {
    this.#life = life;
    this.#waiters = new WaitList(life.fibers);
  }

  /** `Rpl_semi_sync_source_status`. */
  get isOn(): boolean {
    return this.#isOn && this.#life.settings.semisyncEnabled;
  }

  get clientCount(): number {
    return this.#clients.size;
  }

  get waitingSessions(): number {
    return this.#waiters.count;
  }

  /** A group was written to the binlog up to here. */
  registerFlush(end: SimBinlogPosition): void {
    if (this.isOn) this.#active.push(end);
  }

  /** Whether the event that ends here asks for an ack. */
  asksForAck(end: SimBinlogPosition): boolean {
    if (!this.isOn) return false;
    return this.#active.some(
      (position) => position.file === end.file && position.offset === end.offset,
    );
  }

  /**
   * Waits for an ack of this position, or a release. Commits that need not wait are not counted.
   */
  *wait(end: SimBinlogPosition): Steps {
    if (!this.#life.settings.semisyncEnabled) return;
    const resets = this.#resets;
    while (this.#resets === resets && this.#mustWait(end)) {
      yield* this.#waiters.wait({ isInterruptible: false });
    }
    if (this.#acked !== null && isAtOrBefore(end, this.#acked)) this.acknowledged += 1;
    else this.unacknowledged += 1;
  }

  acknowledge(session: number, position: SimBinlogPosition): void {
    if (!this.#clients.has(session) || !this.isOn) return;
    if (this.#acked !== null && isAtOrBefore(position, this.#acked)) return;
    this.#acked = position;
    this.#active = this.#active.filter((active) => !isAtOrBefore(active, position));
    this.#waiters.wakeAll();
  }

  addClient(session: number): void {
    this.#clients.add(session);
    // Switched off for want of replicas, it is on again when one comes and is caught up; here that
    // is at once.
    this.#isOn = true;
  }

  removeClient(session: number): void {
    if (this.#clients.delete(session)) this.#waiters.wakeAll();
  }

  settingsChanged(): void {
    if (!this.#life.settings.semisyncEnabled) this.#active = [];
    this.#waiters.wakeAll();
  }

  /** RESET BINARY LOGS AND GTIDS invalidates all positions, and releases the waiting commits. */
  reset(): void {
    this.#active = [];
    this.#acked = null;
    this.acknowledged = 0;
    this.unacknowledged = 0;
    this.#resets += 1;
    this.#waiters.wakeAll();
  }

  /** A graceful shutdown waits for no ack. */
  release(): void {
    this.#isForced = true;
    this.#waiters.wakeAll();
  }

  #mustWait(end: SimBinlogPosition): boolean {
    if (!this.isOn || this.#isForced) return false;
    if (this.#acked !== null && isAtOrBefore(end, this.#acked)) return false;
    if (this.#clients.size > 0 || this.#life.settings.semisyncWaitsWithoutReplica) return true;
    this.#isOn = false;
    return false;
  }
}
