import type { ScratchNode } from '../../scratch/scratch-files.ts';
import type { SqlLogin, SqlTarget } from '../../scratch/sql-target.ts';
import type { Terminal } from '../../text/terminal.ts';
import type { ClientWorkload, PortKind, StreamRule } from './client-workload.ts';
import type { LoadCounts } from './recorder.ts';
import type { SqlEndpoint } from './workload-session.ts';

// The types of a run's load: its target, its options, and what it records.

/** A cluster as the clients see it. This is sent to the client processes as JSON. */
export interface LoadSite {
  readonly endpoints: Readonly<Record<PortKind, readonly SqlEndpoint[]>>;
  readonly login: SqlLogin;
  /** The schema that holds the tables of all workloads. */
  readonly schema: string;
}

export interface LoadOptions {
  readonly workloads: readonly ClientWorkload[];
  /** A program that calls `runClient` with at least these workloads. */
  readonly clientProgram: string;
  readonly terminal: Terminal;
  /** Operations per second of all workloads and client processes together. */
  readonly ratePerSecond: number;
  readonly seed: number;
  /** An existing directory for the histories. */
  readonly out: string;
  /** Workloads spread expensive operations over this time. The load runs until it is stopped. */
  readonly plannedMs: number;
  /** Aborts the start. It does not stop a running load. */
  readonly signal: AbortSignal;
}

/** The history for one checker, as JSON lines that `binraft check-history` can also read. */
export interface RecordedStream {
  readonly workload: string;
  readonly stream: string;
  readonly file: string;
  readonly rule: StreamRule | null;
}

/** Whether the data could be read back after the load. */
export type FinalRead =
  | { readonly kind: 'complete' }
  | { readonly kind: 'incomplete' | 'schema-lost'; readonly reason: string };

/** The histories of a finished load. */
export interface RecordedLoad {
  readonly streams: readonly RecordedStream[];
  /** Every operation of every workload, by time. */
  readonly jsonLinesFile: string;
  readonly ednFile: string;
  /** `performance.now()` of the runner at time 0 of the histories. */
  readonly originMs: number;
  /**
   * When the clients were asked to stop, in nanoseconds since the origin. Final reads come later.
   */
  readonly stoppedNanos: number;
  readonly counts: LoadCounts;
  readonly finalRead: FinalRead;
  /** Failures of the client processes themselves. */
  readonly problems: readonly string[];
}

/** A fault event to insert into the history. `atMs` is `performance.now()` of the runner. */
export interface NemesisHistoryEvent {
  readonly atMs: number;
  readonly nemesis: string;
  readonly phase: 'begin' | 'end';
  readonly detail: string;
}

export interface RunningLoad extends AsyncDisposable {
  /** `performance.now()` at time 0 of the histories. */
  readonly originMs: number;
  counts(): LoadCounts;
  /** Stops the clients. */
  quiesce(): Promise<void>;
  /** Stops the clients, runs the final reads, and merges the histories. */
  stop(faultEvents?: readonly NemesisHistoryEvent[]): Promise<RecordedLoad>;
}

type NodePorts = Pick<ScratchNode, 'id' | 'host' | 'readWritePort' | 'readOnlyPort'>;

export function endpointsOf(nodes: readonly NodePorts[]): LoadSite['endpoints'] {
  return {
    'read-write': nodes.map(({ id, host, readWritePort: port }) => ({ id, host, port })),
    'read-only': nodes.map(({ id, host, readOnlyPort: port }) => ({ id, host, port })),
  };
}

export function targetOf({ login, endpoints }: LoadSite): SqlTarget {
  return { ...login, addresses: endpoints['read-write'] };
}
