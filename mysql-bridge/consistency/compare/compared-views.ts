import { AbsenceWait } from '../../../base/absence.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { whileProgressing } from '../../../base/progress-deadline.ts';
import { unlessAborted } from '../../../base/unless-aborted.ts';
import { currentRowFormat as rowFormat } from '../../formats/sql/row-text.ts';
import { CompareError, type CompareFaultKind } from '../repair/compare-error.ts';
import {
  type CheckTicket,
  type CompareAnswers,
  type ComparedNode,
  type CompareName,
  type CompareRequest,
  compareMethod,
  faultOf,
  isComparable,
  type LogPoint,
  librariesRevision,
} from './compare-protocol.ts';
import {
  type Answer,
  type CheckVerdict,
  classifyByMajority,
  classifyByPrimary,
} from './core/divergence.ts';
import { type ComparePhase, type LatePolicy, LateReplicas } from './late-replicas.ts';
import type { Pacer } from './pacer.ts';

/** Views are renewed after this long, because an open view prevents InnoDB's purge. */
const viewMsMax = 5_000;
const pauseMs = 500;
const giveWayMs = 1_000;
const urgentPauseMs = 50;
/** How often a node may fail before the others go on without it. */
const faultsMax: Readonly<Record<CompareFaultKind, number>> = {
  never: 1,
  unreachable: 2,
  busy: 6,
  moment: 12,
};
/** A comparison that leaves out late replicas is repeated, and loses no work before it begins. */
const earlyFaultsMax = 2;
const attemptsMax = 40;
/** A request may take any time, as long as some node makes progress within this interval. */
const stallMs = scaledDeadline(60_000);

export interface NodeAnswer<Name extends CompareName> {
  readonly node: string;
  readonly answer: CompareAnswers[Name];
}

/** Read views on the servers of all nodes, at the same log index. */
export class ComparedViews {
  readonly #nodes: readonly ComparedNode[];
  readonly #clock: Clock;
  readonly #isBackground: boolean;
  readonly #isPrimaryRight: boolean;
  readonly #signal: AbortSignal;
  readonly #faults = new Map<string, number>();
  readonly #missing = new Map<string, string>();
  readonly #pacer: Pacer | undefined;
  readonly #giveWayMs: number;
  readonly #revisions = new Map<string, number>();
  readonly #isYielding: boolean;
  readonly #isUrgent: () => boolean;
  readonly #kept = new Set<string>();
  readonly #late: LateReplicas | undefined;
  readonly #verifier: string | undefined;
  readonly #tickets = new Map<string, CheckTicket>();
  /** Null in the background, where a comparison is resumed or repeated instead. */
  #absence: AbsenceWait | null = null;
  #phase: ComparePhase = 'opening';
  #firstIndex: number | null = null;
  #primary: ComparedNode | null = null;
  #point: LogPoint | null = null;
  #openedMs = 0;
  #index = 0;

  constructor(options: {
    readonly nodes: readonly ComparedNode[];
    readonly clock: Clock;
    /** A background comparison waits while an operator's comparison runs. */
    readonly isBackground: boolean;
    /** Whether replicas are compared with the primary. Otherwise the majority is right. */
    readonly isPrimaryRight: boolean;
    /** See the request `begin`. */
    readonly isYielding?: boolean;
    readonly isUrgent?: () => boolean;
    /** Only verification has one. Without it, a slow replica is waited for. */
    readonly late?: LatePolicy;
    readonly pacer?: Pacer;
    /** The pause after a node was busy with another comparison. */
    readonly giveWayMs?: number;
    readonly signal: AbortSignal;
  }) {
    this.#giveWayMs = options.giveWayMs ?? giveWayMs;
    this.#pacer = options.pacer;
    this.#isYielding = options.isYielding ?? false;
    this.#isUrgent = options.isUrgent ?? (() => false);
    this.#late = options.late && new LateReplicas(options.late, options.clock);
    this.#verifier = options.late?.primary;
    this.#nodes = options.nodes;
    this.#clock = options.clock;
    this.#isBackground = options.isBackground;
    this.#isPrimaryRight = options.isPrimaryRight;
    this.#signal = options.signal;
  }

  /** Nodes that are not compared, and why. */
  get missing(): ReadonlyMap<string, string> {
    return this.#missing;
  }

  /** See the answer to `begin`. */
  get kept(): ReadonlySet<string> {
    return this.#kept;
  }

  get present(): readonly ComparedNode[] {
    return this.#nodes.filter(({ id }) => !this.#missing.has(id));
  }

