import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { whileProgressing } from '../../../base/progress-deadline.ts';
import { CompareError, type CompareFaultKind } from '../../replication/repair/compare-error.ts';
import {
  type CompareAnswers,
  type ComparedNode,
  type CompareName,
  type CompareRequest,
  compareMethod,
  compareRevision,
  type LogPoint,
} from './compare-protocol.ts';
import { type Answer, type CheckVerdict, judge, judgeByPrimary } from './core/judge.ts';
import type { Pacer } from './pacer.ts';

/** Old row versions are kept for an open view. */
const viewMsMax = 5_000;
const pauseMs = 500;
const giveWayMs = 1_000;
/** How often a node may fail before the others go on without it. */
const faultsMax: Readonly<Record<CompareFaultKind, number>> = {
  never: 1,
  unreachable: 2,
  busy: 6,
  moment: 12,
};
const attemptsMax = 40;
/** A question may take any time, as long as some node makes progress within this one. */
const stallMs = scaledDeadline(60_000);

export interface NodeAnswer<Name extends CompareName> {
  readonly node: string;
  readonly answer: CompareAnswers[Name];
}

/** Views of all nodes' servers at one place of the log. */
export class ComparedViews {
  readonly #nodes: readonly ComparedNode[];
  readonly #clock: Clock;
  readonly #isBackground: boolean;
  readonly #isPrimaryRight: boolean;
  readonly #signal: AbortSignal;
  readonly #faults = new Map<string, number>();
  readonly #missing = new Map<string, string>();
  readonly #pacer: Pacer | undefined;
  /** The nodes that know every question of this version. */
  readonly #current = new Set<string>();
  #primary: ComparedNode | null = null;
  #place: LogPoint | null = null;
  #openedMs = 0;
  #index = 0;

