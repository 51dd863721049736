import { ageOf } from '../../../base/wall-time.ts';
import { dataRules } from '../../consistency/repair/core/data-states.ts';
import type { CloneDonor } from './clone-donor.ts';
import { CloneRecipient } from './clone-recipient.ts';
import { canGiveData } from './core/data-versions.ts';
import { chooseCloneDonor } from './core/donor-choice.ts';
import { copyFault, isAwaited, isSnapshotDue, seedIndexOf } from './core/snapshot-policy.ts';
import type { SnapshotPeer } from './core/snapshot-status.ts';
import type { SnapshotJobs } from './snapshot-jobs.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import { checkSnapshotSpace, takeSnapshot } from './snapshot-taker.ts';

/**
 * The reply to a snapshot request. The snapshot has ended when `SnapshotStatus.isTaking` is false.
 */
export interface SnapshotRequestResult {
  readonly outcome: 'begun' | 'refused';
  readonly reason: string;
}

interface ScheduleParts {
  readonly memory: SnapshotMemory;
  readonly jobs: SnapshotJobs;
  readonly donor: Pick<CloneDonor, 'recipient'>;
  readonly closing: AbortSignal;
  readonly askPeers: () => Promise<readonly SnapshotPeer[]>;
}

/** Decides when this node takes a snapshot, and of which server. */
export class SnapshotSchedule {
  readonly #parts: SnapshotParts;
  readonly #own: ScheduleParts;
  readonly #openedMs: number;
  /** The other members at the last poll; null before the first. */
  #peers: readonly SnapshotPeer[] | null = null;
  /** The replica that the latest snapshot clones; null if it copies the local server. */
  #replica: string | null = null;

  constructor(parts: SnapshotParts, own: ScheduleParts) {
    this.#parts = parts;
    this.#own = own;
    this.#openedMs = parts.clock.monotonicMs();
  }

  get isCopyingOwnServer(): boolean {
    return this.#own.jobs.kind === 'take' && this.#replica === null;
  }

  /** Why another node cannot clone this node's server now; null if it can. */
  get cloneFault(): string | null {
    if (this.isCopyingOwnServer) return 'it is taking a snapshot';
    return this.#copyFault({ isAlone: true });
  }

