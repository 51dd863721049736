import type { ClusterSummary } from '../../cluster/status/cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from '../../cluster/status/node-status.ts';
import type { ClusterSessions } from '../../cluster/status/session-report.ts';
import type { ClusterSample, SampleList } from '../../cluster/timeline/samples.ts';
import type { ClusterTimeline, TimelineEvent } from '../../cluster/timeline/timeline-event.ts';
import { ask, type PageLogin } from './api.ts';
import { scaledDeadline } from './deadline.ts';

export type SummarizedCluster = ClusterStatus & { readonly summary: ClusterSummary };

/** An answer, and when it arrived on the browser's clock. */
export interface Received<Value> {
  readonly value: Value;
  readonly atMs: number;
}

const pauseMs = 2000;
/** A pause, and the time for which a node waits for a member that does not answer. */
const currentMsMax = pauseMs + scaledDeadline(5000);
const eventsMax = 2000;
const samplesMax = 900;

/** Everything that the page knows. It polls the node while the page is visible. */
export class PageStore {
  login: PageLogin | null = null;
  cluster: Received<SummarizedCluster> | null = null;
  /** Why the last request for the status failed; null if it did not. */
  failure: { readonly kind: string; readonly reason: string } | null = null;
  /** The last status of each node, which is kept when the node stops answering. */
  readonly lastStatus: Map<string, Received<NodeStatus>> = new Map();
  /** Oldest first. */
  events: readonly TimelineEvent[] = [];
  history: Received<ClusterTimeline> | null = null;
  samples: readonly ClusterSample[] = [];
  sessions: Received<ClusterSessions> | null = null;
  readonly #onChange: () => void;
  #clockOffsetMs = 0;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** The time on the node's clock, which need not agree with the browser's. */
  get nowMs(): number {
    return Date.now() + this.#clockOffsetMs;
  }

  /** Whether an answer may be shown as the present state. */
  isCurrent(received: Received<unknown> | null): boolean {
    if (received === null || this.failure !== null) return false;
    return Math.abs(Date.now() - received.atMs) <= currentMsMax;
  }

  start(): void {
    void this.#repeat(() => this.readCluster());
    void this.#repeat(() => this.#readHistory());
    void this.#repeat(() => this.#readSamples());
    void this.#repeat(() => this.#readSessions());
    // Data gets old also while no request ends.
    setInterval(this.#onChange, 1000);
    document.addEventListener('visibilitychange', this.#onChange);
  }

  /** Resolves with why the login was refused, or with null. */
  async signIn(login: PageLogin): Promise<string | null> {
    const reply = await ask<ClusterSessions>('cluster/sessions', login);
    if (reply.kind === 'unauthorized') return 'The user name or the password is wrong.';
    if (reply.kind !== 'answered') return `The login failed: ${reply.reason}.`;
    this.login = login;
    this.sessions = { value: reply.answer, atMs: Date.now() };
    await this.readCluster();
    this.#onChange();
    return null;
  }

  signOut(): void {
    this.login = null;
    this.sessions = null;
    this.#onChange();
  }

  async readCluster(): Promise<void> {
    const reply = await this.#read<SummarizedCluster>('cluster');
    this.failure = reply.kind === 'answered' ? null : reply;
    if (reply.kind !== 'answered') return;
    const atMs = Date.now();
    this.cluster = { value: reply.answer, atMs };
    for (const member of reply.answer.nodes) {
      if (member.kind === 'reached') this.lastStatus.set(member.id, { value: member.status, atMs });
    }
  }

  async #readHistory(): Promise<void> {
    const after = encodeURIComponent(this.history?.value.cursor ?? '');
    const reply = await this.#read<ClusterTimeline>(`cluster/history?after=${after}`);
    if (reply.kind !== 'answered') return;
    const { events, cursor } = reply.answer;
    // A node that has restarted answers with everything that it has.
    const isSameRun = cursor.split('.')[0] === this.history?.value.cursor.split('.')[0];
    this.history = { value: reply.answer, atMs: Date.now() };
    if (isSameRun && events.length === 0) return;
    this.events = [...(isSameRun ? this.events : []), ...events]
      .sort((left, right) => Date.parse(left.at) - Date.parse(right.at))
      .slice(-eventsMax);
  }

  async #readSamples(): Promise<void> {
    const after = this.samples.at(-1)?.atMs ?? 0;
    const reply = await this.#read<SampleList>(`cluster/samples?after=${after}`);
    if (reply.kind !== 'answered') return;
    const { nowMs, samples } = reply.answer;
    this.#clockOffsetMs = nowMs - Date.now();
    // The node's clock may have been set back.
    const kept = [...this.samples, ...samples].filter(({ atMs }) => atMs <= nowMs);
    this.samples = kept.sort((left, right) => left.atMs - right.atMs).slice(-samplesMax);
  }

  async #readSessions(): Promise<void> {
    if (this.login === null) return;
    const reply = await this.#read<ClusterSessions>('cluster/sessions');
    if (reply.kind === 'answered' && this.login !== null)
      this.sessions = { value: reply.answer, atMs: Date.now() };
  }

  /** Forgets a password that was changed, because repeated wrong attempts throttle the address. */
  async #read<Answer>(path: string): ReturnType<typeof ask<Answer>> {
    const { login } = this;
    const reply = await ask<Answer>(path, login);
    if (reply.kind === 'unauthorized' && login !== null && login === this.login) this.signOut();
    return reply;
  }

  async #repeat(read: () => Promise<void>): Promise<void> {
    for (;;) {
      if (document.hidden) await untilVisible();
      await read();
      this.#onChange();
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}

function untilVisible(): Promise<unknown> {
  return new Promise((resolve) =>
    document.addEventListener('visibilitychange', resolve, { once: true }),
  );
}