  constructor(options: {
    readonly nodes: readonly ComparedNode[];
    readonly clock: Clock;
    /** Waits while a person compares. */
    readonly isBackground: boolean;
    /** Otherwise the majority of the nodes is right. */
    readonly isPrimaryRight: boolean;
    readonly pacer?: Pacer;
    readonly signal: AbortSignal;
  }) {
    this.#pacer = options.pacer;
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

  get present(): readonly ComparedNode[] {
    return this.#nodes.filter(({ id }) => !this.#missing.has(id));
  }

  /** Whether no node is of an earlier release; see `compareRevision`. */
  get areAllCurrent(): boolean {
    return this.present.every(({ id }) => this.#current.has(id));
  }

  /** What the servers have executed in the open views; null while there are none. */
  get gtids(): string | null {
    return this.#place?.gtids ?? null;
  }

  get primary(): string {
    return this.#primary?.id ?? '';
  }

  /** Of the newest views, open or not. */
  get index(): number {
    return this.#index;
  }

  /** Which of the nodes that gave these answers differ. */
  judge(answers: readonly Answer[]): CheckVerdict {
    const { primary } = this;
    if (this.#isPrimaryRight) return judgeByPrimary(answers, primary);
    return judge(answers, { primary, memberCount: this.#nodes.length });
  }

  /** Opens views unless there are some, and not for too long. */
  async ensure(): Promise<void> {
    const isYoung = this.#clock.monotonicMs() - this.#openedMs < viewMsMax;
    if (this.#place === null || !isYoung) await this.renew();
  }

  /**
   * Opens new views, at a later place if anything was committed since. Rejects when fewer than two
   * nodes are left, or none is primary for long. The replica `pinned` stays at that place.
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
      // However long a person's comparison takes: this one can wait.
      if (isGivingWay) attempt -= 1;
      await this.#clock.delay(isGivingWay ? giveWayMs : pauseMs, { signal: this.#signal });
      this.#pacer?.discount(this.#clock.monotonicMs() - begunMs);
    }
    const few = 'fewer than two nodes can be compared';
    throw new CompareError('never', this.present.length < 2 ? few : reason);
  }

  /** Runs `work` on open views, and again on new ones after a fault that may pass. */
  async persist<Result>(work: () => Promise<Result>, triesMax = 8): Promise<Result> {
    await this.ensure();
    for (let tries = 1; ; tries += 1) {
      try {
        return await work();
      } catch (thrown) {
        const mayPass = thrown instanceof CompareError && thrown.kind !== 'never';
        if (!mayPass || tries === triesMax) throw thrown;
      }
      await this.renew();
    }
  }

  async close(): Promise<void> {
    this.#place = null;
    // Who does not hear it ends by itself a little later.
    await Promise.allSettled(this.present.map((node) => node.ask('end', {})));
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

  async #open(pinned: string | undefined): Promise<void> {
    const begun = await this.#each(this.present, (node, stop) => this.#begin(node, stop));
    const leading = begun.filter(({ answer }) => answer.role === 'primary').map(({ node }) => node);
    const primary = this.#nodes.find(({ id }) => id === leading[0]);
    if (primary === undefined || leading.length > 1) {
      throw new CompareError('moment', `${leading.length} nodes are primary`);
    }
    const followers = this.present.filter((node) => node !== primary);
    const held = await this.#each(followers, (node) => node.ask('hold', {}));
    const behind = held.map(({ answer }) => answer.gtids);
    const [led] = await this.#each([primary], (node) => node.ask('lead', { behind }));
    if (led === undefined) throw new CompareError('moment', 'no node is primary');
    const place = led.answer;
    await this.#each(followers, (node) =>
      node.ask('join', { ...place, ...(node.id === pinned && { isPinned: true }) }),
    );
    this.#primary = primary;
    this.#place = place;
    this.#index = place.index;
    this.#openedMs = this.#clock.monotonicMs();
    this.#faults.clear();
  }

  async #begin(node: ComparedNode, stop: AbortSignal): Promise<CompareAnswers['begin']> {
    const request = { isBackground: this.#isBackground, method: compareMethod, isPolling: true };
    const begun = await node.ask('begin', request, stop);
    if ((begun.revision ?? 0) >= compareRevision) this.#current.add(node.id);
    else this.#current.delete(node.id);
    if (begun.method === compareMethod) return begun;
    await node.ask('end', {});
    throw new CompareError('never', `${node.id} runs an older version`);
  }

  /** All answers, or the first fault. A node that fails too often is left out from then on. */
  async #each<Result>(
    nodes: readonly ComparedNode[],
    ask: (node: ComparedNode, stop: AbortSignal) => Promise<Result>,
  ): Promise<readonly { readonly node: string; readonly answer: Result }[]> {
    const settled = await this.#settle(nodes, ask);
    const answers: { node: string; answer: Result }[] = [];
    let fault: CompareError | null = null;
    for (const [place, result] of settled.entries()) {
      const node = nodes[place]?.id ?? '';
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
    const all = nodes.map(async (node) => {
      const [result] = await Promise.allSettled([ask(node, stop.signal)]);
      results.set(node.id, result);
    });
    const work = new Map<string, number>();
    // The nodes that have answered are asked too, or they would close their idle views.
    const progress = async (): Promise<string> => {
      const polls = this.present.map(async (node) => {
        work.set(node.id, (await node.ask('progress', {})).work);
      });
      await Promise.allSettled(polls);
      return nodes.map(({ id }) => results.has(id) || work.get(id)).join();
    };
    await whileProgressing(Promise.all(all), { stallMs, progress, clock: this.#clock });
    const settled = nodes.map(({ id }): PromiseSettledResult<Result> => {
      const stalled = `${id} has made no progress for ${stallMs / 1000} s`;
      return (
        results.get(id) ?? { status: 'rejected', reason: new CompareError('unreachable', stalled) }
      );
    });
    if (results.size < nodes.length) stop.abort();
    return settled;
  }

  #blame(node: string, fault: CompareError): void {
    // About a table, not about a node: no view is open while nodes are gathered.
    if (this.#place !== null && fault.kind === 'never') return;
    if (this.#isBackground && fault.kind === 'busy') return;
    const faults = (this.#faults.get(node) ?? 0) + 1;
    this.#faults.set(node, faults);
    if (faults >= faultsMax[fault.kind]) this.#missing.set(node, fault.message);
  }
}
