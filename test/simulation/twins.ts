// Each reaction of docs/concepts/reactions.md, with a false alarm beside the true one. The false
// alarm is the same trouble a little below its limit, or the nearest harmless event.

/** A kind of fault and its duration. It strikes the primary, unless its kind says otherwise. */
export type Trouble = readonly [kind: string, forMs: number];

export interface SimulatedTwin {
  readonly falseAlarm: Trouble;
  readonly trueAlarm: Trouble;
  /** A line of the trace that only the true alarm causes. */
  readonly reaction: RegExp;
  /** The reaction comes at most so long after the true alarm has begun. */
  readonly withinMs: number;
  /** The false alarm is trouble of another row, which restarts a server or a node. */
  readonly isRestartExpected?: true;
}

/** Two cases of a test file, for trouble that the simulation lacks. */
export interface TestedTwin {
  readonly file: string;
  readonly falseAlarm: string;
  readonly trueAlarm: string;
}

export type Twin = SimulatedTwin | TestedTwin;

const election = / leader-elected /;
const switchover = / role kind=quiescing /;
const fence = / role kind=fencing /;
const rebuild = / role kind=rebuilding /;

function twin(
  falseAlarm: Trouble,
  trueAlarm: Trouble,
  reaction: RegExp,
  withinMs: number,
): SimulatedTwin {
  return { falseAlarm, trueAlarm, reaction, withinMs };
}

/** The fault causes nothing if it ends after `harmlessMs`, and the reaction if it goes on. */
function timed(
  kind: string,
  harmlessMs: number,
  reaction: RegExp,
  withinMs: number,
): SimulatedTwin {
  return twin([kind, harmlessMs], [kind, withinMs + 500], reaction, withinMs);
}

/** By the first column of the page, without its links. */
export const twinsOfRows: Readonly<Record<string, readonly Twin[]>> = {
  'one of its checks keeps failing': [
    {
      file: 'test/base/failing-checks.test.ts',
      falseAlarm:
        'a check that no longer runs is no longer reported, and a later failure starts anew',
      trueAlarm: 'a check every %i ms that fails after %i ms is reported at failure %i',
    },
  ],
  'it is close to its limit of open files': [
    {
      file: 'test/integration/node-limits.test.ts',
      falseAlarm: 'a node that is near its reserve of open files, but not in it, refuses nobody',
      trueAlarm: 'at its limit of open files, a node refuses new connections',
    },
  ],
  'somebody changed a setting that it needs': [
    {
      file: 'test/integration/changed-settings.test.ts',
      falseAlarm: 'a setting that the node does not need, or that keeps its value, is left alone',
      trueAlarm: 'SET GLOBAL %s is set back on a replica',
    },
  ],
  "writes wait for a user's lock, or for one large commit": [
    {
      file: 'test/mysql-bridge/replication/role/bridge-reactions.test.ts',
      falseAlarm: 'writes that wait for less than two seconds are not reported',
      trueAlarm: 'a wait for %s is reported, and is not a fault',
    },
  ],
  'a statement is filling the disk': [
    {
      file: 'test/mysql-bridge/storage/space/core/disk-account.test.ts',
      falseAlarm: 'a statement that fits stays',
      trueAlarm: 'one that goes on is ended',
    },
  ],
  'tables have nearly filled the disk': [
    {
      file: 'test/node/cluster/rank-watch.test.ts',
      falseAlarm: 'a primary with a little more free space than the limit stays',
      trueAlarm: 'a primary with a little less free space than the limit hands over',
    },
  ],
  "MySQL's disk is full or fails for 3 s, or hangs for 5 s": [
    timed('fill-primary-disk', 2900, switchover, 4500),
    timed('hang-primary-disk', 4900, election, 7000),
  ],
  'commits make no progress for 5 s': [
    timed('hang-primary-commits', 4900, fence, 8000),
    {
      file: 'test/mysql-bridge/replication/role/bridge-reactions.test.ts',
      falseAlarm: 'commits that go on after 74 s cause no restart',
      trueAlarm:
        'without a better node, stuck commits are reported, and a restart is the last resort',
    },
  ],
  'MySQL does not answer for 3 s': [
    timed('hang-primary-mysqld', 2900, fence, 3600),
    timed('hang-replica-mysqld', 14_500, fence, 16_000),
  ],
  "a write to the leader's Raft log hangs": [
    timed('hang-leader-log', 4900, election, 6500),
    timed('hang-every-log', 14_500, / abdicating /, 16_500),
  ],
  'the leader hears no majority': [
    timed('cut-leader', 300, election, 1500),
    timed('cut-all-links', 14_000, fence, 15_500),
  ],
  'a session set sql_log_bin': [
    twin(['harmless-set', 0], ['unlogged-delete', 0], switchover, 10_000),
  ],
  "its data differs from the other nodes' data": [
    twin(['check-run', 0], ['statement-diverges', 0], rebuild, 20_000),
  ],
  'MySQL cannot read a table, or cannot start with its files': [
    { ...twin(['crash-mysqld', 0], ['redo-lost', 0], rebuild, 20_000), isRestartExpected: true },
  ],
  'replication stops': [twin(['server-lacks', 3500], ['data-differs', 0], rebuild, 15_000)],
  "a replica's replication threads were stopped or killed": [
    timed('keep-replica-stopped', 9000, fence, 17_000),
  ],
  'MySQL crashed, was the primary of a term that ended without a switchover, or failed to change its role':
    [twin(['kill-storm', 1000], ['crash-mysqld', 0], election, 500)],
  'MySQL could commit what the log lacks, or no longer sends its binlog to the node': [
    twin(['flush-logs', 0], ['write-on-replica', 0], fence, 1000),
  ],
  'a stored program has run a statement that must be rolled back': [
    twin(['slow-review', 3000], ['rejected-statement', 0], fence, 2000),
  ],
  'MySQL has transactions that the log lacks, or its GTIDs were reset': [
    {
      ...twin(['write-on-replica', 0], ['reset-binlog', 0], rebuild, 3000),
      isRestartExpected: true,
    },
  ],
  'entries of its Raft log are damaged': [
    {
      ...twin(['power-cut', 0], ['entries-decay', 0], / log-entries-repaired /, 10_000),
      isRestartExpected: true,
    },
  ],
  'its Raft log is damaged beyond that, or cannot be written': [
    twin(['hang-leader-log', 4900], ['fail-write', 0], / raft-failed /, 3000),
  ],
};

/** The reactions that docs/concepts/failover.md describes. */
export const otherTwins: Readonly<Record<string, readonly Twin[]>> = {
  'the early election': [
    twin(['reset-leader-briefly', 300], ['crash-leader-for-good', 3000], election, 450),
    twin(['close-leader', 30], ['close-leader', 2000], election, 450),
  ],
  'the end of lock holders': [
    {
      file: 'test/proxy/lost-sessions.test.ts',
      falseAlarm: 'a node that returns in time keeps its sessions, however late TCP retransmits',
      trueAlarm:
        'a session that others wait for is cut when its node has been silent for three seconds',
    },
  ],
};
