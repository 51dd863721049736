import { assertNever } from '../../../base/assert.ts';
import { RepeatedCheck } from '../../../base/failing-checks.ts';
import type { BridgeParts } from './bridge-parts.ts';
import {
  type BetterNode,
  chooseReaction,
  type ServerCondition,
  type ServerFault,
  type ServerFinding,
  type Situation,
} from './core/reaction-policy.ts';
import { writableTerm } from './core/role-machine.ts';
import { type RoleInput, type RoleState, rebuildCauseOf } from './core/role-types.ts';

interface ReactionContext {
  readonly parts: Pick<BridgeParts, 'checks' | 'clock' | 'compareAll' | 'logger' | 'otherServers'>;
  readonly state: () => RoleState;
  readonly condition: () => ServerCondition;
  readonly feed: (input: RoleInput) => void;
  readonly transfer: (target: string) => Promise<unknown>;
  /** The server has crashed, or is about to be killed because it hangs. */
  readonly onFailure: (reason: string) => void;
}

const othersPollMs = 300;

/** The shell around the reaction policy: it gathers the situation, and carries out the choice. */
export class Reactions {
  readonly #check: RepeatedCheck;
  readonly #context: ReactionContext;
  #faultKind: ServerFault['kind'] | null = null;
  /** Time is counted in ticks, so that a pause of this process adds nothing. */
  #nowMs = 0;
  #faultMs = 0;
  /** Since when each node has been better off, in consecutive polls. The best comes first. */
  #betterSinceMs: ReadonlyMap<string, number> = new Map();
  #polledMs = Number.NEGATIVE_INFINITY;
  #isPolling = false;

  constructor(context: ReactionContext) {
    this.#context = context;
    this.#check = new RepeatedCheck('the monitoring of MySQL', 0, context.parts);
  }

  report(finding: ServerFinding): void {
    const { feed, onFailure, parts, transfer } = this.#context;
    const { reason } = finding;
    const situation = this.#situation();
    const reaction = chooseReaction(finding, situation);
    const isFailure = ['crashed', 'no-answer', 'commits-stuck'].includes(finding.kind);
    switch (reaction.kind) {
      case 'warn':
        if (finding.kind === 'housekeeping') this.#warn(reason);
        if (finding.kind === 'set-back') parts.logger.warn('settings-set-back', { reason });
        return;
      case 'compare':
        void parts.compareAll?.(reason);
        return;
      case 'switchover':
        void transfer(reaction.successor);
        return;
      case 'failover':
        if (isFailure && situation.role === 'primary') onFailure(reason);
        feed({ kind: 'failover-requested', reason, successor: reaction.successor });
        this.#betterSinceMs = new Map();
        return;
      case 'restart':
        if (isFailure) onFailure(reason);
        feed({ kind: finding.kind === 'crashed' ? 'server-exited' : 'server-unsafe', reason });
        return;
      case 'rebuild':
        feed({ kind: 'errant-found', ...rebuildCauseOf(reaction.cause) });
        return;
      default:
        assertNever(reaction);
    }
  }

  /** Decides again about a fault that lasts. A leader asks the others from the first sign on. */
  tick(tickMs: number): void {
    this.#nowMs += tickMs;
    const { fault, isUnwell, isDiskUnwell } = this.#context.condition();
    if (!isUnwell || this.#role === 'replica') this.#betterSinceMs = new Map();
    else void this.#pollOthers();
    const isNew = fault?.kind !== this.#faultKind;
    this.#faultKind = fault?.kind ?? null;
    this.#faultMs = isNew || isDiskUnwell ? 0 : this.#faultMs + tickMs;
    if (fault === null) return;
    if (isNew && fault.kind !== 'disk-fault')
      this.#context.parts.logger.warn('mysql-hangs', { reason: fault.reason });
    this.report(fault);
  }

  get #role(): Situation['role'] {
    const state = this.#context.state();
    if (writableTerm(state) !== null) return 'primary';
    return state.kind === 'catching-up' ? 'elected' : 'replica';
  }

  #situation(): Situation {
    return {
      role: this.#role,
      faultMs: this.#faultMs,
      better: this.#better(),
    };
  }

  #better(): BetterNode | null {
    const [id] = this.#betterSinceMs.keys();
    const forMs = this.#polledMs - Math.min(...this.#betterSinceMs.values());
    return id === undefined ? null : { id, forMs };
  }

  async #pollOthers(): Promise<void> {
    if (this.#isPolling || this.#nowMs - this.#polledMs < othersPollMs) return;
    this.#isPolling = true;
    const others = await this.#context.parts.otherServers();
    this.#isPolling = false;
    this.#polledMs = this.#nowMs;
    const sinceMs = (id: string): number => this.#betterSinceMs.get(id) ?? this.#polledMs;
    this.#betterSinceMs = new Map(
      others
        .flatMap(({ id, server }) => (server?.isHealthyStandby ? { ...server, id } : []))
        .toSorted(
          (one, other) =>
            one.rank - other.rank ||
            sinceMs(one.id) - sinceMs(other.id) ||
            other.appliedIndex - one.appliedIndex,
        )
        .map(({ id }) => [id, sinceMs(id)]),
    );
  }

  #warn(reason: string): void {
    if (this.#check.failed(reason))
      this.#context.parts.logger.warn('housekeeping-failed', { reason });
  }
}
