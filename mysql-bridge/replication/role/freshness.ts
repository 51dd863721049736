import { backgroundTasks } from '../../../base/background-tasks.ts';
import type { Clock } from '../../../base/clock.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { Ledger } from '../ledger/ledger.ts';
import { isServerUp } from './core/role-servers.ts';
import type { RoleState } from './core/role-types.ts';

/** A replica asks the leader for its commit index at least this often. */
const probeMs = backgroundTasks.freshness.everyMs;
/**
 * One wait inside the server. Between two of them, the progress of a lagging server is recorded.
 */
const waitMs = 200;
const marksMax = 1024;
/** A replica that lacks a commit for longer than this counts as behind. */
export const overdueMsMax = 10_000;

/** The local server while it is a replica. */
export interface RunningReplica {
  readonly admin: Pick<ServerAdmin, 'waitForApplied'>;
  /** The server has everything up to this index, and has not restarted since that was seen. */
  readonly appliedIndex: number;
}

export interface FreshnessOptions {
  readonly raft: Pick<Raft, 'readIndexOfLeader'>;
  readonly ledger: Pick<Ledger, 'caughtUpTo' | 'committed' | 'ledgerIndex'>;
  /** Null while the server is not a replica. */
  readonly replica: () => RunningReplica | null;
  /**
   * Gets the moment on the monotonic clock as of which the replica is fresh: it has everything that
   * was acknowledged before then. Null means that no such moment is known.
   */
  readonly publish: (freshAsOfMs: number | null) => void;
  readonly clock: Clock;
}

/** Everything that was acknowledged before `atMs` is in the log at or below `index`. */
interface Mark {
  readonly atMs: number;
  readonly index: LogIndex;
}

/**
 * Measures how fresh the local replica is. It records the time and then asks the leader for a read
 * index. Once the server has applied that index, it is fresh as of the recorded time. Only this
 * machine's monotonic clock is used.
 */
export class Freshness {
  readonly #options: FreshnessOptions;
  readonly #task: ScheduledTask;
  /** The marks that the server has not reached yet, oldest first. */
  #marks: Mark[] = [];
  #provenIndex = 0;
  /** The latest moment as of which the server is known to be up to date; null after its start. */
  #currentAtMs: number | null = null;
  /** The latest moment for which a reader waits; null if none does. */
  #wantedAtMs: number | null = null;
  #role: RoleState['kind'] = 'undecided';
  /** Incremented at each role change, to invalidate the requests in flight. */
  #generation = 0;
  #hasCaughtUp = false;
  #isProbing = false;
  #mustProbeAgain = false;
  #isWaiting = false;
  #isClosed = false;
  #onChange: () => void = () => undefined;

