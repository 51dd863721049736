import type { OperatedSite } from '../../cli/fault-test/nemesis/site.ts';

/** A node of the cluster under test, as its clients and an operator on its machine reach it. */
export interface FaultNode {
  readonly id: string;
  /** The address for clients and the admin port. Network faults between nodes do not affect it. */
  readonly host: string;
  readonly readWritePort: number;
  readonly readOnlyPort: number;
  readonly adminPort: number;
  /** Where the other nodes reach it, as `--host` takes it. */
  readonly raftAddress: string;
  /** The data directory of `binraft node`. MySQL's socket and root password are found from it. */
  readonly directory: string;
}

/**
 * A real cluster into which faults are injected. Disposal removes the faults, ends every process,
 * and leaves only files behind.
 */
export interface FaultSite extends OperatedSite, AsyncDisposable {
  /** The current members. */
  readonly nodes: readonly FaultNode[];
  readonly appUser: string;
  readonly appPassword: string;
  /** The password for membership changes. */
  readonly adminPassword: string;
  /** Null where nodes have no disks of their own. */
  readonly disks: FaultDisks | null;
  /** Null where the clocks of nodes cannot be changed. */
  readonly clocks: FaultClocks | null;
  /** The nodes that were stopped or had a permanent failure. They stay down until `revive`. */
  readonly givenUp: readonly string[];
  /**
   * The reason for each exit of the node process, oldest first. It is a code of
   * docs/reference/errors.md if the node gave one.
   */
  exits(id: string): readonly string[];
  /** Stops a node, as an operator would, whatever its supervisor is about to do. */
  stop(id: string): Promise<void>;
  /** Starts a node that has given up or was stopped, as an operator would. */
  revive(id: string): Promise<void>;
  /**
   * Kills a node, empties its disks, and starts a node with a new name on the spare machine.
   * `snapshots` overrides its snapshot settings. The new node is not a member yet.
   */
  replaceMachine(id: string, snapshots: Readonly<Record<string, number>>): Promise<FaultNode>;
  /** The options with which a command reaches this node as a remote administrator. */
  asking(id: string): readonly string[];
}

/** The parts of a node that have separate disks: the Raft log, and MySQL. */
export type DiskPart = 'log' | 'mysql';

/** Disks that fill up, hang or fail. Each method returns whether its effect was confirmed. */
export interface FaultDisks {
  /** Uses up all free space. */
  fill(id: string, part: DiskPart): Promise<boolean>;
  free(id: string, part: DiskPart): Promise<boolean>;
  /** Blocks writes and syncs until the disk is thawed. */
  freeze(id: string, part: DiskPart): Promise<boolean>;
  thaw(id: string, part: DiskPart): Promise<boolean>;
  /** Makes every write fail with EIO, usually at its sync. Cached data can still be read. */
  fail(id: string, part: DiskPart): Promise<boolean>;
  /**
   * Unmounts, checks and remounts the disk, which loses the failed writes. No process may use it
   * meanwhile.
   */
  repair(id: string, part: DiskPart): Promise<boolean>;
  /** From now on, nothing that the node has not synced reaches any of its disks. */
  losePower(id: string): Promise<void>;
  /** Mounts its disks again, as a boot does. True if each has lost an unsynced write. */
  regainPower(id: string): Promise<boolean>;
}

/** How a wall clock differs from the true one. */
export interface ClockFault {
  readonly offsetSeconds: number;
  /** 1 is the normal speed. */
  readonly rate: number;
}

/**
 * The wall clocks of node processes. Each change returns whether the node reported the new time.
 */
export interface FaultClocks {
  set(id: string, fault: ClockFault): Promise<boolean>;
  reset(id: string): Promise<boolean>;
}
