import type { MemberConfig } from '../../../node/config/config-schema.ts';
import { isVoting, type Member, type Membership } from '../../../raft/core/membership.ts';
import type { NodeId } from '../../../raft/core/types.ts';
import type { RaftNode } from '../../../raft/index.ts';
import type { SimHost } from '../kernel/sim-host.ts';
import type { SimLogDisk } from '../kernel/sim-log-disk.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { Simulation } from '../kernel/simulation.ts';
import type { OperatedNode } from '../raft/raft-cluster.ts';
import { CheckpointFile } from './checkpoint-file.ts';
import type { DataCopy, MysqldHost } from './mysqld-host.ts';
import type { SimNode } from './sim-node.ts';
import { SnapshotDisk } from './sim-snapshot-storage.ts';

/** A node that is stopped for good and does not close is switched off. */
const closeUsMax = 10_000_000;

export interface MachineOptions {
  readonly simulation: Simulation;
  readonly id: NodeId;
  /** A witness votes and stores the log, and has no server. */
  readonly isWitness: boolean;
  /** Empty for a node that waits to be added. */
  readonly initialMembers: readonly Member[];
  readonly host: SimHost;
  readonly disk: SimLogDisk;
  readonly mysqld: MysqldHost;
  readonly start: (machine: Machine) => void;
  /** The committed membership according to the other nodes; null while it is unknown. */
  readonly membership: () => Membership | null;
}

/** The files besides the Raft log in a copy of the data directory. */
interface DirectoryCopy {
  /** Null on a witness. */
  readonly data: DataCopy | null;
  readonly replayed: string | null;
  readonly checkpoint: string | null;
  readonly snapshotDisk: SnapshotDisk;
  readonly stateFiles: ReadonlyMap<string, string>;
}

/** The state of one machine that survives its processes. */
export class Machine implements OperatedNode {
  readonly id: NodeId;
  readonly isWitness: boolean;
  readonly initialMembers: readonly Member[];
  readonly host: SimHost;
  readonly disk: SimLogDisk;
  readonly mysqld: MysqldHost;
  readonly checkpoint: CheckpointFile;
  /** The state files of verification and repair, by their paths. */
  stateFiles: Map<string, string> = new Map();
  snapshotDisk: SnapshotDisk = new SnapshotDisk();
  /** The running node process. */
  node: SimNode | null = null;
  /** A node process that runs in place of that one, on the directory of another cluster. */
  stray: SimProcess | null = null;
  /** An operator is changing the node's files, so it must not be started. */
  isHeld = false;
  /** The members by its `node.yaml`, where that is wrong. */
  mistake: readonly MemberConfig[] | null = null;
  /** For declared members: the list in its `node.yaml`, and the one in `members.json`. */
  declared: readonly string[] = [];
  keptMembers: readonly string[] = [];
  /** It is not declared, so it is not started. Its disks are kept. */
  isScaledAway = false;
  /** Its log is damaged together with those of a majority. */
  isDamageShared = false;
  #copy: DirectoryCopy | null = null;
  readonly #membership: () => Membership | null;
  readonly #simulation: Simulation;
  readonly #start: (machine: Machine) => void;
  #ruin: string | null = null;
  #isRetired = false;
  #dataLostUs = Number.NEGATIVE_INFINITY;

  constructor(options: MachineOptions) {
    this.#simulation = options.simulation;
    this.id = options.id;
    this.isWitness = options.isWitness;
    this.initialMembers = options.initialMembers;
    this.host = options.host;
    this.disk = options.disk;
    this.mysqld = options.mysqld;
    this.checkpoint = new CheckpointFile(options.simulation.random(`checkpoint ${options.id}`));
    this.#start = options.start;
    this.#membership = options.membership;
  }

  get raft(): RaftNode | null {
    return this.node?.raft ?? null;
  }

  get isLeader(): boolean {
    return this.node?.process.state === 'running' && this.raft?.status.role === 'leader';
  }

  get ruin(): string | null {
    return this.#ruin;
  }

  /** When a fault last took the data of its running or stopped server. */
  get dataLostUs(): number {
    return this.#dataLostUs;
  }

  get isWhole(): boolean {
    if (this.disk.content.damage.size > 0) return false;
    return this.#ruin === null && (this.disk.former.length === 0 || this.#isBackIn);
  }

  get isRetired(): boolean {
    return this.#isRetired;
  }

  /** A supervisor starts its node process again when it dies, unless it must not run any more. */
  get isSupervised(): boolean {
    return this.#ruin === null && !this.#isRetired && !this.isHeld && !this.isScaledAway;
  }

  start(): void {
    this.#start(this);
  }

  cutPower(): void {
    this.node?.process.kill('power cut');
    this.mysqld.powerCut();
    this.checkpoint.powerCut();
  }

  /**
   * Its disks are gone, with log and data (HAZARDS N10). It must not come back under its id, with a
   * vote that it may have forgotten (H27). What the log held stays in memory for the checkers: it
   * was there when it was counted.
   */
  loseDisks(): void {
    this.#ruin = 'its disks are gone';
    this.node?.process.kill(this.#ruin);
    this.#loseData();
  }

  #loseData(): void {
    if (this.mysqld.program !== null) this.#dataLostUs = this.#simulation.nowUs;
    this.mysqld.wipe();
  }

  /** Deletes everything in the data directory except `node.yaml`. */
  emptyDirectory(): void {
    this.#loseData();
    this.mysqld.replayed = null;
    this.disk.empty();
    this.stateFiles.clear();
    this.keptMembers = [];
    this.stateFiles = new Map();
    this.snapshotDisk = new SnapshotDisk();
    this.checkpoint.putBack(null);
    this.#copy = null;
  }

  /** False where the server was stopped in the middle of something. */
  copyDirectory(): boolean {
    const { mysqld, checkpoint } = this;
    const data = mysqld.copy();
    const { replayed } = mysqld;
    this.#copy =
      data === null && !this.isWitness
        ? null
        : {
            data,
            replayed,
            checkpoint: checkpoint.text,
            snapshotDisk: this.snapshotDisk.copy(),
            stateFiles: new Map(this.stateFiles),
          };
    if (this.#copy !== null) this.disk.takeCopy();
    return this.#copy !== null;
  }

  /** False when there is no copy, or it is not older. */
  restoreDirectory(): boolean {
    const copy = this.#copy;
    if (copy === null || !this.disk.restoreDirectory()) return false;
    this.mysqld.wipe();
    if (copy.data !== null) this.mysqld.putBack(copy.data);
    this.mysqld.replayed = copy.replayed;
    this.checkpoint.putBack(copy.checkpoint);
    this.snapshotDisk = copy.snapshotDisk.copy();
    this.stateFiles = new Map(copy.stateFiles);
    return true;
  }

  /** Whether the node votes with its new disk, and has caught up with the old one. */
  get #isBackIn(): boolean {
    const { identity, content, former } = this.disk;
    const isAdmitted = this.#membership()?.incoming.some(
      (member) => member.id === this.id && isVoting(member) && member.disk === identity.id,
    );
    return isAdmitted === true && content.lastIndex >= (former.at(-1)?.content.lastIndex ?? 0);
  }

  retire(): void {
    this.#isRetired = true;
    const { node } = this;
    node?.process.enter(() => void node.close().catch(() => undefined));
    this.#simulation.after(closeUsMax, () => {
      this.node?.process.kill('switched off');
      this.mysqld.process?.kill('switched off');
    });
  }
}
