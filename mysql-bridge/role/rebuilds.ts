import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import { GtidSet } from '../binlog/gtid-set.ts';
import type { SnapshotCopy } from '../snapshot/snapshot-files.ts';
import type { BridgeParts, SnapshotSupply } from './bridge-parts.ts';
import {
  type OtherServer,
  patienceMs,
  type RebuildStage,
  type RebuildWish,
  rebuildTurn,
} from './core/rebuild-turn.ts';

const askEveryMs = 1000;

/**
 * Builds this node's server anew when its turn has come, and remembers on disk from which log: what
 * that server then cannot apply, no other built from the log could.
 */
export class Rebuilds {
  readonly #parts: Pick<
    BridgeParts,
    'server' | 'ledger' | 'raft' | 'clock' | 'logger' | 'otherServers' | 'snapshots'
  >;
  /** Why the server waits for a snapshot of the primary; null when it does not. */
  reseedReason: string | null = null;
  /** Of the next rebuild. */
  #asking: RebuildStage = 'none';
  /** The server was rebuilt, and may still come to all that the log held then. */
  #isReplaying = false;
  #waitsFor: string | null = null;
  /** The turn has come, and what it was asked for has not begun yet. */
  #isGranted = false;
  #replayed: GtidSet = new GtidSet();
  /** The note of an earlier rebuild is damaged: whatever it was about must not happen again. */
  #isNoteLost = false;
  #isComplete = false;
  /** Its data is no copy that others could count on: it waits for nobody. */
  #isOutdated = false;
  /** It began from a snapshot: what it cannot apply, the whole log or a later one may cure. */
  #isFromSnapshot = false;
  readonly #seen = new Map<string, { readonly sign: string; readonly sinceMs: number }>();

  constructor(parts: BridgeParts) {
    this.#parts = parts;
  }

