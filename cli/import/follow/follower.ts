import { unlessAborted } from '../../../base/unless-aborted.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import {
  type BinlogPosition,
  comparePositions,
} from '../../../mysql-bridge/formats/binlog/position.ts';
import { ZoneHints } from '../../../mysql-bridge/replication/replay/settings/zone-hints.ts';
import { ClusterSession } from '../cluster-session.ts';
import { FindingList } from '../core/findings.ts';
import { ClusterOutage, patienceMs } from '../core/outage.ts';
import type { SourcePosition } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import { BatchForms } from './batch-forms.ts';
import { bytesAfter, checkFollowable } from './check-source.ts';
import { FollowAttempt, type FollowMemory, type FollowOptions } from './follow-attempt.ts';
import { binlogPositionOf, type FollowState, transactionText } from './follow-state.ts';
import { ConnectionLost, FollowStop, OtherFormNeeded } from './interruptions.ts';
import { RowsRefused } from './row-batch.ts';
import { askSource } from './source-link.ts';
import { readState, stateSql } from './stored-position.ts';

export interface FollowLag {
  readonly seconds: number;
  readonly bytes: number;
}

/** Says whether to pause. The position is null while there is no connection. */
type Goal = (position: BinlogPosition | null) => boolean;

const retryPauseMs = 500;
/** A longer transaction goes on in the background, so that the caller can show progress. */
const overtimeMs = 2000;

/**
 * Applies the changes of a source to the cluster, from the stored position on. A transaction is
 * begun only during a call of `applyFor` or `applyUntil`. Those reject with an `ImportError` when
 * following has to stop.
 */
