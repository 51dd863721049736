import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import type { BackupReport, WatchedBackup } from './status/backup-report.ts';

/** A lease ends when its holder has not reported for so long. */
export const backupLeaseMs: number = scaledDeadline(10_000);
/** A target that `node.yaml` does not name is forgotten after so long without a report. */
const memoryMs = 7 * 24 * 3_600_000;
const targetsMax = 32;

export type LeaseAnswer =
  | { readonly outcome: 'granted' }
  | { readonly outcome: 'held'; readonly holder: BackupReport };

interface Lease {
  readonly report: BackupReport;
  readonly heardMs: number;
  /**
   * When `completeUntil` last advanced. Only this node's clock is used, so skew does not matter.
   */
  readonly advancedMs: number;
}

/**
 * The backup processes that report to this node, one for each target. The lease keeps a second
 * process from starting. It is not what protects the archive: a process that has lost its lease is
 * stopped by the writer id in `archive.json`.
 */
export class BackupLeases {
  readonly #clock: Clock;
  readonly #configuredTarget: string | null;
  readonly #startedMs: number;
  readonly #leases = new Map<string, Lease>();

  /** `configuredTarget` is the one in `node.yaml`, which is late even if nobody ever reports. */
  constructor(clock: Clock, configuredTarget: string | null) {
    this.#clock = clock;
    this.#configuredTarget = configuredTarget;
    this.#startedMs = clock.monotonicMs();
  }

  /** Grants or renews the lease of the process that reports, unless another process holds it. */
  take(report: BackupReport): LeaseAnswer {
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
    const advancedMs = hasAdvanced ? nowMs : (before?.advancedMs ?? firstMs);
    this.#leases.set(report.target, { report, heardMs: nowMs, advancedMs });
    const [oldest] = this.#leases.keys();
    if (this.#leases.size > targetsMax && oldest !== undefined) this.#leases.delete(oldest);
    return { outcome: 'granted' };
  }

  status(): readonly WatchedBackup[] {
    const nowMs = this.#clock.monotonicMs();
    const since = (ms: number): number => Math.round(nowMs - ms);
    const configured = this.#configuredTarget;
    const reported = [...this.#leases.values()].flatMap(({ report, heardMs, advancedMs }) => {
      const { target, isFollowed, state, failure } = report;
      if (target !== configured && since(heardMs) > memoryMs) return [];
      const isStoppedByHand = state === 'stopped' && failure === null;
      const isDue = target === configured || (isFollowed && !isStoppedByHand);
      return { target, report, silentMs: since(heardMs), lagMs: isDue ? since(advancedMs) : null };
    });
    if (configured === null || this.#leases.has(configured)) return reported;
    const uptimeMs = since(this.#startedMs);
    return [...reported, { target: configured, report: null, silentMs: uptimeMs, lagMs: uptimeMs }];
  }
}

/** A claim that was granted only by some nodes gives way to a process that is running. */
function excludes(
  { report: holder, heardMs }: Lease,
  report: BackupReport,
  nowMs: number,
): boolean {
  const isLive = holder.state !== 'stopped' && nowMs - heardMs < backupLeaseMs;
  const givesWay = holder.state === 'claiming' && report.state === 'running';
  return isLive && holder.writer !== report.writer && !givesWay;
}
