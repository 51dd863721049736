import type { LoadSite } from './load.ts';
import type { LoadCounts } from './recorder.ts';

/** The configuration that a client process receives when it starts. */
export interface ClientConfig {
  readonly site: LoadSite;
  /** Each workload has a rate for this process, and a total for all processes. */
  readonly workloads: readonly WorkloadShare[];
  readonly seed: number;
  readonly client: number;
  /** How often this client has been restarted. */
  readonly life: number;
  readonly originNanos: string;
  readonly logFile: string;
  readonly plannedMs: number;
}

export interface WorkloadShare {
  readonly name: string;
  readonly ratePerSecond: number;
  readonly totalPerSecond: number;
}

export type ToClient =
  { readonly kind: 'start'; readonly config: ClientConfig } | { readonly kind: 'stop' };

/** The totals since the client process started. */
export interface FromClient {
  readonly counts: LoadCounts;
}
