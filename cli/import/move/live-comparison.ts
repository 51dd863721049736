import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { FoundPorts } from '../../changes/find-ports.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import { compareSnapshots, type SnapshotComparison } from '../compare/compare-snapshots.ts';
import { labelOf } from '../core/stored-definition.ts';
import type { Follower } from '../follow/follower.ts';
import { OldServer, type OldServerAddress } from '../old-server.ts';
import type { ImportReport } from '../report.ts';
import { openClusterSnapshot, openSourceSnapshot } from '../snapshot/open-snapshot.ts';
import type { WriteWatch } from '../watch/write-watch.ts';
import { OtherWriters } from './other-writers.ts';
import { executedGtids, type RunSql } from './sql.ts';

export interface LiveComparisonOptions {
  readonly address: OldServerAddress;
  /** The schemas that the command line names; empty for a whole server. */
  readonly named: readonly string[];
  readonly target: ImportTarget;
  readonly cluster: RunSql;
  readonly ports: FoundPorts;
  /** Returns the labels of the objects that are left out. */
  readonly uncompared: () => ReadonlySet<string>;
  readonly follower: Follower;
  readonly isLowerCase: boolean;
  readonly watch: Pick<WriteWatch, 'accept'>;
  readonly clock: Clock;
}

export type ComparisonState =
  | { readonly kind: 'running'; readonly share: number }
  /** It needs another pass. */
  | { readonly kind: 'unfinished'; readonly reason: string }
  | { readonly kind: 'done'; readonly data: SnapshotComparison; readonly writers: OtherWriters };

/**
 * Compares a source that takes writes with the cluster. Following pauses only until both sides
 * have a snapshot at the same position, and continues while the snapshots are read.
 */
export class LiveComparison implements Disposable {
  readonly #options: LiveComparisonOptions;
  readonly #stop = new AbortController();
  #state: ComparisonState = { kind: 'unfinished', reason: 'it has not begun' };
  #snapshots = new DisposableStack();
  #writers: OtherWriters | null = null;
  /** The result of the passes so far. */
  #data: SnapshotComparison | null = null;
  /** What a pass has found before a lost connection ended it. */
  readonly #equalRows = new Map<string, number>();
  #unverified = 0;

  constructor(options: LiveComparisonOptions) {
    this.#options = options;
  }

  get state(): ComparisonState {
    return this.#state;
  }

  /** False after a difference, a stray write, a schema change, or a failover of the source. */
  get isReusable(): boolean {
    const isEqual = (this.#data?.differences.length ?? 0) === 0;
    return (
      isEqual && !this.#writers?.finding && this.#options.follower.unverified === this.#unverified
    );
  }

  /**
   * Returns when the snapshots are open. A later pass reads only what the earlier ones could not.
   */
  async beginPass(): Promise<void> {
    this.#state = { kind: 'running', share: 0 };
    this.#snapshots = new DisposableStack();
    await this.#beginPass().catch((thrown) => this.#fail(thrown));
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    this.#snapshots.dispose();
    this.#writers?.[Symbol.dispose]();
  }

  async #beginPass(): Promise<void> {
    const { address, named, target, follower, clock, ports, isLowerCase } = this.#options;
    using server = await OldServer.open(address);
    const source = this.#snapshots.use(await openSourceSnapshot(server, { schemas: named, clock }));
    if (!(await follower.applyUntil(source.place))) throw new Error('the source has failed over');
    if (!this.isReusable) this.#equalRows.clear();
    if (this.#data === null && this.#equalRows.size === 0) {
      this.#unverified = follower.unverified;
      this.#writers?.[Symbol.dispose]();
      this.#writers = null;
    }
    this.#writers ??= new OtherWriters({
      after: await executedGtids(this.#options.cluster),
      schemas: () => ({ kind: 'only', names: follower.schemas, isLowerCase }),
      binlog: ports.binlog,
      clock,
    });
    const writers = this.#writers;
    const cluster = this.#snapshots.use(await openClusterSnapshot(target, source.schemas));
    const decided = source.definitions
      .map(labelOf)
      .filter((what) => this.#data?.undecided.includes(what) === false);
    compareSnapshots({
      source,
      cluster,
      skipped: new Set([...this.#options.uncompared(), ...decided]),
      equalRows: this.#equalRows,
      signal: this.#stop.signal,
      onProgress: (share) => {
        this.#state = { kind: 'running', share };
      },
    }).then(
      (pass) => this.#endPass(pass, writers),
      (thrown) => this.#fail(thrown),
    );
  }

  #endPass(pass: SnapshotComparison, writers: OtherWriters): void {
    this.#snapshots.dispose();
    this.#equalRows.clear();
    const earlier = this.#data;
    const data =
      earlier === null
        ? pass
        : {
            undecided: pass.undecided,
            rows: earlier.rows + pass.rows,
            differences: [...earlier.differences, ...pass.differences],
            evidence: [
              ...earlier.evidence,
              ...pass.evidence.map((line) => `after a schema change, ${line}`),
            ],
          };
    this.#data = data;
    const { watch, follower, uncompared } = this.#options;
    if (data.undecided.length + data.differences.length + uncompared().size === 0)
      watch.accept(follower.schemas, writers.after);
    const reason = `${data.undecided.join(', ')} was altered meanwhile`;
    this.#state =
      data.undecided.length === 0
        ? { kind: 'done', data, writers }
        : { kind: 'unfinished', reason };
  }

  #fail(thrown: unknown): void {
    endOnAssertion(thrown);
    this.#snapshots.dispose();
    this.#state = { kind: 'unfinished', reason: messageOf(thrown) };
  }
}

export function printComparison(
  { differences, evidence }: SnapshotComparison,
  report: ImportReport,
): void {
  if (differences.length === 0) report.field('Compared', ...evidence);
  else report.findings(differences, 'Differences');
}
