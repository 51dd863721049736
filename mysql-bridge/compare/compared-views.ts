import type { Clock } from '../../base/clock.ts';
import {
  type CompareAnswers,
  type ComparedNode,
  CompareError,
  type CompareFaultKind,
  type CompareName,
  type CompareRequest,
  compareMethod,
  type LogPoint,
} from './compare-protocol.ts';
import { type Answer, type CheckVerdict, judge, judgeByPrimary } from './core/judge.ts';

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
    readonly signal: AbortSignal;
  }) {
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
   * nodes are left, or none is primary for long.
   */
  async renew(): Promise<void> {
    let reason = 'no node is primary';
    let isBusy = false;
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      if (this.present.length < 2) break;
      try {
        await this.#open();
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
    }
    const few = 'fewer than two nodes can be compared';
    throw new CompareError('never', this.present.length < 2 ? few : reason);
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
    return await this.#each(this.present, (node) => node.ask(name, details));
  }

  async askPrimary<Name extends CompareName>(
    name: Name,
    details: CompareRequest<Name>['with'],
  ): Promise<CompareAnswers[Name]> {
    if (this.#primary === null) throw new CompareError('moment', 'no node is primary');
    return await this.#primary.ask(name, details);
  }

  async #open(): Promise<void> {
    const begun = await this.#each(this.present, (node) => this.#begin(node));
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
    await this.#each(followers, (node) => node.ask('join', place));
    this.#primary = primary;
    this.#place = place;
    this.#index = place.index;
    this.#openedMs = this.#clock.monotonicMs();
    this.#faults.clear();
  }

  async #begin(node: ComparedNode): Promise<CompareAnswers['begin']> {
    const begun = await node.ask('begin', {
      isBackground: this.#isBackground,
      method: compareMethod,
    });
    if (begun.method === compareMethod) return begun;
    await node.ask('end', {});
    throw new CompareError('never', `${node.id} runs an older version`);
  }

  /** All answers, or the first fault. A node that fails too often is left out from then on. */
  async #each<Result>(
    nodes: readonly ComparedNode[],
    ask: (node: ComparedNode) => Promise<Result>,
  ): Promise<readonly { readonly node: string; readonly answer: Result }[]> {
    const settled = await Promise.allSettled(nodes.map((node) => ask(node)));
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

  #blame(node: string, fault: CompareError): void {
    // About a table, not about a node: no view is open while nodes are gathered.
    if (this.#place !== null && fault.kind === 'never') return;
    if (this.#isBackground && fault.kind === 'busy') return;
    const faults = (this.#faults.get(node) ?? 0) + 1;
    this.#faults.set(node, faults);
    if (faults >= faultsMax[fault.kind]) this.#missing.set(node, fault.message);
  }
}
