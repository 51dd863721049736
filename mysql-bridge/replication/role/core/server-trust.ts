import { type ApplierFailure, classifyApplierError } from './applier-errors.ts';
import type { Remedy } from './applier-policy.ts';
import type { RebuildCause } from './role-types.ts';

// The rules that decide whether a server can still be trusted. Callers pass in what they observed,
// and act on the result. GTIDs and GTID sets are given as text, and '' is the empty set.

export type Trust =
  | { readonly kind: 'fine' }
  | Restart
  /** InnoDB may differ from the log, which a cut of the binlog cannot repair. */
  | Rebuild;

/** It is enough to kill the server, cut its binlog to what the log holds, and start it again. */
export interface Restart {
  readonly kind: 'restart';
  readonly reason: string;
}

export interface Rebuild extends RebuildCause {
  readonly kind: 'rebuild';
  /**
   * Transactions may have committed without an ack, so clients may have seen commits that are not
   * in the log yet. They get a chance to reach the log before the server is killed.
   */
  readonly isSemisyncBypassed: boolean;
}

const fine: Trust = { kind: 'fine' };

function restart(reason: string): Restart {
  return { kind: 'restart', reason };
}

function rebuild(reason: string, gtids = ''): Rebuild {
  return { kind: 'rebuild', reason, gtids, isSemisyncBypassed: false };
}

/**
 * A rebuild that may start from an earlier snapshot: either the previous poll would have found the
 * fault, or the snapshot's GTIDs will reveal it.
 */
function rebuildFresh(reason: string, gtids = ''): Rebuild {
  return { ...rebuild(reason, gtids), isFresh: true };
}

function bypassed(how: string): Rebuild {
  const reason = `semisync was bypassed: ${how}`;
  return { ...rebuildFresh(reason), isSemisyncBypassed: true };
}

/** The server's evidence of writes that may have bypassed the log. */
export interface Bypasses {
  /** Messages on how transactions may have committed without an ack; empty if none can have. */
  readonly semisync: readonly string[];
  /** The server has counted no commit without an ack, and has no second semisync replica. */
  readonly isSettingOnly: boolean;
  /** The node keeps the server read-only. Any write on it is found by its GTID. */
  readonly isReplica: boolean;
}

/**
 * Whether semisync is set back before the server is classified. That hides nothing: a commit that
 * has passed meanwhile is in `gtid_executed`, where `classifyExecuted` finds it, unless the log has
 * committed it by then.
 */
export function mayRestoreSemisync({ semisync, isSettingOnly }: Bypasses): boolean {
  return semisync.length > 0 && isSettingOnly;
}

/** Classifies the faults of semisync that could not be set back. */
export function classifyBypasses({ semisync, isSettingOnly, isReplica }: Bypasses): Trust {
  if (semisync.length === 0) return fine;
  const faults = semisync.join('; ');
  return isSettingOnly && isReplica ? restart(faults) : bypassed(faults);
}

/** Messages on the required settings that had a wrong value. */
export interface RestoredSettings {
  readonly restored: readonly string[];
  /** These are still wrong. */
  readonly unsafe: readonly string[];
}

export function classifySettings({ unsafe }: RestoredSettings): Trust {
  return unsafe.length > 0 ? restart(unsafe.join('; ')) : fine;
}

/** Classifies how `gtid_executed` differs from the log, the acks and its earlier value. */
export function classifyExecuted(executed: {
  /** Executed, but never acked by this node. */
  readonly unacked: string;
  /** Executed, but not in the log, although the ledger has caught up. */
  readonly errant: string;
  /** Formerly in `gtid_executed`. The server would apply these transactions a second time. */
  readonly vanished: string;
  /** Not executed, and no longer in the log. */
  readonly purged?: string;
}): Trust {
  const { unacked, errant, vanished, purged = '' } = executed;
  if (unacked !== '') return bypassed(`${unacked} is committed, and no ack was sent for it`);
  if (errant !== '') {
    // On a primary, these may be commits that passed semisync and have yet to arrive in the dump.
    const reason = `errant transactions: ${errant} executed here, not in the log`;
    return { ...rebuildFresh(reason, errant), isSemisyncBypassed: true };
  }
  if (vanished !== '') {
    return rebuildFresh(`gtid_executed was reset: ${vanished} vanished from it`, vanished);
  }
  if (purged === '') return fine;
  return {
    ...rebuildFresh(`its data is older than the log: it lacks ${purged}`),
    isOutdated: true,
  };
}

/** Classifies a transaction of the log that the server should have executed. See `MissingPolls`. */
export function classifyMissing(missing: {
  readonly gtid: string;
  /** The server has a later transaction, although it commits in log order. */
  readonly isGap: boolean;
  /** The binlog ends before a position that the server has already sent. */
  readonly wasBinlogReset: boolean;
}): Trust {
  const { gtid, isGap, wasBinlogReset } = missing;
  // Without a gap, InnoDB may only be slow to commit.
  if (!isGap && !wasBinlogReset) return fine;
  const proof = isGap
    ? 'later ones of the log are there'
    : 'the binlog ends in front of what was sent of it';
  return rebuild(`gtid_executed was reset: ${gtid} is missing, ${proof}`);
}

/** The primary gave a new transaction a GTID that is already in the log. */
export function classifyReused(gtid: string): Trust {
  return rebuild(reusedText(gtid), gtid);
}

/** The state of a write that a read-only server should have refused. */
export type WriteFate =
  | ({ readonly kind: 'known'; readonly isExecuted: boolean } & Pick<Bypasses, 'semisync'>)
  | { readonly kind: 'unknown'; readonly reason: string };

/**
 * Classifies a write on a read-only server. If it still waits for its ack, killing the server and
 * cutting its binlog rolls it back. If it has committed, or its state is unknown, the server is
 * rebuilt.
 */
export function classifyErrantWrite(gtid: string, fate: WriteFate | 'in-the-log'): Trust {
  const write = `a write on a read-only server: ${gtid}`;
  // The cut would mistake it for the log's transaction with the same GTID, and keep it.
  if (fate === 'in-the-log') return rebuild(`${write}; ${reusedText(gtid)}`, gtid);
  if (fate.kind === 'unknown') {
    return rebuildFresh(`${write}, and whether it is committed is unknown: ${fate.reason}`, gtid);
  }
  if (fate.semisync.length === 0 && !fate.isExecuted) {
    return restart(`${write}, which waits for its ack`);
  }
  return rebuildFresh([`${write} got past semisync`, ...fate.semisync].join('; '), gtid);
}

/** Decides whether an applier failure needs a restart, given the remedy of `ApplierPolicy`. */
export function classifyApplierFailure(failure: ApplierFailure, remedy: Remedy): Trust {
  // The remedy `follow-again` came first, so a new relay log alone has not helped.
  const isRelayLog = remedy === 'try-again' && classifyApplierError(failure).kind === 'relay-log';
  return isRelayLog ? restart(`its relay log is damaged: ${failure.error}`) : fine;
}

/** A server that is about to become writable holds what the log holds, no more and no less. */
export function classifyGtidDifference(difference: {
  readonly errant: string;
  readonly missing: string;
}): Trust {
  const { errant, missing } = difference;
  if (errant === '' && missing === '') return fine;
  return restart(
    `not equal to the log: ${errant || 'nothing'} errant, ${missing || 'nothing'} missing`,
  );
}

function reusedText(gtid: string): string {
  return `the server handed out ${gtid}, which is in the log: its GTIDs were reset`;
}