  constructor(options: FreshnessOptions) {
    this.#options = options;
    this.#task = schedule(options, 'freshness', {
      run: () => {
        this.#advance();
        this.#onChange();
        void this.#probe();
      },
    });
  }

  /**
   * How far the server's data may be behind the primary's, exact to `probeMs`. It also grows while
   * no leader answers. It is 0 on a primary, and null on a server that is neither. It is also null
   * until a server that has started reaches its first mark, because its data may be of any age.
   */
  get lagMs(): number | null {
    if (this.#role === 'primary') return 0;
    if (this.#role !== 'replica') return null;
    this.#advance();
    if (this.#currentAtMs === null) return null;
    return Math.max(0, this.#options.clock.monotonicMs() - this.#currentAtMs - probeMs);
  }

  /** For how long the replica has certainly lacked a commit; 0 if it is not known to lack one. */
  get overdueMs(): number {
    const [oldest] = this.#marks;
    // The answer to a probe can arrive after this node has become the leader.
    if (oldest === undefined || this.#role !== 'replica') return 0;
    return this.#options.clock.monotonicMs() - oldest.atMs;
  }

  /** See `MySqlStatus.hasCaughtUp`. */
  get hasCaughtUp(): boolean {
    return this.#role === 'primary' || this.#hasCaughtUp;
  }

  /** Calls back whenever the lag has shrunk, and periodically while it grows. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** Forgets what was proven, because a server that restarts may lose its newest transactions. */
  roleChanged({ kind }: RoleState): void {
    if (this.#role === 'primary') this.#currentAtMs = this.#options.clock.monotonicMs();
    if (!isServerUp(kind)) this.#currentAtMs = null;
    this.#role = kind;
    this.#generation += 1;
    this.#marks = [];
    this.#provenIndex = 0;
    this.#hasCaughtUp = false;
    this.#options.publish(null);
    this.#onChange();
    this.refresh();
  }

  /** A reader waits: publishes the present moment, or a later one, as soon as possible. */
  refresh(): void {
    this.#wantedAtMs = this.#options.clock.monotonicMs();
    this.#mustProbeAgain = true;
    void this.#probe();
  }

  close(): void {
    this.#isClosed = true;
    void this.#task.stop();
  }

  get #replica(): RunningReplica | null {
    return this.#isClosed ? null : this.#options.replica();
  }

  async #probe(): Promise<void> {
    if (this.#isProbing || this.#replica === null) return;
    const { clock, raft } = this.#options;
    this.#isProbing = true;
    this.#mustProbeAgain = false;
    const atMs = clock.monotonicMs();
    const index = await raft.readIndexOfLeader().catch(() => null);
    this.#isProbing = false;
    // No leader has answered. The next periodic probe asks again.
    if (index === null) return;
    this.#addMark({ atMs, index });
    this.#advance();
    void this.#waitForServer();
    if (this.#mustProbeAgain) void this.#probe();
  }

  #addMark(mark: Mark): void {
    // Fewer marks make the lag of a server that is far behind less exact, and never too small.
    if (this.#marks.length === marksMax) this.#marks = this.#marks.filter((_, at) => at % 2 === 0);
    this.#marks.push(mark);
  }

  /** Publishes the newest mark that the server has reached. */
  #advance(): void {
    const replica = this.#replica;
    if (replica === null) return;
    const appliedIndex = Math.max(this.#provenIndex, replica.appliedIndex);
    const reached = this.#marks.findLast(({ index }) => index <= appliedIndex);
    if (reached === undefined) return;
    this.#marks.splice(0, this.#marks.indexOf(reached) + 1);
    this.#currentAtMs = Math.max(this.#currentAtMs ?? reached.atMs, reached.atMs);
    this.#hasCaughtUp ||= this.#options.clock.monotonicMs() - reached.atMs < overdueMsMax;
    if (this.#wantedAtMs !== null && reached.atMs >= this.#wantedAtMs) this.#wantedAtMs = null;
    this.#options.publish(reached.atMs);
    this.#onChange();
  }

  /**
   * While a reader waits, asks the server itself to say when it has caught up. Otherwise the
   * monitor's next poll is soon enough, and costs nothing more.
   */
  async #waitForServer(): Promise<void> {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    try {
      while (this.#wantedAtMs !== null && (await this.#waitOnce())) this.#advance();
    } catch (thrown) {
      // The monitor deals with a server that does not answer. The next mark tries again.
      endOnAssertion(thrown);
    } finally {
      this.#isWaiting = false;
    }
  }

  /** Returns false if there is nothing to wait for. */
  async #waitOnce(): Promise<boolean> {
    const { ledger } = this.#options;
    const generation = this.#generation;
    const replica = this.#replica;
    const newest = this.#marks.at(-1);
    if (replica === null || newest === undefined) return false;
    await ledger.caughtUpTo(newest.index);
    const { committed, ledgerIndex } = ledger;
    const hasApplied = await replica.admin.waitForApplied(committed.toString(), waitMs);
    if (hasApplied && generation === this.#generation) this.#provenIndex = ledgerIndex;
    return true;
  }
}
