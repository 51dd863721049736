import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { BackupRecord, BackupRecordFile } from './backup-records.ts';
import type { BackupReport, WatchedBackup } from './status/backup-report.ts';

/** A lease ends when its holder has not reported for so long. */
export const backupLeaseMs: number = scaledDeadline(10_000);
/** A process reports every few seconds. While its state stays the same, few reports are saved. */
const saveMs = 30_000;
const targetsMax = 32;
/** Half an hour of reports. A longer lag is measured more coarsely. */
const samplesMax = 1000;

/** This node's commit index at one moment. */
interface CommitSample {
  readonly index: number;
  readonly atMs: number;
}

interface Lease extends BackupRecord {
  /** The samples that the backup has not reached yet, oldest first. */
  readonly pending?: readonly CommitSample[];
}

export type LeaseAnswer =
  { readonly outcome: 'granted' } | { readonly outcome: 'held'; readonly holder: BackupReport };

/**
 * The backup processes that report to this node, one for each target. The lease keeps a second
 * process from starting. It is not what protects the backup: a process that has lost its lease is
 * stopped by the store. A target is remembered until somebody calls `forget`.
 */
export class BackupLeases {
  readonly #clock: Clock;
  readonly #configuredTarget: string | null;
  readonly #startedMs: number;
  readonly #leases = new Map<string, Lease>();
  readonly #file: BackupRecordFile | undefined;
  #savedMs = Number.NEGATIVE_INFINITY;

  /** `configuredTarget` is the one in `node.yaml`, which is late even if nobody ever reports. */
  constructor(clock: Clock, configuredTarget: string | null, file?: BackupRecordFile) {
    this.#file = file;
    this.#clock = clock;
    this.#configuredTarget = configuredTarget;
    this.#startedMs = clock.monotonicMs();
  }

  /** Reads the targets that were known before a restart. Call it before `take`. */
  async load(): Promise<void> {
    for (const record of (await this.#file?.load()) ?? [])
      if (record.report.target !== this.#configuredTarget)
        this.#leases.set(record.report.target, record);
  }

  /**
   * Grants or renews the lease of the process that reports, unless another process holds it. The
   * backup's lag counts from the last report at which `commitIndex` was what the backup has now.
   */
  take(report: BackupReport, commitIndex = 0): LeaseAnswer {
    const nowMs = this.#clock.monotonicMs();
    const related = [...this.#leases.values()].filter(
      ({ report: other }) => other.target === report.target || other.writer === report.replaces,
    );
    const holder = related.find((lease) => excludes(lease, report, nowMs));
    if (holder !== undefined) return { outcome: 'held', holder: holder.report };
    const before = this.#leases.get(report.target);
    for (const lease of related) this.#leases.delete(lease.report.target);
    const { completeUntil } = report;
    const hasAdvanced = completeUntil !== null && completeUntil !== before?.report.completeUntil;
    const firstMs = report.target === this.#configuredTarget ? this.#startedMs : nowMs;
    const samples = [...thinned(before?.pending ?? []), { index: commitIndex, atMs: nowMs }];
    const reached = hasAdvanced ? samples.findLastIndex(({ index }) => index <= report.index) : -1;
    const advancedMs = samples[reached]?.atMs ?? before?.advancedMs ?? firstMs;
    const pending = samples.slice(reached + 1);
    this.#leases.set(report.target, { report, heardMs: nowMs, advancedMs, pending });
    const [oldest] = this.#leases.keys();
    if (this.#leases.size > targetsMax && oldest !== undefined) this.#leases.delete(oldest);
    const isDue = report.state !== before?.report.state || nowMs - this.#savedMs >= saveMs;
    if (isDue && report.target !== this.#configuredTarget) void this.#save();
    return { outcome: 'granted' };
  }

  /** Ends the alerts about a target. Null if that is done; otherwise the reason why it is not. */
  async forget(target: string): Promise<string | null> {
    if (target === this.#configuredTarget)
      return 'its node.yaml names this backup: remove the setting, and restart the node';
    const lease = this.#leases.get(target);
    if (lease !== undefined && isLive(lease, this.#clock.monotonicMs()))
      return `the backup is running on ${lease.report.runsOn}: stop it first`;
    this.#leases.delete(target);
    await this.#save();
    return null;
  }

  status(): readonly WatchedBackup[] {
    const nowMs = this.#clock.monotonicMs();
    const since = (ms: number): number => Math.round(nowMs - ms);
    const configured = this.#configuredTarget;
    const reported = [...this.#leases.values()].map(({ report, heardMs, advancedMs }) => {
      const { target, isFollowed, state, failure } = report;
      const isStoppedByHand = state === 'stopped' && failure === null;
      const isDue = target === configured || (isFollowed && !isStoppedByHand);
      const ageMs = since(advancedMs);
      return { target, report, silentMs: since(heardMs), ageMs, lagMs: isDue ? ageMs : null };
    });
    if (configured === null || this.#leases.has(configured)) return reported;
    const uptimeMs = since(this.#startedMs);
    return [...reported, { target: configured, report: null, silentMs: uptimeMs, lagMs: uptimeMs }];
  }

  /** The target of `node.yaml` is left out, so that it is forgotten with that setting. */
  async #save(): Promise<void> {
    this.#savedMs = this.#clock.monotonicMs();
    await this.#file?.save(
      [...this.#leases.values()].filter(({ report }) => report.target !== this.#configuredTarget),
    );
  }
}

function thinned(samples: readonly CommitSample[]): readonly CommitSample[] {
  return samples.length < samplesMax ? samples : samples.filter((_, at) => at % 2 === 0);
}

function isLive({ report, heardMs }: BackupRecord, nowMs: number): boolean {
  return report.state !== 'stopped' && nowMs - heardMs < backupLeaseMs;
}

/** A claim that was granted only by some nodes gives way to a process that is running. */
function excludes(lease: BackupRecord, report: BackupReport, nowMs: number): boolean {
  const holder = lease.report;
  const givesWay = holder.state === 'claiming' && report.state === 'running';
  return isLive(lease, nowMs) && holder.writer !== report.writer && !givesWay;
}
