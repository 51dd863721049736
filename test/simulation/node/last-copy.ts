import type { SnapshotManifest } from '../../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { isUntrusted } from '../../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { decodeMemory } from '../../../mysql-bridge/storage/snapshot/snapshot-memory.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

/** The data that a fault may destroy. `lineage` is the server and the trust in its snapshots. */
type Loss = 'server' | 'lineage' | 'snapshots' | 'machine';

interface Risk {
  readonly loss: Loss;
  readonly machine: Machine;
  readonly isOver: () => boolean;
}

export interface LastCopyOptions {
  /** For kept plans and mutations that must go further than this rule allows. */
  readonly isCopyUnguarded: boolean;
  /** At some time of the run, a node's log may be compacted past every snapshot. */
  readonly mayGoWithoutSnapshots: boolean;
  readonly count: (what: string) => void;
}

/** A removal that was asked for has taken effect by then, or never will. */
const removalUs = 15_000_000;

/**
 * A server cannot be rebuilt from a compacted log alone, so a cluster without a trusted copy of the
 * data rightly waits for a restore. Each fault that can destroy a copy asks here first. A fault
 * that changes no row is never withheld: `LastCopyOperator` must find the way back from it.
 */
export class LastCopy {
  /** GTIDs were reset, after which the place of a server's data in the log may be unknown. */
  mayBeUnplaceable = false;
  readonly #cluster: SimCluster;
  readonly #options: LastCopyOptions;
  /** The losses that earlier faults may still cause. */
  #risks: readonly Risk[] = [];
  /** The data whose rows a fault may have changed. */
  readonly #tampered = new Set<Machine['mysqld']['program']>();

  constructor(cluster: SimCluster, options: LastCopyOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Whether a copy remains after this loss. */
  outlives(loss: Loss, ...victims: readonly Machine[]): boolean {
    if (this.#options.isCopyUnguarded || this.#remains(loss, victims)) return true;
    this.#options.count('last copies spared');
    return false;
  }

  /** As `outlives`, for a loss that may come later: from now on it is reckoned with. */
  risk(loss: Exclude<Loss, 'snapshots'>, ...victims: readonly Machine[]): boolean {
    if (!this.outlives(loss, ...victims)) return false;
    for (const { mysqld } of loss === 'machine' ? [] : victims) this.#tampered.add(mysqld.program);
    this.reckonWith(loss, ...victims);
    return true;
  }

  isIntact({ mysqld }: Machine): boolean {
    return mysqld.canApply && !this.#tampered.has(mysqld.program);
  }

  /** Later faults do not count on these copies. */
  reckonWith(loss: Exclude<Loss, 'snapshots'>, ...victims: readonly Machine[]): void {
    const { simulation } = this.#cluster;
    const untilUs = simulation.nowUs + removalUs;
    const risks = victims.map((machine) => {
      const { program } = machine.mysqld;
      const isOver = (): boolean =>
        loss === 'machine' ? simulation.nowUs > untilUs : machine.mysqld.program !== program;
      return { loss, machine, isOver };
    });
    this.#risks = [...this.#risks, ...risks];
  }

  #remains(loss: Loss, victims: readonly Machine[]): boolean {
    const { machines } = this.#cluster;
    const { mayGoWithoutSnapshots } = this.#options;
    if (
      !mayGoWithoutSnapshots &&
      machines.every(({ snapshotDisk }) => snapshotDisk.held.length === 0)
    )
      return true;
    const loses = (machine: Machine, what: Loss): boolean =>
      (what === loss && victims.includes(machine)) || this.#isLosing(machine, what);
    const wrong = machines.filter((machine) => loses(machine, 'lineage'));
    const staying = machines.filter((machine) => !loses(machine, 'machine'));
    // Departing members count too: their compacted entries are committed, so a copy needs them.
    const logStart = Math.max(...machines.map(({ disk }) => disk.content.firstIndex));
    return staying.some((machine) => {
      const { disk, node, snapshotDisk } = machine;
      const { firstIndex, lastIndex } = disk.content;
      if (machine.isWitness || lastIndex < logStart - 1) return false;
      // Only a server's own data is sure to stay, and only as long as it continues its log.
      if (mayGoWithoutSnapshots)
        return this.#hasOwnData(machine, wrong) && !loses(machine, 'server');
      const isTrusted = (manifest: SnapshotManifest): boolean =>
        !loses(machine, 'snapshots') &&
        !snapshotDisk.damaged.includes(manifest) &&
        manifest.index >= firstIndex - 1 &&
        this.#isTrusted(manifest, wrong);
      // The last running server is never discarded (docs/operating/replication-stopped.md), so
      // another must be rebuilt.
      if (wrong.includes(machine))
        return snapshotDisk.held.some(
          (manifest) => isTrusted(manifest) && manifest.index >= logStart - 1,
        );
      // A complete log is compacted as soon as there is a snapshot, trusted or not.
      if (snapshotDisk.held.some(isTrusted) || (firstIndex === 1 && snapshotDisk.held.length === 0))
        return true;
      const role = node?.bridge?.state.kind;
      const isServing = role === 'primary' || role === 'replica';
      // Without a quorum it would not start again.
      return isServing && !loses(machine, 'server') && this.#cluster.primary !== null;
    });
  }

  #hasOwnData(machine: Machine, wrong: readonly Machine[]): boolean {
    const { disk, mysqld, node, snapshotDisk } = machine;
    if (mysqld.program === null || mysqld.mark.text !== null || wrong.includes(machine))
      return false;
    const role = node?.bridge?.state.kind;
    const appliedIndex = node?.bridge?.status.appliedIndex ?? 0;
    const startIndex = Math.max(
      disk.content.firstIndex - 1,
      ...snapshotDisk.starts.map(({ index }) => index),
    );
    return (role === 'primary' || role === 'replica') && appliedIndex >= startIndex;
  }

  #isLosing(machine: Machine, loss: Loss): boolean {
    if (this.#risks.some((one) => one.machine === machine && one.loss === loss && !one.isOver()))
      return true;
    const { canApply, mark, program } = machine.mysqld;
    if (loss === 'lineage')
      return mark.text?.isInCopies === true || (program !== null && !canApply);
    return (
      loss === 'machine' && !(machine.isWhole && !machine.isScaledAway && this.#isMember(machine))
    );
  }

  /** By the newest configuration that a running node has. */
  #isMember({ id }: Machine): boolean {
    const [newest] = this.#cluster.machines
      .flatMap(({ raft }) => raft?.status ?? [])
      .toSorted((left, right) => right.membershipIndex - left.membershipIndex);
    return newest?.membership.incoming.some((member) => member.id === id) ?? true;
  }

  #isTrusted(manifest: SnapshotManifest, wrong: readonly Machine[]): boolean {
    const isOf = ({ id, mysqld: { origin } }: Machine): boolean =>
      manifest.takenBy === id ||
      (origin !== null && isUntrusted(manifest, { [origin.takenBy]: origin.takenAt }));
    const isDistrusted = ({ snapshotDisk }: Machine): boolean =>
      isUntrusted(manifest, decodeMemory(snapshotDisk.memory).suspicions);
    return !wrong.some(isOf) && !this.#cluster.machines.some(isDistrusted);
  }
}