export class Follower implements AsyncDisposable {
  readonly #options: FollowOptions;
  readonly #memory: FollowMemory;
  #connections = new DisposableStack();
  #attempt: FollowAttempt | null = null;
  #goal: Goal = () => true;
  /** Stays rejected once following has stopped. */
  #work: Promise<void> | null = null;
  #outage: {
    readonly side: ConnectionLost['side'];
    readonly at: string;
    readonly length: ClusterOutage;
  } | null = null;
  /** The address of the source leads to another server than the one that is read. */
  #hasSourceMoved = false;

  private constructor(options: FollowOptions, stored: FollowState) {
    this.#options = options;
    this.#memory = {
      forms: new BatchForms(),
      hints: new ZoneHints(),
      findings: new FindingList(),
      systemZones: new Map(),
      stored,
      readSeconds: 0,
      rowEvents: 0,
    };
  }

  static async open(options: FollowOptions): Promise<Follower> {
    using session = new ClusterSession(options.target, options.clock);
    return new Follower(options, (await readState(session, options.schemas)).state);
  }

  /** The cluster has committed everything before this position. */
  get position(): SourcePosition {
    const { file, position, gtids = null } = this.#memory.stored;
    return { file, position, gtids };
  }

  get schemas(): readonly string[] {
    return this.#memory.stored.schemas;
  }

  get skipped(): FollowState['skipped'] {
    return this.#memory.stored.skipped;
  }

  /** Grows with each change whose result only a new comparison can confirm, such as DDL. */
  get unverified(): number {
    return this.#memory.stored.unverified;
  }

  /** Grows with each change of what is imported, and not with skipped events. */
  get changes(): number {
    return this.#memory.rowEvents + this.unverified;
  }

  /** The objects that are missing in the cluster, and those that following has adapted. */
  get findings(): FindingList {
    const { findings, stored } = this.#memory;
    for (const finding of [...this.#options.missing, ...stored.missing]) findings.add(finding);
    return findings;
  }

  /** Follows for about this long. It also returns while a server cannot be reached. */
  async applyFor(ms: number): Promise<void> {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + ms;
    await withinDeadline(
      this.#pursue(() => clock.monotonicMs() >= endMs),
      ms + overtimeMs,
      clock,
    );
  }

  /**
   * Follows up to exactly this position. False if the signal aborts first, if the position is
   * passed, or if another server has become the source.
   */
  async applyUntil(
    end: SourcePosition,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<boolean> {
    const { server } = this.#memory.stored;
    const wanted = binlogPositionOf(end);
    const isOver: Goal = (at) =>
      signal.aborted ||
      (at !== null && (this.#attempt?.server !== server || comparePositions(at, wanted) >= 0));
    const isReached = (): boolean => {
      const { stored } = this.#memory;
      return (
        stored.server === server && stored.file === end.file && stored.position === end.position
      );
    };
    try {
      // Work of an earlier call may have decided to pause already.
      if (this.#work !== null) await unlessAborted(signal, this.#pursue(isOver));
      await unlessAborted(signal, this.#pursue(isOver));
    } catch (thrown) {
      if (signal.aborted && thrown === signal.reason) return false;
      throw thrown;
    }
    return isReached();
  }

  /** Null if the source cannot be reached, or is not the server of the stored position. */
  async lag(): Promise<FollowLag | null> {
    try {
      return await askSource(this.#options, async (server) => {
        // A failover can make the source a replica without ending the dump.
        await checkFollowable(server);
        const [row = {}] = await server.query(
          'SELECT @@server_uuid AS uuid, UNIX_TIMESTAMP() AS now',
        );
        const { stored, readSeconds } = this.#memory;
        this.#hasSourceMoved = this.#attempt !== null && row['uuid'] !== this.#attempt.server;
        const bytes = row['uuid'] === stored.server ? await bytesAfter(server, stored) : null;
        if (bytes === 0) this.#memory.readSeconds = Number(row['now']);
        else if (bytes === null || readSeconds === 0) return null;
        return { bytes, seconds: Math.max(0, Number(row['now']) - this.#memory.readSeconds) };
      });
    } catch (thrown) {
      if (thrown instanceof ConnectionLost) return null;
      throw thrown;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#goal = () => true;
    this.#disconnect();
    return Promise.resolve();
  }

  #pursue(goal: Goal): Promise<void> {
    this.#goal = goal;
    this.#work ??= this.#follow().then(() => {
      this.#work = null;
    });
    return this.#work;
  }

  async #follow(): Promise<void> {
    if (this.#hasSourceMoved) this.#disconnect();
    do {
      const connections = this.#connections;
      try {
        this.#attempt ??= await FollowAttempt.open(this.#options, this.#memory, connections);
        await this.#attempt.applyUntil((position) => this.#goal(position));
        this.#noteRecovery();
        return;
      } catch (thrown) {
        // The follower was closed while a transaction went on in the background.
        if (connections.disposed) return;
        this.#disconnect();
        await this.#prepareRetry(thrown);
      }
    } while (!this.#goal(null));
  }

  #disconnect(): void {
    this.#connections.dispose();
    this.#connections = new DisposableStack();
    this.#attempt = null;
    this.#hasSourceMoved = false;
  }

  /** Rejects if another attempt cannot help. */
  async #prepareRetry(thrown: unknown): Promise<void> {
    if (thrown instanceof OtherFormNeeded) return;
    if (thrown instanceof ConnectionLost) return await this.#waitAfter(thrown);
    if (thrown instanceof RowsRefused) {
      if (this.#memory.forms.retry(thrown)) return;
      const remedy =
        'Make the table in the cluster what it was at the source before this transaction';
      throw new FollowStop(thrown.message, remedy, 'resume').at(
        thrown.transactions.map(transactionText).join(),
      );
    }
    const stop = thrown instanceof ImportError ? thrown.cause : null;
    if (stop instanceof FollowStop && !stop.isResumable) {
      using session = new ClusterSession(this.#options.target, this.#options.clock);
      await session.run(stateSql(null));
    }
    throw thrown;
  }

  /** The source is awaited for as long as it takes. */
  async #waitAfter({ side, message }: ConnectionLost): Promise<void> {
    const { clock, terminal } = this.#options;
    // The last batch may be committed, and the form of one transaction must not reach another.
    this.#memory.forms.pass(Number.POSITIVE_INFINITY);
    // One call can catch up for hours, and a commit since the last failure has ended that outage.
    const at = JSON.stringify(this.position);
    if (this.#outage?.side !== side || this.#outage.at !== at) {
      terminal.line(`Reconnecting to the ${side}: ${message}`);
      this.#outage = { side, at, length: new ClusterOutage() };
    }
    if (side === 'cluster' && this.#outage.length.isTooLongAt(clock.monotonicMs())) {
      const text = `the cluster accepted no change for ${patienceMs / 60_000} minutes: ${message}`;
      throw new ImportError('IMPORT_INTERRUPTED', text);
    }
    await clock.delay(retryPauseMs);
  }

  #noteRecovery(): void {
    if (this.#outage === null) return;
    this.#outage = null;
    const { file, position } = this.position;
    this.#options.terminal.line(`Following again, at ${file}:${position}`);
  }
}