  /** This node is the primary, and a replica that cannot clone it waits for a snapshot of it. */
  get isSeedDue(): boolean {
    const { bridge, raft } = this.#parts;
    const fromIndex = seedIndexOf(this.#peers ?? []);
    if (fromIndex === 0 || bridge.state.kind !== 'primary') return false;
    const { trusted } = this.#own.memory;
    return !trusted.some(({ takenBy, index }) => takenBy === raft.status.id && index >= fromIndex);
  }

  observe(peers: readonly SnapshotPeer[]): void {
    this.#peers = peers;
  }

  /** Starts a snapshot that an operator or a backup has requested. */
  request(): SnapshotRequestResult {
    const { jobs } = this.#own;
    if (jobs.kind === 'take') return { outcome: 'begun', reason: 'one is being taken already' };
    if (jobs.kind !== null) return { outcome: 'refused', reason: 'it fetches one of another node' };
    const replica = this.#replicaToClone(({ hasSnapshotSpace }) => hasSnapshotSpace);
    const fault = replica === null ? this.#ownFault : null;
    if (fault !== null) return { outcome: 'refused', reason: fault };
    this.#replica = replica;
    jobs.begin('take', (signal) => this.#take(signal));
    return { outcome: 'begun', reason: '' };
  }

  /** Whether a standing snapshot is due. */
  async isDue(): Promise<boolean> {
    const { clock, ledger, limits, logBytesAfter, storage } = this.#parts;
    const { jobs, memory } = this.#own;
    const peers = this.#peers ?? [];
    if (!memory.isStanding || (this.#ownFault !== null && this.#standingReplica === null))
      return false;
    if (peers.some(({ reported }) => reported?.snapshots.isTaking)) return false;
    const { index = 0, takenAt } = memory.trusted.at(-1) ?? {};
    if (memory.isMissing || this.isSeedDue || isAwaited(peers, index)) return true;
    const idleMs = clock.monotonicMs() - jobs.takenMs;
    const since = {
      ...limits,
      // The store counts bytes only once they have left its memory.
      grownBytes: Math.max(await logBytesAfter(index), ledger.record.settled.index - index),
      idlePolls: idleMs / limits.pollMs,
      // The next snapshot may be dated in the future too, so such a date is not simply overdue.
      ageMs:
        takenAt === undefined
          ? clock.monotonicMs() - this.#openedMs
          : (ageOf(takenAt, memory.time.nowMs) ?? idleMs),
    };
    // Measure the tables only if their size can change the result.
    return (
      isSnapshotDue({ ...since, tableBytes: 0 }) &&
      isSnapshotDue({ ...since, tableBytes: await storage.server.tableBytes() })
    );
  }

  /**
   * Starts a snapshot, unless a node with a lower id is taking one. Two at once would slow down
   * every commit in a cluster of three.
   */
  beginInTurn(): void {
    const self = this.#parts.raft.status.id;
    this.#replica = this.#standingReplica;
    if (this.#replica === null && this.#ownFault !== null) return;
    this.#own.jobs.begin('take', async (signal) => {
      const peers = await this.#own.askPeers();
      if (!peers.some(({ id, reported }) => id < self && reported?.snapshots.isTaking))
        await this.#take(signal);
    });
  }

  async #take(signal: AbortSignal): Promise<void> {
    const { logger, storage } = this.#parts;
    const { jobs, memory } = this.#own;
    if (this.#replica === null) return await takeSnapshot(this.#parts, this.#own, signal);
    const task = {
      donor: this.#replica,
      fromIndex: this.#parts.ledger.record.settled.index,
      checkSpace: (tableBytes: number) => checkSnapshotSpace(this.#parts, tableBytes, memory),
      write: storage.copyServer.bind(storage),
    };
    const index = await new CloneRecipient(this.#parts, task, signal).run(jobs);
    logger.info('snapshot-taken', { index });
  }

  get #standingReplica(): string | null {
    return this.#replicaToClone(({ snapshots }) => snapshots.isStanding !== false);
  }

  /** A primary clones a replica for its snapshot, unless some replica can do the job itself. */
  #replicaToClone(
    canDoIt: (reported: NonNullable<SnapshotPeer['reported']>) => boolean,
  ): string | null {
    const { bridge, installation } = this.#parts;
    const replicas = (this.#peers ?? []).filter(({ reported }) => reported?.isReplica === true);
    if (bridge.state.kind !== 'primary') return null;
    if (replicas.some(({ reported }) => reported !== null && canDoIt(reported))) return null;
    const criteria = {
      mysqlVersion: installation.version,
      onlyFrom: null,
      failed: new Set<string>(),
    };
    const choice = chooseCloneDonor(replicas, criteria);
    return 'donor' in choice && !choice.needsSnapshot ? choice.donor : null;
  }

  get #ownFault(): string | null {
    const { installation, raft } = this.#parts;
    const hasReplica = this.#peers?.some(
      ({ reported }) =>
        reported?.isReplica === true && canGiveData(reported.mysqlVersion, installation.version),
    );
    const isAlone = this.isSeedDue || !(hasReplica ?? raft.status.peers.length > 0);
    return this.#copyFault({ isAlone });
  }

  #copyFault({ isAlone }: { readonly isAlone: boolean }): string | null {
    const { bridge } = this.#parts;
    const { closing, donor } = this.#own;
    if (closing.aborted) return 'this node is stopping';
    // MySQL runs one clone at a time.
    if (donor.recipient !== null) return `${donor.recipient} is cloning its MySQL`;
    const { dataState, rebuild, replicationStop } = bridge.status;
    if (replicationStop !== null) return 'its MySQL cannot apply the log';
    const fault = copyFault({ role: bridge.state.kind, isAlone, isRebuilding: rebuild !== 'none' });
    return fault ?? (dataRules[dataState].mayBeCopied === 'no' ? 'its data awaits a repair' : null);
  }
}
