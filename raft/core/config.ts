import { assert } from '../../base/assert.ts';
import type { Disk } from './disk.ts';
import { type Member, membershipFault } from './membership.ts';
import type { NodeId } from './types.ts';

/** The fixed settings of a `RaftMachine`. Times are in ticks. */
export interface RaftConfig {
  readonly self: NodeId;
  /**
   * The members while the log has no configuration; equal on all initial nodes. It is empty on a
   * node that waits to be added, which never campaigns, and learns the members from the leader.
   */
  readonly initialMembers: readonly Member[];
  /** The identity of this node's log storage. Without it, only node ids identify members. */
  readonly disk?: Disk;
  /**
   * How long an empty node waits before it takes part in a bootstrap. This gives an existing
   * cluster, which its settings may not name, time to contact it. Default: 0.
   */
  readonly bootstrapTicks?: number;
  /**
   * The node bootstraps a cluster only after the input `permit-bootstrap`, or when another member
   * has done so with this disk. Default: false.
   */
  readonly needsBootstrapPermit?: boolean;
  /**
   * The node has no database, whatever its kind in the configuration. It stores the log, installs
   * only the metadata of a snapshot, and acts as a witness if it is a voter. Default: false.
   */
  readonly isStateless?: boolean;
  /**
   * Followers that the last commit did not need get new entries once per tick, and are spared a
   * wake-up and a synced write per commit. Default: false.
   */
  readonly isThrifty?: boolean;
  /**
   * A leader may answer reads from its lease, which trusts clocks (Raft thesis §6.4.1). It must be
   * equal on all nodes, because the lease relies on the voters. Default: false.
   */
  readonly isLeaseOn?: boolean;
  /** A leader sends at least this often. */
  readonly heartbeatTicks: number;
  /** An election timeout is drawn from `[electionTicksMin, electionTicksMax)`. */
  readonly electionTicksMin: number;
  readonly electionTicksMax: number;
  /**
   * For how many of the longest election timeouts a leader waits for a lost majority, and a
   * follower that is cut off for its leader. With 0, both act at once, as in the thesis.
   */
  readonly patienceTimeouts: number;
  /**
   * The apply lag, in entries, up to which a node counts as ready to lead. Applied indexes are
   * reported periodically, so this must exceed the entries written between two reports.
   */
  readonly applyLagMax: number;
  /** A transfer that has not ended by then is aborted. */
  readonly transferTicksMax: number;
  /** The limit on unacknowledged appends to one follower. */
  readonly inflightAppendsMax: number;
  /**
   * Entries and payload bytes in one append. One entry larger than the byte limit travels alone.
   */
  readonly appendEntriesMax: number;
  readonly appendBytesMax: number;
  /**
   * Payload bytes appended by this leader and not yet committed; past it proposals are rejected.
   */
  readonly uncommittedBytesMax: number;
}

/** A tick is 25 ms: heartbeats every 100 ms, election timeouts of 0.5 to 1 s. */
export const defaultRaftTimings: Omit<RaftConfig, 'self' | 'initialMembers'> = {
  heartbeatTicks: 4,
  electionTicksMin: 20,
  electionTicksMax: 40,
  // A disturbance of ten seconds, and the time that connections need afterwards.
  patienceTimeouts: 15,
  applyLagMax: 2000,
  transferTicksMax: 80,
  inflightAppendsMax: 64,
  appendEntriesMax: 1024,
  appendBytesMax: 2 * 1024 * 1024,
  // Less than the cache of entries, or the leader reads from disk what it has just committed.
  uncommittedBytesMax: 8 * 1024 * 1024,
};

export function patienceTicks(
  config: Pick<RaftConfig, 'electionTicksMax' | 'patienceTimeouts'>,
): number {
  return config.patienceTimeouts * config.electionTicksMax;
}

/** Asserts that the settings are consistent with each other. */
export function checkRaftConfig(config: RaftConfig): RaftConfig {
  const { initialMembers: incoming } = config;
  const fault = incoming.length === 0 ? null : membershipFault({ incoming, outgoing: [] });
  assert(fault === null, `the initial configuration is unusable: ${fault}`);
  assert(config.heartbeatTicks >= 1, 'a leader sends heartbeats');
  assert(
    config.electionTicksMin > 2 * config.heartbeatTicks,
    'one lost heartbeat must not start an election',
  );
  assert(config.electionTicksMax > config.electionTicksMin, 'election timeouts must differ');
  assert(config.applyLagMax >= 1, 'an entry in flight does not count as lag');
  assert(
    config.inflightAppendsMax >= 1 && config.appendEntriesMax >= 1,
    'an append carries something',
  );
  assert(
    config.appendBytesMax <= config.uncommittedBytesMax,
    'one append fits what may be in flight',
  );
  return config;
}