  get hasLibraries(): boolean {
    return this.present.every(({ id }) => (this.#revisions.get(id) ?? 0) >= librariesRevision);
  }

  /** What the servers have executed in the open views; null while there are none. */
  get gtids(): string | null {
    return this.#point?.gtids ?? null;
  }

  get primary(): string {
    return this.#primary?.id ?? '';
  }

  /** The log index of the newest views, even if they are closed. */
  get index(): number {
    return this.#index;
  }

  /** Determines from these answers which nodes have diverged. */
  classify(answers: readonly Answer[]): CheckVerdict {
    const { primary } = this;
    if (this.#isPrimaryRight) return classifyByPrimary(answers, primary);
    return classifyByMajority(answers, { primary, memberCount: this.#nodes.length });
  }

  /** Opens new views unless recent ones are open. */
  async ensure(): Promise<void> {
    const isYoung = this.#clock.monotonicMs() - this.#openedMs < viewMsMax;
    if (this.#point === null || !isYoung) await this.renew();
  }

  /**
   * Opens new views at the current log index. Rejects if fewer than two nodes are left, or there is
   * no primary for too long. The replica `pinned` stays at that index.
   */
  async renew(pinned?: string): Promise<void> {
    let reason = 'no node is primary';
    let isBusy = false;
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      if (this.present.length < 2) break;
      const begunMs = this.#clock.monotonicMs();
      try {
        await this.#open(pinned);
        return;
      } catch (thrown) {
        if (!(thrown instanceof CompareError)) throw thrown;
        reason = thrown.message;
        isBusy = thrown.kind === 'busy';
      }
      await this.close();
      const isGivingWay = this.#isBackground && isBusy;
      // Waiting for an operator's comparison, or for an absent node, does not count as an attempt.
      if (isGivingWay || this.#absence?.mayRetry()) attempt -= 1;
      await this.#clock.delay(isGivingWay ? this.#busyPauseMs : pauseMs, { signal: this.#signal });
      this.#pacer?.discount(this.#clock.monotonicMs() - begunMs);
    }
    const few = 'fewer than two nodes can be compared';
    throw new CompareError('never', this.present.length < 2 ? few : reason);
  }

  /** Runs `work` on open views, and retries it on new ones after a transient fault. */
  async withRetries<Result>(work: () => Promise<Result>, triesMax = 8): Promise<Result> {
    await this.ensure();
    for (let tries = 1; ; tries += 1) {
      try {
        return await work();
      } catch (thrown) {
        const isTransient = thrown instanceof CompareError && thrown.kind !== 'never';
        if (!isTransient || tries === triesMax) throw thrown;
      }
      await this.renew();
    }
  }

  async close(): Promise<void> {
    this.#point = null;
    // A node that misses this request ends the comparison at its idle timeout.
    await Promise.allSettled(this.present.map((node) => node.ask('end', {})));
  }

  /** Tells each node that all data is equal. The primary is last, so that it finds no work left. */
  async announceEqual(): Promise<void> {
    const upTo = this.#firstIndex ?? 0;
    const rank = (node: ComparedNode): number => Number(node === this.#primary);
    for (const node of this.present.toSorted((left, right) => rank(left) - rank(right))) {
      const ticket = this.#tickets.get(node.id);
      if (ticket !== undefined) await faultOf(node.ask('checked', { upTo, ticket }));
    }
  }

  async askAll<Name extends CompareName>(
    name: Name,
    details: CompareRequest<Name>['with'],
  ): Promise<readonly NodeAnswer<Name>[]> {
    return await this.#each(this.present, (node, stop) => node.ask(name, details, stop));
  }

  async askPrimary<Name extends CompareName>(
    name: Name,
    details: CompareRequest<Name>['with'],
  ): Promise<CompareAnswers[Name]> {
    return await this.askNode(this.primary, name, details);
  }

  async askNode<Name extends CompareName>(
    id: string,
    name: Name,
    details: CompareRequest<Name>['with'],
  ): Promise<CompareAnswers[Name]> {
    const asked = this.#nodes.filter((node) => node.id === id);
    const [result] = await this.#settle(asked, (node, stop) => node.ask(name, details, stop));
    if (result === undefined) throw new CompareError('moment', 'no node is primary');
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }

  get #busyPauseMs(): number {
    return this.#isUrgent() ? urgentPauseMs : this.#giveWayMs;
  }

  async #open(pinned: string | undefined): Promise<void> {
    this.#phase = 'opening';
    const begun = await this.#each(this.present, (node, stop) => this.#begin(node, stop));
    const leading = begun.filter(({ answer }) => answer.role === 'primary').map(({ node }) => node);
    const primary = this.#nodes.find(({ id }) => id === leading[0]);
    if (primary === undefined || leading.length > 1) {
      throw new CompareError('moment', `${leading.length} nodes are primary`);
    }
    const followers = this.present.filter((node) => node !== primary);
    const held = await this.#each(followers, (node) => node.ask('hold', {}));
    const behind = held.map(({ answer }) => answer.gtids);
    const [led] = await this.#each([primary], (node) => node.ask('lead', { behind, rowFormat }));
    if (led === undefined) throw new CompareError('moment', 'no node is primary');
    const point = led.answer;
    await this.#each(followers, (node) =>
      node.ask('join', { ...point, rowFormat, ...(node.id === pinned && { isPinned: true }) }),
    );
    this.#primary = primary;
    this.#point = point;
    this.#index = point.index;
    this.#firstIndex ??= point.index;
    this.#phase = 'reading';
    this.#openedMs = this.#clock.monotonicMs();
    this.#faults.clear();
    if (!this.#isBackground) this.#absence ??= new AbsenceWait(this.#clock);
    this.#absence?.answered();
  }

  async #begin(node: ComparedNode, stop: AbortSignal): Promise<CompareAnswers['begin']> {
    const request = { isBackground: this.#isBackground, method: compareMethod };
    const precedence = {
      isYielding: this.#isYielding,
      isUrgent: this.#isUrgent(),
      verifier: this.#verifier,
    };
    const begun = await node.ask('begin', { ...request, ...precedence, isPolling: true }, stop);
    for (const id of begun.kept ?? []) this.#kept.add(id);
    if (begun.ticket && this.#firstIndex === null) this.#tickets.set(node.id, begun.ticket);
    this.#revisions.set(node.id, begun.revision);
    if (isComparable(begun)) return begun;
    await node.ask('end', {});
    throw new CompareError('never', `${node.id} runs another version of binraft`);
  }

  /**
   * Returns all answers, or throws the first fault. A node that fails too often is then left out.
   */
  async #each<Result>(
    nodes: readonly ComparedNode[],
    ask: (node: ComparedNode, stop: AbortSignal) => Promise<Result>,
  ): Promise<readonly { readonly node: string; readonly answer: Result }[]> {
    const settled = await this.#settle(nodes, ask);
    const answers: { node: string; answer: Result }[] = [];
    let fault: CompareError | null = null;
    for (const [at, result] of settled.entries()) {
      const node = nodes[at]?.id ?? '';
      if (result.status === 'fulfilled') {
        answers.push({ node, answer: result.value });
        continue;
      }
      if (!(result.reason instanceof CompareError)) throw result.reason;
      fault ??= result.reason;
      this.#blame(node, result.reason);
    }
    if (fault !== null) throw fault;
    return answers;
  }

  /** Waits for as long as a node that has not answered makes progress. */
  async #settle<Result>(
    nodes: readonly ComparedNode[],
    ask: (node: ComparedNode, stop: AbortSignal) => Promise<Result>,
  ): Promise<readonly PromiseSettledResult<Result>[]> {
    const stop = new AbortController();
    const results = new Map<string, PromiseSettledResult<Result>>();
    const requests = new Map(nodes.map((node) => [node.id, ask(node, stop.signal)]));
    const all = [...requests].map(async ([id, request]) => {
      const [result] = await Promise.allSettled([request]);
      results.set(id, result);
    });
    const answered = async (): Promise<void> => {
      const late =
        (await this.#late?.waitFor(requests, { phase: this.#phase, signal: stop.signal })) ?? [];
      if (late.length === 0) await Promise.all(all);
      for (const node of nodes.filter(({ id }) => late.includes(id))) this.#leaveOut(node);
    };
    const work = new Map<string, number>();
    // The nodes that have answered are asked too, or they would close their idle views.
    const progress = async (): Promise<string> => {
      const polls = this.present.map(async (node) => {
        work.set(node.id, (await node.ask('progress', {})).work);
      });
      await Promise.allSettled(polls);
      return nodes.map(({ id }) => results.has(id) || work.get(id)).join();
    };
    // A read of this node's own server ends only when the views are closed.
    const ended = unlessAborted(this.#signal, answered());
    await whileProgressing(ended, { stallMs, progress, clock: this.#clock }).catch((thrown) => {
      stop.abort();
      throw thrown;
    });
    const settled = nodes.map(({ id }): PromiseSettledResult<Result> => {
      const result = results.get(id);
      if (result !== undefined && !this.#missing.has(id)) return result;
      const why = this.#missing.get(id) ?? `${id} has made no progress for ${stallMs / 1000} s`;
      return { status: 'rejected', reason: new CompareError('unreachable', why) };
    });
    if (results.size < nodes.length) stop.abort();
    return settled;
  }

  #leaveOut(node: ComparedNode): void {
    this.#missing.set(node.id, `${node.id} is slower than the other nodes, and is compared later`);
    node.ask('end', {}).catch(endOnAssertion);
  }

  #blame(node: string, fault: CompareError): void {
    // While views are open, a permanent fault concerns a table and not the node.
    if (this.#point !== null && fault.kind === 'never') return;
    if (this.#isBackground && fault.kind === 'busy') return;
    if (fault.kind !== 'never' && this.#absence?.mayRetry()) return;
    const faults = (this.#faults.get(node) ?? 0) + 1;
    this.#faults.set(node, faults);
    const isEarly = this.#late !== undefined && this.#firstIndex === null;
    if (faults >= faultsMax[fault.kind] || (isEarly && faults >= earlyFaultsMax))
      this.#missing.set(node, fault.message);
  }
}
