import { GtidSet } from '../../../mysql-bridge/binlog/gtid-set.ts';
import type { SnapshotNote } from '../../../mysql-bridge/snapshot/snapshot-note.ts';
import type { RaftNode } from '../../../raft/node.ts';
import type { Simulation } from '../kernel/simulation.ts';
import type { CommittedLog } from '../node/committed-log.ts';
import type { Machine } from '../node/machine.ts';
import type { ServerClone } from '../node/mysqld-host.ts';
import type { ShelfObserver } from '../node/sim-shelf.ts';

interface SnapshotRun {
  readonly simulation: Simulation;
  readonly log: CommittedLog;
  readonly machineOf: (id: string) => Machine | undefined;
  /** The log has no limit, and no member is new or has lost its folder. */
  readonly isEverybodyHeld: boolean;
  readonly count: (what: string) => void;
}

/** What runs with snapshots must have led to. */
export const snapshotCounts = ['snapshots taken', 'snapshots fetched', 'compactions', 'seedings'];

/**
 * G10: a snapshot holds all up to its index and nothing that the log does not, and the folder of
 * each node holds a snapshot that its log continues. A member is seeded only when it had no right
 * to the log.
 */
export class SnapshotChecker implements ShelfObserver {
  readonly #run: SnapshotRun;

  constructor(run: SnapshotRun) {
    this.#run = run;
  }

  taken({ index, reachesAtMost, takenBy }: SnapshotNote, { engine }: ServerClone): void {
    const { simulation, log, count } = this.#run;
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
    count('snapshots taken');
  }

  fetched(isResumed: boolean): void {
    this.#run.count('snapshots fetched');
    if (isResumed) this.#run.count('fetches resumed');
  }

  removed(node: string): void {
    this.#checkFolder(node);
  }

  watch(raft: RaftNode): void {
    const { simulation, isEverybodyHeld, count } = this.#run;
    let before = raft.status;
    this.#checkFolder(before.id);
    raft.onChange((status) => {
      const { id, firstIndex, installingIndex } = status;
      simulation.check(
        installingIndex === null || !isEverybodyHeld,
        'G10',
        () => `the log was not kept for ${id}`,
      );
      if (firstIndex > before.firstIndex) {
        count(before.installingIndex === null ? 'compactions' : 'seedings');
        this.#checkFolder(id);
        if (before.installingIndex === null) this.#checkDurable(id, firstIndex);
      }
      before = status;
    });
  }

  /** What a server has applied and a crash could take back is still in the log of its node. */
  #checkDurable(id: string, firstIndex: number): void {
    const { simulation, log, machineOf } = this.#run;
    const engine = machineOf(id)?.mysqld.program?.disk.engine;
    if (engine === undefined) return;
    const { volatileGtids } = engine;
    const lost = log.transactions.find(
      ({ finalIndex, content }) => finalIndex < firstIndex && volatileGtids.has(content.gtid),
    );
    simulation.check(
      lost === undefined,
      'G10',
      () => `${id} compacted ${lost?.gtid}, which its server does not have on disk`,
    );
  }

  /** By what is on its disks, and by what is about to be. */
  #checkFolder(id: string): void {
    const machine = this.#run.machineOf(id);
    if (machine === undefined || machine.isWitness || machine.shelf.wasTampered) return;
    const held = machine.shelf.held.map(({ index }) => index);
    const { content } = machine.disk;
    for (const { firstIndex, lastIndex } of [content, machine.raft?.status ?? content]) {
      this.#run.simulation.check(
        firstIndex === 1 || held.some((index) => firstIndex - 1 <= index && index <= lastIndex),
        'G10',
        () => `${id} has the log from ${firstIndex} to ${lastIndex}, and snapshots ${held}`,
      );
    }
  }
}
