import { scaledDeadline } from '../../../base/deadline.ts';
import type { Random } from '../../../base/random.ts';
import type { CheckOptions } from '../../check-history/check-history.ts';
import type { SqlLogin } from '../../scratch/sql-target.ts';
import type { JsonValue } from './operation-log.ts';
import type { Recorded } from './recorder.ts';
import type { WorkloadSession } from './workload-session.ts';

export type PortKind = 'read-write' | 'read-only';

/** The resources of one session of a workload. */
export interface SessionContext {
  readonly session: WorkloadSession;
  /** Creates another session, which is not yet connected. It ends with the client process. */
  anotherSession(port?: PortKind): WorkloadSession;
  readonly random: Random;
  /** The time since the load began, on a clock that all client processes share. */
  elapsedSeconds(): number;
  /** Returns a number that is unique among all processes of the run. */
  uniqueNumber(): number;
  /** The workload's rate in all client processes together. */
  readonly ratePerSecond: number;
  readonly plannedSeconds: number;
  /** Runs one operation, and logs its call and its outcome. */
  record(asked: {
    readonly stream: string;
    readonly f: string;
    readonly input: JsonValue;
    attempt(): Promise<JsonValue>;
  }): Promise<Recorded>;
}

/** Performs a session's next operation. */
export type Step = () => Promise<void>;

export interface SessionKind {
  /** The number of such sessions in each client process. */
  readonly count: number;
  readonly port: PortKind;
  /** Replaces the account of the run. */
  readonly account?: Pick<SqlLogin, 'user' | 'password'>;
  readonly setup: readonly string[];
  /** This must be longer than a failover takes. */
  readonly statementTimeoutMs: number;
  /** Each connection gets a new process number in the history. */
  readonly isProcessPerConnection: boolean;
  begin(context: SessionContext): Step;
}

/** How the history of one stream is checked. */
export interface StreamRule extends CheckOptions {
  /** The property that a valid history proves, for the report. */
  readonly claim?: string;
}

export interface ClientWorkload {
  readonly name: string;
  /** The histories that it records, by name. A stream without a rule only adds load. */
  readonly streams: Readonly<Record<string, StreamRule | null>>;
  /** The most operations per second that its checker and the machine can handle. */
  readonly rateMax: number;
  /** These statements run in the new schema before any client starts. */
  readonly schema: readonly string[];
  readonly sessions: readonly SessionKind[];
  /** Its clients are killed on purpose, so they have a process of their own. */
  readonly killsItself: boolean;
  /** The reads after the load has stopped. Each is repeated until it succeeds. */
  final(context: SessionContext): readonly (() => Promise<Recorded>)[];
}

const defaultStatementTimeoutMs = scaledDeadline(20_000);

/** A session on the read-write port, with the account of the run. */
export function readWriteSession(
  kind: Pick<SessionKind, 'begin'> & Partial<SessionKind>,
): SessionKind {
  return {
    count: 2,
    port: 'read-write',
    setup: [],
    statementTimeoutMs: defaultStatementTimeoutMs,
    isProcessPerConnection: false,
    ...kind,
  };
}

export function readOnlySession(
  kind: Pick<SessionKind, 'begin'> & Partial<SessionKind>,
): SessionKind {
  return readWriteSession({ ...kind, port: 'read-only', count: kind.count ?? 1 });
}

/**
 * Picks one of the current keys. Each key is used for only a few seconds, because a long history of
 * one key is expensive to check.
 */
export function currentKey(
  context: Pick<SessionContext, 'random' | 'elapsedSeconds'>,
  keys: { readonly count: number; readonly seconds: number },
): number {
  const generation = Math.floor(context.elapsedSeconds() / keys.seconds);
  return generation * keys.count + context.random.below(0, keys.count);
}
