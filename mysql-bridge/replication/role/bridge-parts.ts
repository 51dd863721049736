import type { RepairParts } from '../../consistency/repair/repair-parts.ts';
import type { AppAccount } from '../../server/accounts/app-account.ts';
import type { SourceAddress } from '../../server/control/server-admin.ts';
import type { Backlog } from '../flow/backlog.ts';
import type { Intake } from '../intake/intake.ts';
import type { ApplierFailure } from './core/applier-errors.ts';

// The interfaces of the bridge's dependencies. Each is small enough for the simulation to replace.

/** The part of the proxy that the role of the server governs. */
export interface ClientGate {
  openGate(term: number): void;
  closeGate(reason: string): void;
  /** The server's responses may leave until this time on the monotonic clock, and then wait. */
  renewPermissions(untilMs: number): void;
  endLocalReadOnlySessions(): Promise<void>;
  /**
   * Ends the read-only sessions that have these connections to the local server, and tells them
   * that they held up replication.
   */
  endReaders(connectionIds: readonly number[]): void;
  holdStatements(options: { readonly deadlineMs: number; readonly waitsFirst?: boolean }): Promise<
    | { readonly kind: 'quiet' }
    | {
        readonly kind: 'blocked';
        readonly sessions: readonly {
          readonly id: number;
          readonly user: string;
          readonly peer: string;
          readonly inTransactionMs: number;
        }[];
      }
  >;
  releaseStatements(outcome: 'aborted' | 'handed-over'): void;
}

/** Keeps the status of scheduled events during one period as a writable primary. */
export interface ScheduledEvents {
  /** Connects while the server is still a replica, which shortens `start`. Never rejects. */
  prepare(): Promise<void>;
  /** Settles when events have the status that they had on the former primary. Never rejects. */
  start(): Promise<void>;
  stop(): void;
}

/** The feed of this node's server, which can send a refused transaction in another form. */
export interface CarefulReplay {
  /** True if the transaction will be sent in another form when the server connects again. */
  retry(failure: ApplierFailure): boolean;
}

export interface BridgeParts extends RepairParts {
  readonly backlog: Pick<Backlog, 'costs' | 'readBackTo'>;
  readonly gate: ClientGate;
  createIntake(): Intake;
  /** Absent: events keep the status that replication gave them. */
  createEventManager?(): ScheduledEvents;
  /** A new leader waits for this before its server becomes writable. It may hand over instead. */
  readonly beforeServing?: (signal: AbortSignal) => Promise<void>;
  /** No later entry of the ledger is a statement. Absent: any entry may be one. */
  readonly newestStatement?: () => number;
  /** Called once for each transaction that the applier refuses. */
  readonly onRefusal?: () => void;
  /** Absent: a refused transaction is only retried as it is. */
  readonly replay?: CarefulReplay;
}

export interface BridgeOptions {
  /** The source this node's own server replicates from: the bridge's own listener. */
  readonly source: SourceAddress;
  readonly appAccount: AppAccount | null;
  /** The administrator's account, if one is configured. */
  readonly administrator?: AppAccount | null;
  /** The account of the binlog port, which is not in MySQL. */
  readonly binlogAccount?: AppAccount | null;
  /**
   * Runs on each new primary before its accounts are created, and so before applications log in.
   */
  readonly prepare?: () => Promise<void>;
  readonly probeTimeoutMs: number;
  /** The disk counts as failed if a write takes longer than this. */
  readonly diskTimeoutMs: number;
  readonly transferDeadlineMs: number;
  /** How long a session may block the applier of a replica. */
  readonly readerHoldMs: number | null;
}
