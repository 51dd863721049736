import { newestBackups } from '../status/backup-status.ts';
import { type ClusterSummary, waitingRole } from '../status/cluster-summary.ts';
import type { NodeStatus } from '../status/node-status.ts';
import type { EventTimeline } from './timeline.ts';
import type { EventDraft } from './timeline-event.ts';

// Turns the polls of all members into events: writes, problems, versions and backups.

/** A state that a poll found. It is recorded once it has lasted for `holdMs`. */
interface Observation extends Omit<EventDraft, 'change'> {
  readonly subject: string;
  readonly state: string;
  readonly holdMs?: number;
}

/** Two polls. Nodes that start together miss each other at first, which is harmless. */
const problemHoldMs = 4000;
/** Two polls while there are no writes. A switchover or a quick failover takes less. */
const outageHoldMs = 900;

/** Records what has changed between one poll and the next. */
export class ChangeObserver {
  readonly #timeline: EventTimeline;
  readonly #self: string;
  /** For each subject, its state at the last poll, and since when; null once it is recorded. */
  #seen = new Map<string, { readonly state: string; readonly sinceMs: number | null }>();
  /** Subjects of the problems that were recorded and are not resolved. */
  readonly #open: Set<string>;
  /** The first start of a cluster is not an outage. */
  #hasHadWrites: boolean;

  constructor(timeline: EventTimeline, self: string) {
    this.#timeline = timeline;
    this.#self = self;
    const changes = timeline.events.flatMap(({ node, change }) =>
      change ? { node, ...change } : [],
    );
    const latest = [...new Map(changes.map((change) => [change.subject, change])).values()];
    // A problem that this node recorded may have been resolved while it was not running.
    const open = latest.filter(({ node, state }) => node === self && state === 'open');
    this.#open = new Set(open.map(({ subject }) => subject));
    this.#hasHadWrites = latest.some(({ subject }) => subject === 'writes');
  }

  update(statuses: readonly NodeStatus[], summary: ClusterSummary, nowMs: number): void {
    this.#hasHadWrites ||= summary.areWritesPossible;
    const found = [
      ...(this.#hasHadWrites ? [writesOf(summary, this.#self)] : []),
      ...problemsOf(summary),
      ...versionsOf(statuses),
      ...backupsOf(statuses),
    ];
    const before = this.#seen;
    this.#seen = new Map();
    for (const { subject, state, holdMs = 0, ...event } of found) {
      const last = this.#seen.get(subject) ?? before.get(subject);
      const seenMs = last?.state === state ? last.sinceMs : nowMs;
      // The clock may have been set back.
      const sinceMs = seenMs === null ? null : Math.min(seenMs, nowMs);
      const isDue = sinceMs !== null && nowMs - sinceMs >= holdMs;
      this.#seen.set(subject, { state, sinceMs: isDue ? null : sinceMs });
      if (!isDue) continue;
      this.#timeline.record({ ...event, change: { subject, state } }, sinceMs);
      if (state === 'open') this.#open.add(subject);
    }
    this.#resolve(statuses, nowMs);
  }

  /** A node that does not answer reports no problems, but it may still have them. */
  #resolve(statuses: readonly NodeStatus[], nowMs: number): void {
    for (const subject of this.#open) {
      if (this.#seen.has(subject)) continue;
      const [, code, list = ''] = subject.split(':');
      const nodes = list.split(',');
      const isSilent = (id: string): boolean =>
        this.#seen.has(`problem:unreachable:${id}`) && !statuses.some(({ node }) => node === id);
      if (nodes.some(isSilent)) continue;
      this.#open.delete(subject);
      const text = `Problem ${code} on ${nodes.join(', ')} is resolved`;
      const change = { subject, state: 'resolved' };
      this.#timeline.record({ kind: 'problem', level: 'info', text, change }, nowMs);
    }
  }
}

function writesOf({ areWritesPossible, reason }: ClusterSummary, self: string): Observation {
  const common = { kind: 'writes', subject: 'writes' } as const;
  if (areWritesPossible)
    return { ...common, level: 'info', state: 'possible', text: 'Writes are possible' };
  const text = `No writes are possible, as seen from ${self}: ${reason}`;
  return { ...common, level: 'error', state: 'impossible', text, holdMs: outageHoldMs };
}

function problemsOf({ problems }: ClusterSummary): Observation[] {
  return problems.map(({ code, nodes, text }) => ({
    kind: 'problem',
    level: 'warn',
    subject: `problem:${code}:${nodes.toSorted().join()}`,
    state: 'open',
    text: `Problem ${code} on ${nodes.join(', ')}: ${text}`,
    holdMs: problemHoldMs,
  }));
}

/** A node that waits for disk space does not know the version of its MySQL. */
function versionsOf(statuses: readonly NodeStatus[]): Observation[] {
  return statuses
    .filter(({ mysql }) => mysql.role !== waitingRole)
    .map((status) => {
      const { node, mysql } = status;
      const state = `binraft ${status.version}${mysql.version === '' ? '' : ` and MySQL ${mysql.version}`}`;
      const text = `${node} runs ${state}`;
      return { kind: 'version', level: 'info', subject: `version:${node}`, state, text };
    });
}

function backupsOf(statuses: readonly NodeStatus[]): Observation[] {
  return newestBackups(statuses).flatMap(({ target, report }) => {
    if (report === null || report.state === 'claiming') return [];
    const { writer, state, runsOn, index, provenAt } = report;
    const common = { kind: 'backup', level: 'info' } as const;
    const what = state === 'running' ? 'started' : `stopped at log index ${index}`;
    const text = `The backup ${target} ${what} on ${runsOn}`;
    const run = { ...common, subject: `backup:${target}`, state: `${writer} ${state}`, text };
    if (provenAt === null) return [run];
    const proven = `The backup ${target} passed its proof`;
    return [run, { ...common, subject: `proof:${target}`, state: provenAt, text: proven }];
  });
}
