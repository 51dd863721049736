import type { HistogramSnapshot } from '../../../base/histogram-snapshot.ts';
import type { UnreachableMember } from './node-status.ts';

/**
 * The stages of a commit on the primary, in order. `propose-to-durable` runs in parallel with
 * `propose-to-quorum`, and a commit waits only for the latter.
 */
export const commitStages = [
  // This stage includes the sync of the binlog.
  'binlog-to-bridge',
  'propose-to-durable',
  'propose-to-quorum',
  'quorum-to-ack',
  // Counted by the proxy; empty with compressed binlogs, which do not name the connection.
  'ack-to-client',
] as const;

export type CommitStage = (typeof commitStages)[number];

/**
 * What `GET /latency` answers: every duration counted since the process began, so that the
 * difference of two answers is what passed between them. Stable: fields are only added.
 */
export interface LatencyReport {
  readonly node: string;
  /** Together with `uptimeMs`, reveals a restart, after which the counts begin at 0. */
  readonly pid: number;
  readonly uptimeMs: number;
  readonly role: string;
  readonly term: number;
  /** The stages of transactions that committed while this node was the primary. */
  readonly stages: Readonly<Record<CommitStage, HistogramSnapshot>>;
  /** The duration of this node's log writes, sync included. One write may hold many commits. */
  readonly logWrite: HistogramSnapshot;
}

/** The response of `GET /cluster/latency`: the reports of all members. */
export interface ClusterLatency {
  readonly askedNode: string;
  readonly nodes: readonly MemberLatency[];
}

export type MemberLatency =
  | { readonly kind: 'reached'; readonly id: string; readonly report: LatencyReport }
  | UnreachableMember;
