import { messageOf } from '../../../base/errors.ts';
import type { Operation } from '../../check-history/history.ts';
import type { LeaderSample } from '../leader-poller.ts';
import type { FinalRead, RecordedLoad, RecordedStream } from '../load/load.ts';
import type { FaultEvent } from '../nemesis/site.ts';
import { type Check, simpleCheck } from './check.ts';
import type { FaultSchedule } from './completeness.ts';
import { checkDeposedReads } from './deposed-reads.ts';
import { type Failover, failoversOf } from './failovers.ts';
import { faultsOf, type SeenFault } from './faults.ts';
import { type EndedOperation, endedOperations } from './operation-times.ts';
import { checkStream, readStream } from './stream-checks.ts';

/** What the nodes of a scratch cluster have logged. */
export interface CopyingCounts {
  readonly compactions: number;
  /** The completed clones. */
  readonly clones: number;
  /** The clones that were under way when a fault began. */
  readonly clonesHit: number;
}

export interface RunRecord {
  readonly load: RecordedLoad;
  readonly events: readonly FaultEvent[];
  /** Null if the run was not meant to cause faults. */
  readonly schedule: FaultSchedule | null;
  readonly leaders: readonly LeaderSample[];
  /** Absent if the nodes were not polled. */
  readonly overloadedNodes?: readonly string[];
  readonly copying?: CopyingCounts;
  /** The checks that needed the running cluster. */
  readonly others: readonly Check[];
}

/** A run with the results of its checks. Times are milliseconds since the load began. */
export interface CheckedRun {
  readonly checks: readonly Check[];
  readonly faults: readonly SeenFault[];
  readonly failovers: readonly Failover[];
  readonly leaders: readonly LeaderSample[];
  readonly operations: readonly EndedOperation[];
  readonly finalRead: FinalRead;
  /** All operations of each stream that has an anomaly, for the report. */
  readonly anomalousStreams: ReadonlyMap<string, readonly Operation[]>;
  readonly stoppedMs: number;
}

const nanosPerMs = 1e6;

/** Checks every history. `tolerated` names, by stream, anomalies that are not violations. */
export async function checkRun(
  record: RunRecord,
  tolerated: Readonly<Record<string, readonly string[]>> = {},
): Promise<CheckedRun> {
  const { load, events } = record;
  const ended: EndedOperation[] = [];
  const checks: Check[] = [];
  const anomalousStreams = new Map<string, readonly Operation[]>();
  for (const stream of load.streams) {
    const { operations, check } = await readAndCheck(stream, tolerated[stream.stream] ?? []);
    // Spreading this many arguments into one call would overflow the stack.
    for (const one of endedOperations(operations, stream.workload)) ended.push(one);
    if (check === null) continue;
    checks.push(check);
    if (check.anomalies.length > 0) anomalousStreams.set(stream.stream, operations);
  }
  const stoppedMs = load.stoppedNanos / nanosPerMs;
  // The final reads are not part of the load.
  const operations = ended.filter(({ endMs }) => endMs <= stoppedMs);
  const faults = faultsOf(events, load.originMs);
  const { finalRead } = load;
  checks.push(
    ...checkDeposedReads(events),
    finalReadCheck(finalRead),
    ...record.others,
    clientsCheck(load),
  );
  const leaders = record.leaders.map((sample) => ({
    ...sample,
    atMs: sample.atMs - load.originMs,
  }));
  const failovers = failoversOf({ samples: leaders, operations, faults });
  return { checks, faults, failovers, leaders, operations, finalRead, anomalousStreams, stoppedMs };
}

async function readAndCheck(
  stream: RecordedStream,
  tolerated: readonly string[],
): Promise<{ readonly operations: readonly Operation[]; readonly check: Check | null }> {
  try {
    const history = readStream(stream.file);
    const check = await checkStream(stream, history, tolerated);
    return { operations: history.operations, check };
  } catch (thrown) {
    // The other histories are still checked.
    const reason = messageOf(thrown);
    const check = simpleCheck({
      group: 'history',
      name: stream.stream,
      summary: 'the history could not be checked',
      violations: [reason],
    });
    return { operations: [], check: { ...check, outcome: 'undecided' } };
  }
}

function finalReadCheck(read: FinalRead): Check {
  const summaries = {
    complete: 'the data was read back after the load',
    incomplete: 'the data could not be read back, so lost writes cannot be ruled out',
    'schema-lost': "the test's schema is gone, with all acknowledged writes",
  };
  const violations = read.kind === 'complete' ? [] : [read.reason];
  const check = simpleCheck({
    group: 'history',
    name: 'final read',
    summary: summaries[read.kind],
    violations,
  });
  return read.kind === 'incomplete' ? { ...check, outcome: 'undecided' } : check;
}

function clientsCheck({ problems, counts }: RecordedLoad): Check {
  const { ok, failed, unknown } = counts;
  return simpleCheck({
    group: 'clients',
    name: 'client processes',
    summary: `${ok} ok, ${failed} failed, ${unknown} unknown`,
    violations: problems,
    counts: { ok, failed, unknown },
  });
}
