import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { SnapshotManifest } from '../../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type { RaftNode } from '../../../raft/node.ts';
import type { Simulation } from '../kernel/simulation.ts';
import type { CommittedLog } from '../node/committed-log.ts';
import type { Machine } from '../node/machine.ts';
import type { ServerClone } from '../node/mysqld-host.ts';
import type { SnapshotObserver } from '../node/sim-snapshot-storage.ts';

/** A fault can take another server's data between a node's poll of it and the node's deletion. */
const unnoticedUsMax = 100_000;

interface SnapshotRun {
  readonly simulation: Simulation;
  readonly log: CommittedLog;
  readonly machines: () => readonly Machine[];
  /** The log has no limit, and no member is new or has lost its data directory. */
  readonly isEverybodyHeld: boolean;
  readonly count: (what: string) => void;
}

/** The events that runs with snapshots must have produced. */
export const snapshotCounts = [
  'snapshots taken',
  'snapshots fetched',
  'compactions',
  'compactions without a snapshot',
  'seedings',
  'clones',
  'deletions before a clone',
];

/**
 * G10: a snapshot or a clone holds all up to its index and nothing that the log does not. A log
 * is compacted only as far as its node's server has it on disk, and the node can start on the rest.
 * A member is seeded only when it had no right to the log.
 */
export class SnapshotChecker implements SnapshotObserver {
  readonly #run: SnapshotRun;

  constructor(run: SnapshotRun) {
    this.#run = run;
  }

  taken(manifest: SnapshotManifest, clone: ServerClone): void {
    this.#checkCopy(manifest, clone);
    this.#run.count('snapshots taken');
  }

  cloned(manifest: SnapshotManifest, clone: ServerClone): void {
    this.#checkCopy(manifest, clone);
    this.#run.count('clones');
  }

  /**
   * G11: without its replacement at hand, data is deleted only beside two other servers. One is
   * enough for data that is older than the log.
   */
  deleting(id: string): void {
    const { simulation, machines, count } = this.#run;
    const own = this.#machineOf(id);
    if (own?.snapshotDisk.incoming !== null) return;
    const hadData = ({ mysqld, dataLostUs }: Machine): boolean =>
      mysqld.program !== null || simulation.nowUs - dataLostUs < unnoticedUsMax;
    const others = machines().filter((one) => one.id !== id && hadData(one));
    simulation.check(
      others.length >= (own.mysqld.mark.text?.isOutdated === true ? 1 : 2),
      'G11',
      () => `${id} deletes its data beside ${others.length}`,
    );
    count('deletions before a clone');
  }

  #checkCopy({ index, reachesAtMost, takenBy }: SnapshotManifest, { engine }: ServerClone): void {
    const { simulation, log } = this.#run;
    const upTo = (last: number): GtidSet => {
      const some = log.transactions.filter(({ finalIndex }) => finalIndex <= last);
      return GtidSet.parse(some.map(({ gtid }) => gtid).join(','));
    };
    const missing = upTo(index).subtract(engine.gtids);
    const errant = engine.gtids.subtract(upTo(reachesAtMost));
    const unlogged = engine.current('schema', 'unlogged');
    simulation.check(
      missing.isEmpty && errant.isEmpty && unlogged === null,
      'G10',
      () =>
        `snapshot ${index} of ${takenBy} lacks '${missing}', and has '${errant}' and ${unlogged} besides`,
    );
  }

  fetched(isResumed: boolean): void {
    this.#run.count('snapshots fetched');
    if (isResumed) this.#run.count('fetches resumed');
  }

  removed(node: string): void {
    this.#checkDirectory(node);
  }

  watch(raft: RaftNode): void {
    const { simulation, isEverybodyHeld, count } = this.#run;
    let before = raft.status;
    this.#checkDirectory(before.id);
    raft.onChange((status) => {
      const { id, firstIndex, installingIndex } = status;
      simulation.check(
        installingIndex === null || !isEverybodyHeld,
        'G10',
        () => `the log was not kept for ${id}`,
      );
      if (firstIndex > before.firstIndex) {
        count(before.installingIndex === null ? 'compactions' : 'seedings');
        this.#checkDirectory(id);
        if (before.installingIndex === null) this.#checkDurable(id, firstIndex);
      }
      before = status;
    });
  }

  /** Applied transactions that a crash could undo must still be in the node's log. */
  #checkDurable(id: string, firstIndex: number): void {
    const { simulation, log, count } = this.#run;
    const machine = this.#machineOf(id);
    const engine = machine?.mysqld.program?.disk.engine;
    if (engine === undefined) return;
    if (machine?.snapshotDisk.held.length === 0) count('compactions without a snapshot');
    const { gtids, erasedGtids, volatileGtids } = engine;
    const isDurable = (gtid: Gtid): boolean =>
      !volatileGtids.has(gtid) && (gtids.has(gtid) || erasedGtids.has(gtid));
    const lost = log.transactions.find(
      ({ finalIndex, content }) => finalIndex < firstIndex && !isDurable(content.gtid),
    );
    simulation.check(
      lost === undefined,
      'G10',
      () => `${id} compacted ${lost?.gtid}, which its server does not have on disk`,
    );
  }

  #machineOf(id: string): Machine | undefined {
    return this.#run.machines().find((machine) => machine.id === id);
  }

  /** Checks the node's directory, including the writes that are under way. */
  #checkDirectory(id: string): void {
    const machine = this.#machineOf(id);
    if (machine === undefined || machine.isWitness || machine.snapshotDisk.wasTampered) return;
    const held = [...machine.snapshotDisk.held, ...machine.snapshotDisk.starts].map(
      ({ index }) => index,
    );
    const { content } = machine.disk;
    for (const { firstIndex, lastIndex } of [content, machine.raft?.status ?? content]) {
      this.#run.simulation.check(
        firstIndex === 1 || held.some((index) => firstIndex - 1 <= index && index <= lastIndex),
        'G10',
        () => `${id} has the log from ${firstIndex} to ${lastIndex}, and can start at ${held}`,
      );
    }
  }
}
