import type { LogIndex } from './core/types.ts';

/** Receives events for latency metrics as they happen, before they appear in the status. */
export interface RaftObserver {
  /** Reports the duration of a write with entries, including its sync. */
  wrote(durationMs: number): void;
  /** Entries up to this one are on the disk of this node. */
  durable(index: LogIndex): void;
  /** Entries up to this one are on a quorum of disks, as far as this node knows. */
  committed(index: LogIndex): void;
}
