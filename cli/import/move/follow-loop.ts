import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { poll } from '../../../base/poll.ts';
import type { SnapshotComparison } from '../compare/compare-snapshots.ts';
import type { SourceState } from '../core/cutover-checks.ts';
import { OldServer } from '../old-server.ts';
import { ImportReport } from '../report.ts';
import { carryOutCutover } from './carry-out-cutover.ts';
import { CutoverRequest } from './cutover-request.ts';
import type { Following } from './following.ts';
import { printComparison } from './live-comparison.ts';
import { reportLag } from './move-record.ts';
import { readSourceState } from './source-state.ts';
import { until } from './step-runner.ts';

export const reportEveryMs = 5000;
const answerEveryMs = 200;
const sourceEveryMs = 500;
const lagEveryMs = 10_000;
const compareAgainMs = 60_000;
const nearSeconds = 5;
const sourceTimeoutMs = scaledDeadline(10_000);

/** Follows the source and compares it, until a cutover has moved the writes to the cluster. */
export class FollowLoop {
  readonly #following: Following;
  readonly #dueMs = { source: 0, lag: 0, comparison: 0 };
  /** The latest line about each subject. */
  readonly #said = new Map<string, string>();
  /** The result of the current pass has not been printed yet. */
  #isComparing = false;
  #server: OldServer | null = null;

  constructor(following: Following) {
    this.#following = following;
  }

  async run(): Promise<SnapshotComparison> {
    const following = this.#following;
    const { cluster, clock } = following.options;
    using tasks = new DisposableStack();
    tasks.defer(() => this.#closeServer());
    await CutoverRequest.dropAnswered(cluster);
    // The loop itself reports a cluster that stays down.
    tasks.defer(
      poll(clock, { everyMs: reportEveryMs }, () =>
        reportLag(cluster, following.lag?.seconds ?? null).catch(() => undefined),
      ),
    );
    for (;;) {
      await following.applyRound();
      const request = await CutoverRequest.find(cluster);
      const compared = request && (await this.#answer(request));
      if (compared !== null) return compared;
      await this.#watchSource();
      this.#showLag();
      this.#showMissing();
      await this.#compare();
    }
  }

  async #answer(request: CutoverRequest): Promise<SnapshotComparison | null> {
    const { clock, terminal } = this.#following.options;
    const stop = poll(clock, { everyMs: answerEveryMs }, () =>
      request.flush().catch(() => undefined),
    );
    let compared: SnapshotComparison | null;
    try {
      compared = await carryOutCutover(this.#following, request);
    } catch (thrown) {
      endOnAssertion(thrown);
      const code =
        (['CUTOVER_UNDONE', 'CUTOVER_INTERRUPTED'] as const).find(
          (one) => one === codeOf(thrown),
        ) ?? 'CUTOVER_REFUSED';
      await request.end({ code, message: messageOf(thrown) });
      // A way back may be running, which would return every followed change to the source.
      if (code === 'CUTOVER_INTERRUPTED') throw thrown;
      terminal.line(`No cutover: ${messageOf(thrown)}`);
      return null;
    } finally {
      stop();
      this.#isComparing = false;
    }
    await request.end('done');
    return compared;
  }

  /** A backup script or a failover tool may make the source read-only, so that ends no move. */
  async #watchSource(): Promise<void> {
    const source = this.#isDue('source', sourceEveryMs) ? await this.#readSource() : null;
    if (source === null) return;
    await this.#following.noteSource(source);
    if (source.isSuperReadOnly)
      this.#say(
        'read-only',
        'The source is read-only, and following continues until binraft cutover --source-is-stopped --no-way-back',
      );
    else if (this.#said.has('read-only'))
      this.#say('read-only', 'The source is writable again, so following continues');
  }

  /** Null if the source does not answer, which the follower reports. */
  async #readSource(): Promise<SourceState | null> {
    try {
      const server = this.#server ?? (await OldServer.open(this.#following.options.address));
      this.#server = server;
      return await readSourceState(
        until(AbortSignal.timeout(sourceTimeoutMs), (sql) => server.query(sql)),
      );
    } catch (thrown) {
      endOnAssertion(thrown);
      this.#closeServer();
      return null;
    }
  }

  #closeServer(): void {
    this.#server?.[Symbol.dispose]();
    this.#server = null;
  }

  #showLag(): void {
    const { lag } = this.#following;
    if (lag === null) return;
    if (this.#isDue('lag', lagEveryMs))
      this.#say(
        'lag',
        `following: ${(lag.bytes / 1e6).toFixed(1)} MB of its binlog behind (${Math.round(lag.seconds)} s)`,
      );
    if (lag.seconds <= nearSeconds)
      this.#say(
        'near',
        'The cluster follows within seconds. To move the writes to it, run binraft cutover',
      );
  }

  #showMissing(): void {
    for (const { kind, what, why } of this.#following.options.follower.findings.all)
      if (kind === 'missing')
        this.#say(`${what} ${why}`, `Warning: ${what} is not imported: ${why}`);
  }

  /** Compares once when the cluster has caught up, so that a difference is known early. */
  async #compare(): Promise<void> {
    const {
      comparison,
      options: { terminal },
    } = this.#following;
    const { state } = comparison;
    if (state.kind === 'running') terminal.progress('comparing', state.share);
    else if (state.kind === 'done') {
      if (this.#isComparing) printComparison(state.data, new ImportReport(terminal));
      if (state.writers.finding !== null) this.#say('writers', `Warning: ${state.writers.finding}`);
    } else if (this.#isComparing) terminal.line(`The comparison will be repeated: ${state.reason}`);
    this.#isComparing = state.kind === 'running';
    if (
      state.kind !== 'unfinished' ||
      !this.#said.has('near') ||
      !this.#isDue('comparison', compareAgainMs)
    )
      return;
    this.#isComparing = true;
    await comparison.beginPass();
  }

  #isDue(task: 'source' | 'lag' | 'comparison', everyMs: number): boolean {
    const nowMs = this.#following.options.clock.monotonicMs();
    if (nowMs < this.#dueMs[task]) return false;
    this.#dueMs[task] = nowMs + everyMs;
    return true;
  }

  #say(subject: string, line: string): void {
    if (this.#said.get(subject) !== line) this.#following.options.terminal.line(line);
    this.#said.set(subject, line);
  }
}
