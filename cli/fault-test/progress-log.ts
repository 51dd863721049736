import type { Style } from '../../base/paint.ts';
import { paintOf } from '../../base/paint.ts';
import type { Terminal } from '../text/terminal.ts';
import type { LeaderPoller } from './leader-poller.ts';
import type { RunningLoad } from './load/load.ts';
import { clockText, countText } from './report/summary.ts';

export interface ProgressSources {
  readonly terminal: Terminal;
  readonly load: Pick<RunningLoad, 'originMs' | 'counts'>;
  /** `performance.now()` at the planned end. */
  readonly endMs: number;
  readonly poller?: Pick<LeaderPoller, 'latest'>;
}

const pollMs = 500;
const totalsEveryMs = 10_000;
/** Clients report twice a second, so a shorter silence need not be a pause. */
const stallMs = 2_000;

/** Prints faults, new primaries and long pauses as they happen, and the totals in between. */
export class ProgressLog implements Disposable {
  readonly #sources: ProgressSources;
  readonly #timer = setInterval(() => this.#poll(), pollMs);
  #totalsAtMs = performance.now();
  #lastWrite = { count: 0, atMs: performance.now() };
  #isStalled = false;
  #primary: string | null = null;

  constructor(sources: ProgressSources) {
    this.#sources = sources;
  }

  /** The time in front of the text is that of the report's timeline. */
  line(text: string, style?: Style): void {
    const { terminal, load } = this.#sources;
    const line = `${clockText(performance.now() - load.originMs).padStart(5)}  ${text}`;
    terminal.line(style === undefined ? line : paintOf(terminal.hasColours)(style, line));
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #poll(): void {
    const { load, poller, endMs } = this.#sources;
    const nowMs = performance.now();
    const { ok, writes } = load.counts();
    const primary = poller?.latest?.leader ?? this.#primary;
    if (primary !== this.#primary) this.line(`${primary} is the primary`);
    this.#primary = primary;
    this.#reportPause(writes, nowMs);
    if (nowMs - this.#totalsAtMs < totalsEveryMs) return;
    this.#totalsAtMs = nowMs;
    const left = endMs > nowMs ? `, about ${clockText(endMs - nowMs)} left` : '';
    this.line(
      `… ${countText(writes)} writes and ${countText(ok - writes)} reads so far${left}`,
      'dim',
    );
  }

  #reportPause(count: number, nowMs: number): void {
    if (count > this.#lastWrite.count) this.#lastWrite = { count, atMs: nowMs };
    const isStalled = nowMs - this.#lastWrite.atMs >= stallMs;
    if (isStalled === this.#isStalled) return;
    this.#isStalled = isStalled;
    if (isStalled) this.line(`No write has been acknowledged for ${stallMs / 1000} s`, 'yellow');
    else this.line('Writes are acknowledged again');
  }
}
