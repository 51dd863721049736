import type { NemesisSite } from '../../fault-test/nemesis/site.ts';

/** A node of the cluster under test, as its clients and an operator on its machine reach it. */
export interface FaultNode {
  readonly id: string;
  /**
   * Where clients reach it, and an operator its admin port. No fault between nodes comes in
   * between.
   */
  readonly host: string;
  readonly readWritePort: number;
  readonly readOnlyPort: number;
  readonly adminPort: number;
  /** Where the other nodes reach it, as `--host` takes it. */
  readonly raftAddress: string;
  /**
   * Its data and its log, as `binraft node` keeps them; the socket and the password of root are
   * found from here.
   */
  readonly directory: string;
}

/**
 * A real cluster that faults are done to. Disposal heals, ends every process and leaves nothing
 * behind but files.
 */
export interface FaultSite extends NemesisSite, AsyncDisposable {
  /** The members of the moment. */
  readonly nodes: readonly FaultNode[];
  readonly appUser: string;
  readonly appPassword: string;
  /** Of whoever may change the members. */
  readonly adminPassword: string;
  /** Null where nodes have no disks of their own. */
  readonly disks: FaultDisks | null;
  /** Null where the clocks of nodes cannot be changed. */
  readonly clocks: FaultClocks | null;
  /**
   * Of nodes that died of what does not pass by itself, or were stopped: they stay down until
   * `revive`.
   */
  readonly givenUp: readonly string[];
  /**
   * Why each life of the node's sidecar so far ended, oldest first: a code of
   * docs/reference/errors.md where it gave one.
   */
  exits(id: string): readonly string[];
  /** Stops a node, as an operator would, whatever its supervisor is about to do. */
  stop(id: string): Promise<void>;
  /** Starts a node that has given up or was stopped, as an operator would. */
  revive(id: string): void;
  /**
   * Kills a node and empties its disks, and starts one with a new name on the spare machine. Its
   * `snapshots` are those of the others, but for these. Nobody has added it yet.
   */
  replaceMachine(id: string, snapshots: Readonly<Record<string, number>>): Promise<FaultNode>;
  /** The options by which a command asks this node, as an administrator on another host. */
  asking(id: string): readonly string[];
  /** All that a node has logged. */
  logOf(id: string): string;
}

/** What a node keeps on a disk of its own: its Raft log, or its MySQL server. */
export type DiskPart = 'log' | 'mysql';

/** Disks that fill up, hang or fail. Each says whether it was seen to have happened. */
export interface FaultDisks {
  /** No byte is free any more. */
  fill(id: string, part: DiskPart): Promise<boolean>;
  free(id: string, part: DiskPart): Promise<boolean>;
  /** Whoever writes or syncs waits until the thaw. */
  freeze(id: string, part: DiskPart): Promise<boolean>;
  thaw(id: string, part: DiskPart): Promise<boolean>;
  /**
   * Every write is answered with EIO, mostly when it is synced. What was read before can be read
   * still.
   */
  fail(id: string, part: DiskPart): Promise<boolean>;
  /**
   * Takes the disk out, checks it and puts it back in, without what it did not take. Nobody may use
   * it meanwhile.
   */
  mend(id: string, part: DiskPart): Promise<boolean>;
}

/** How a wall clock differs from the true one. */
export interface ClockFault {
  readonly offsetSeconds: number;
  /** 1: seconds are seconds. */
  readonly rate: number;
}

/** The wall clocks of sidecars. Each change says whether the node itself told the changed time. */
export interface FaultClocks {
  set(id: string, fault: ClockFault): Promise<boolean>;
  reset(id: string): Promise<boolean>;
}