  get stage(): RebuildStage {
    if (this.#asking !== 'none') return this.#asking;
    if (this.reseedReason !== null) return 'wanted';
    return this.#isReplaying ? 'under-way' : 'none';
  }

  /**
   * Why the server is not rebuilt yet; null when nothing stands against it, or it need not be.
   */
  get waitsFor(): string | null {
    return this.#waitsFor;
  }

  async open(): Promise<void> {
    const { server, logger } = this.#parts;
    try {
      await this.#lookAtOrigin();
      const replay = await server.replay();
      if (replay === null) return;
      this.#replayed = GtidSet.parse(replay.gtids);
      this.#isComplete = replay.isComplete;
      this.#isReplaying = !replay.isComplete;
    } catch (thrown) {
      logger.warn('replay-note-lost', { reason: messageOf(thrown) });
      this.#isNoteLost = true;
    }
  }

  /**
   * Whether a server was built from a log that had the transaction, and has not come past it. One
   * that had everything once, and cannot apply it now, was changed since.
   */
  covers(gtid: string): boolean {
    if (this.#isComplete || this.#isFromSnapshot) return false;
    return this.#isNoteLost || GtidSet.parse(gtid).subtract(this.#replayed).isEmpty;
  }

  /** What the server that runs has executed by now. */
  async executed(executed: GtidSet): Promise<void> {
    if (this.#isComplete || !this.#replayed.subtract(executed).isEmpty) return;
    this.#isComplete = true;
    this.#isReplaying = false;
    try {
      await this.#parts.server.markComplete();
    } catch (thrown) {
      endOnAssertion(thrown);
      // Tried again with the next look: without the mark this data would count for less than an
      // older copy.
      this.#isComplete = false;
    }
  }

  /**
   * What it was for has passed, or a rebuild would not help: nothing is wanted of the others any
   * more.
   */
  withdraw(): void {
    if (this.#isGranted) return;
    this.#asking = 'none';
    this.#waitsFor = null;
  }

  /**
   * Whether a server that was rebuilt gets any further: nobody need wait for one that does not.
   */
  getsOn(isGoingOn: boolean): void {
    this.#isReplaying = isGoingOn && !this.#isComplete && !this.#replayed.isEmpty;
  }

  /**
   * Asks whether a running server may be rebuilt; true once, and it has to be condemned then.
   * `stuckAt`: what it cannot apply.
   */
  async mayRebuild(stuckAt: string | null): Promise<boolean> {
    if (this.#isGranted || !(await this.#hasTurn({ isRunning: true, stuckAt }))) return false;
    try {
      await this.#note(GtidSet.parse(stuckAt ?? ''));
      return true;
    } catch (thrown) {
      this.#isGranted = false;
      this.#wait('wanted', `what it is for cannot be written to disk: ${messageOf(thrown)}`);
      return false;
    }
  }

  /** Asks until a running server may be rebuilt; false when nobody wants that any more. */
  async untilMayRebuild(isWanted: () => boolean): Promise<boolean> {
    while (isWanted()) {
      if (await this.mayRebuild(null)) return true;
      await this.#parts.clock.delay(askEveryMs);
    }
    this.withdraw();
    return false;
  }

  /**
   * Asks until a running server may be replaced by a snapshot of the primary; false when nobody
   * wants that any more. That snapshot is a better copy than the server, so none is lost by this,
   * and a member that does not answer is not awaited for ever.
   */
  async untilMayReseed(isWanted: () => boolean): Promise<boolean> {
    while (isWanted() && !this.#isGranted) {
      if (await this.#hasTurn({ isRunning: false, stuckAt: null })) {
        this.#isGranted = isWanted();
        if (this.#isGranted) return true;
      }
      await this.#parts.clock.delay(askEveryMs);
    }
    this.withdraw();
    return false;
  }

  /**
   * Waits for a snapshot if it needs one, for room and for its turn. Rejects when the signal aborts
   * before, or no data folder can be made.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger, server, snapshots } = this.#parts;
    const copy = snapshots === undefined ? null : await this.#untilStart(snapshots, signal);
    while (!(await this.#hasTurn({ isRunning: false, stuckAt: null }))) {
      await clock.delay(askEveryMs, { signal });
    }
    signal.throwIfAborted();
    await this.#note(new GtidSet());
    try {
      await server.rebuild(copy);
    } catch (thrown) {
      if (copy !== null && thrown instanceof SnapshotDamagedError) await snapshots?.discard(copy);
      throw thrown;
    }
    if (copy !== null) logger.warn('server-from-snapshot', { index: copy.note.index });
    await this.#lookAtOrigin();
    this.#isGranted = false;
    this.#isOutdated = false;
    this.#isComplete = false;
    this.#isReplaying = true;
    this.#asking = 'none';
  }

  async #lookAtOrigin(): Promise<void> {
    const { snapshots } = this.#parts;
    if (snapshots !== undefined) this.#isFromSnapshot = (await snapshots.origin()) !== null;
  }

  async #untilStart(snapshots: SnapshotSupply, signal: AbortSignal): Promise<SnapshotCopy | null> {
    const condemned = await this.#parts.server.condemnedMark();
    this.#isOutdated = condemned?.isOutdated === true;
    if (condemned?.isInCopies === true) await snapshots.distrust(condemned.atMs);
    for (;;) {
      const start = await snapshots.inPlaceOf(condemned);
      if (start.kind === 'ready') return start.copy;
      // Others need not wait for one that cannot begin.
      this.#isGranted = false;
      this.#wait('wanted', start.reason);
      await this.#parts.clock.delay(askEveryMs, { signal });
    }
  }

  async #hasTurn(wish: Pick<RebuildWish, 'isRunning' | 'stuckAt'>): Promise<boolean> {
    if (this.#isGranted) return true;
    this.#asking = 'under-way';
    const others = this.#isOutdated && !wish.isRunning ? [] : await this.#parts.otherServers();
    const turn = rebuildTurn({
      ...wish,
      self: this.#parts.raft.status.id,
      others,
      givenUp: this.#givenUp(others),
    });
    if (turn.kind === 'wait') {
      this.#wait(turn.stage, turn.reason);
      return false;
    }
    const fault = await this.#parts.server.rebuildFault();
    if (fault !== null) {
      this.#wait('wanted', `${fault}; free some, or move data.previous elsewhere`);
      return false;
    }
    this.#isGranted = true;
    this.#waitsFor = null;
    return true;
  }

  #wait(stage: RebuildStage, reason: string): void {
    if (reason !== this.#waitsFor) this.#parts.logger.warn('rebuild-waits', { reason });
    this.#asking = stage;
    this.#waitsFor = reason;
  }

  #givenUp(others: readonly OtherServer[]): ReadonlySet<string> {
    const nowMs = this.#parts.clock.monotonicMs();
    const givenUp = new Set<string>();
    for (const { id, server } of others) {
      const sign = server === null ? 'silent' : `${server.rebuild} ${server.appliedIndex}`;
      const seen = this.#seen.get(id);
      if (seen?.sign !== sign) this.#seen.set(id, { sign, sinceMs: nowMs });
      else if (nowMs - seen.sinceMs >= patienceMs(others)) givenUp.add(id);
    }
    return givenUp;
  }

  /**
   * What was noted before stays: after a restart the log may not know yet how much of it is
   * committed.
   */
  async #note(more: GtidSet): Promise<void> {
    const { server, ledger } = this.#parts;
    const replayed = this.#replayed.union(ledger.committed).union(more);
    await server.noteReplay(replayed.toString());
    this.#replayed = replayed;
    this.#isNoteLost = false;
  }
}
