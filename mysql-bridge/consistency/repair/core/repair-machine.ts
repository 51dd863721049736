import { assertNever } from '../../../../base/assert.ts';
import type { RebuildCause } from '../../../replication/role/core/role-types.ts';
import { rereadEveryMs } from './damage-machine.ts';
import type { Symptom } from './damage-types.ts';
import { compareDataStates } from './data-states.ts';
import { LastCopy } from './last-copy.ts';
import { mayDeleteFirst, patienceMs, type RebuildStage, rebuildTurn } from './rebuild-turn.ts';
import { planRepair, primaryOf, type RepairPlan } from './repair-plan.ts';
import type {
  PendingReseed,
  RepairCause,
  RepairEffect,
  RepairFacts,
  RepairInput,
  RepairState,
  RepairStatus,
} from './repair-types.ts';

/** Each attempt at a switchover holds the statements of clients. */
const handOverEveryMs = 20_000;
/** A symptom that all nodes share does not show on each in the same instant. */
const aloneMsMin = 5000;
/** Nor does it end so: after a `DROP TABLE`, each node must first read its tables again. */
const aloneAgainMsMin = 1.5 * rereadEveryMs;

type Causes = {
  [Kind in RepairCause['kind']]?: Extract<RepairCause, { readonly kind: Kind }> | undefined;
};

/**
 * Decides whether and when this node's data is replaced. It is pure: `step` takes an input and
 * returns effects.
 *
 * It marks a server for rebuild only if all of this holds in one poll:
 * - The server is not writable, and `planRepair` knows of better data.
 * - That data is on this node, as a verified copy or as the whole log, and there is enough free
 *   space. Or there is enough space only without the old data, and two other servers run.
 * - This node claimed its turn before it polled the others, and none of them is being rebuilt.
 */
export class RepairMachine {
  readonly #leadPatienceMs: number;
  #causes: Causes = {};
  #symptom: Symptom | null = null;
  /** Since when other servers have been seen without that symptom. */
  #aloneSince: Pick<RepairFacts, 'nowMs' | 'appliedIndex'> | null = null;
  #wasShared = false;
  /** Null while there is no cause. */
  #progress: RepairState | null = null;
  #isReplaying = false;
  #lastCopy = new LastCopy();
  #areCopiesDistrusted = false;
  #handedOverMs = Number.NEGATIVE_INFINITY;
  /** When a node with better data was last seen, and whether that was too long ago. */
  #better: { readonly seenMs: number; readonly isGone: boolean } | null = null;
  #isWritable = false;
  /** See the input `differs`. */
  #isOutranked = false;
  /** What each other node last showed of its own rebuild, and since when. */
  readonly #seen = new Map<string, { readonly sign: string; readonly sinceMs: number }>();

  /** `leadPatienceMs`: how long a node with flawed data waits for a better node to lead. */
  constructor(options: { readonly leadPatienceMs: number }) {
    this.#leadPatienceMs = options.leadPatienceMs;
  }

  get cause(): RepairCause | null {
    const { condemned, overruled, stuck, outvoted } = this.#causes;
    return condemned ?? overruled ?? stuck ?? outvoted ?? this.#damaged ?? null;
  }

  /** The damage that a check of the files has shown. A symptom must show again after a restart. */
  get pageDamage(): string | null {
    return this.#causes.damaged?.reason ?? null;
  }

  get #damaged(): Causes['damaged'] {
    const symptom = this.#symptom;
    if (symptom === null) return this.#causes.damaged;
    return this.#causes.damaged ?? { kind: 'damaged', reason: symptom.reason, symptom };
  }

  get state(): RepairState {
    return this.#progress ?? { kind: this.#isReplaying ? 'replaying' : 'idle' };
  }

  get reseedRequest(): PendingReseed | null {
    if (this.#causes.overruled === undefined) return null;
    const { reason, fromIndex, isStuck, primary } = this.#causes.overruled;
    return { reason, fromIndex, isStuck, primary };
  }

  get status(): RepairStatus {
    const { state } = this;
    const damaged = this.#damaged;
    const { overruled } = this.#causes;
    const isFlawed = overruled !== undefined || (damaged !== undefined && !this.#isWritable);
    const marked = this.#lastCopy.status;
    return {
      state: state.kind,
      cause: this.cause?.kind ?? null,
      waitsFor: 'reason' in state ? state.reason : null,
      damage: damaged?.reason ?? null,
      mayLead: !this.#isOutranked && (!isFlawed || this.#better?.isGone === true),
      ...(marked && { marked }),
    };
  }

  /** The state in the terms of `rebuildTurn`. A server is copied only in the stage `none`. */
  get stage(): RebuildStage {
    const { state } = this;
    switch (state.kind) {
      case 'idle':
        return 'none';
      case 'given-up':
        return this.#causes.overruled || this.#causes.outvoted ? 'wanted' : 'none';
      case 'fetching':
        return 'wanted';
      case 'waiting':
        return state.isClaiming ? 'under-way' : 'wanted';
      default:
        return 'under-way';
    }
  }

  step(input: RepairInput): readonly RepairEffect[] {
    const before = this.cause?.kind;
    const effects = this.#receive(input);
    if (this.cause?.kind !== before) this.#beginCause();
    return effects;
  }

  #receive(input: RepairInput): readonly RepairEffect[] {
    switch (input.kind) {
      case 'poll':
        return this.#poll(input.facts);
      case 'found':
        this.#causes = { ...this.#causes, [input.cause.kind]: input.cause };
        return [];
      case 'gone':
        this.#causes[input.cause] = undefined;
        return [];
      case 'symptom':
        this.#symptom = input.symptom;
        return [];
      case 'promoted':
        // Clients build on this data now, so earlier verdicts against it no longer hold.
        this.#causes = { damaged: this.#causes.damaged };
        this.#isWritable = true;
        return [];
      case 'failed':
        this.#areCopiesDistrusted = false;
        this.#progress = this.cause && { kind: 'waiting', reason: input.reason, isClaiming: false };
        return [];
      case 'keep-asked':
        this.#lastCopy.ask();
        return [];
      case 'keep-failed':
        this.#lastCopy.fail(input.reason, input.isUnfit);
        return [];
      case 'kept':
        this.#causes = { damaged: this.#causes.damaged };
        return [];
      case 'replaced':
        this.#causes = {};
        this.#symptom = null;
        this.#isReplaying = true;
        return [];
      case 'differs':
        this.#isOutranked = input.isOutranked;
        return [];
      case 'replayed':
        this.#isReplaying = false;
        return [];
      default:
        return assertNever(input);
    }
  }

  #beginCause(): void {
    const isMarked = this.cause?.kind === 'condemned';
    this.#areCopiesDistrusted = false;
    this.#better = null;
    this.#aloneSince = null;
    this.#wasShared = false;
    this.#lastCopy = new LastCopy();
    // A rebuild that this machine has started keeps its turn.
    if (isMarked && this.#progress?.kind === 'rebuilding') return;
    this.#progress = this.cause && { kind: 'waiting', reason: null, isClaiming: isMarked };
  }

  #poll(facts: RepairFacts): readonly RepairEffect[] {
    const { cause } = this;
    if (cause === null) return [];
    this.#observe(facts);
    if (cause.kind === 'condemned') return this.#pollMarked(facts);
    if (this.state.kind === 'rebuilding') return [];
    if (cause.kind === 'overruled' && cause.isStuck && facts.appliedIndex >= cause.fromIndex) {
      this.#causes.overruled = undefined;
      return [];
    }
    // A server that catches up between its crashes may get ahead of a healthy replica at any time.
    const plan = planRepair(cause, facts, (this.#aloneSince ?? facts).appliedIndex);
    if (this.#isTooEarly(plan, facts)) {
      this.#wait('it first makes sure that no other node has the same fault');
      return [];
    }
    switch (plan.kind) {
      case 'keep':
        this.#progress = { kind: 'given-up', reason: plan.reason };
        return [];
      case 'hand-over':
        this.#wait(`${plan.target} must take over as the primary first`);
        if (facts.nowMs - this.#handedOverMs < handOverEveryMs) return [];
        this.#handedOverMs = facts.nowMs;
        return [plan];
      case 'reseed':
        return [plan];
      case 'replace':
        return this.#approach(cause, plan.rebuildCause, facts);
      default:
        return assertNever(plan);
    }
  }

  #isTooEarly(plan: RepairPlan, { nowMs, appliedIndex }: RepairFacts): boolean {
    const { cause } = this;
    const isAlone = cause?.kind === 'damaged' && cause.symptom && plan.kind !== 'keep';
    this.#aloneSince = isAlone ? (this.#aloneSince ?? { nowMs, appliedIndex }) : null;
    this.#wasShared ||= plan.kind === 'keep' && plan.isShared === true;
    const msMin = this.#wasShared ? aloneAgainMsMin : aloneMsMin;
    return this.#aloneSince !== null && nowMs - this.#aloneSince.nowMs < msMin;
  }

  #observe(facts: RepairFacts): void {
    const { nowMs, others } = facts;
    const damaged = this.#damaged;
    const { overruled } = this.#causes;
    this.#isWritable = facts.server === 'writable';
    // Intact pages count for more than the primary's result of a statement: they can be copied.
    const own = damaged === undefined ? 'differs' : 'damaged';
    const hasBetter = others.some(
      ({ server }) => server?.isVoter && compareDataStates(server.data, own) < 0,
    );
    const primary = primaryOf(facts);
    // A damaged primary is not waited for: it wants to hand over.
    const earlierMs = primary?.data === 'damaged' ? -Infinity : (this.#better?.seenMs ?? nowMs);
    const seenMs = hasBetter ? nowMs : earlierMs;
    this.#better = { seenMs, isGone: nowMs - seenMs > this.#leadPatienceMs };
    if (overruled && primary) this.#causes.overruled = { ...overruled, primary: primary.id };
  }

  /** Unless an operator keeps the data, the only questions are the copy and the turn. */
  #pollMarked(facts: RepairFacts): readonly RepairEffect[] {
    const keeping = this.#lastCopy.poll(facts);
    if (keeping.length > 0) {
      this.#wait('`binraft repair --keep` is putting its data back into service');
      return keeping;
    }
    if (deletesFirst(facts)) return [{ kind: 'delete-data' }, { kind: 'poll-again' }];
    if (facts.copy.kind === 'wait') {
      this.#progress = { kind: 'fetching', reason: spaceAdvice(facts) ?? facts.copy.reason };
      return [];
    }
    const hasBegun = this.state.kind === 'rebuilding' && facts.spaceFault === null;
    if (hasBegun || !this.#hasTurn(facts, false)) return [];
    return this.#claim(facts, []);
  }

  /** Takes the next step towards replacing a server that still has its data. */
  #approach(
    cause: RepairCause,
    rebuildCause: RebuildCause,
    facts: RepairFacts,
  ): readonly RepairEffect[] {
    const isDamaged = cause.kind === 'damaged';
    if (facts.server === 'down' && this.#damaged === undefined) {
      this.#wait('its MySQL must run as a replica first');
      return [];
    }
    // The primary's copy is better than this server, so a reseed reduces no count of copies.
    if (!this.#hasTurn(facts, cause.kind !== 'overruled' && facts.server !== 'down')) return [];
    if ((cause.kind === 'stuck' || cause.kind === 'outvoted') && !this.#areCopiesDistrusted) {
      this.#areCopiesDistrusted = true;
      this.#progress = { kind: 'fetching', reason: null };
      return [{ kind: 'distrust-copies' }, { kind: 'poll-again' }];
    }
    const { copy } = facts;
    if (copy.kind === 'wait' && !deletesFirst(facts)) {
      this.#progress = { kind: 'fetching', reason: spaceAdvice(facts) ?? copy.reason };
      return [];
    }
    // Damaged pages say nothing against earlier copies, whose own pages are verified.
    return this.#claim(facts, [
      { kind: 'mark-for-rebuild', rebuildCause: { ...rebuildCause, isFresh: isDamaged } },
    ]);
  }

  /** `countsAsCopy`: the server may be given up only while enough other servers run. */
  #hasTurn(facts: RepairFacts, countsAsCopy: boolean): boolean {
    const turn = rebuildTurn({
      self: facts.self,
      others: facts.others,
      isRunning: countsAsCopy,
      stuckAt: this.#causes.stuck?.replicationStop.gtid ?? null,
      givenUp: this.#stalledNodes(facts),
    });
    if (turn.kind === 'go') return true;
    this.#wait(turn.reason, turn.stage === 'under-way' && facts.copy.kind === 'ready');
    return false;
  }

  /** Returns `effects` once the others have been asked while this node's claim was visible. */
  #claim(facts: RepairFacts, effects: readonly RepairEffect[]): readonly RepairEffect[] {
    if (facts.spaceFault !== null && !deletesFirst(facts)) {
      this.#wait(spaceAdvice(facts));
      return [];
    }
    if (this.stage !== 'under-way') {
      this.#wait(null, true);
      return [{ kind: 'poll-again' }];
    }
    this.#progress = { kind: 'rebuilding' };
    return effects;
  }

  #wait(reason: string | null, isClaiming = false): void {
    this.#progress = { kind: 'waiting', reason, isClaiming };
  }

  /**
   * The nodes that have been silent, or have made no progress, for too long. A replica that still
   * serves waits for any rebuild that it can see, because a large one shows no progress for long.
   */
  #stalledNodes(facts: RepairFacts): ReadonlySet<string> {
    const { nowMs, others } = facts;
    const { condemned, stuck } = this.#causes;
    const isServing = facts.server === 'following' && !condemned && !stuck;
    const isPatient = isServing && primaryOf(facts) !== null;
    const stalled = new Set<string>();
    for (const { id, server } of others) {
      const sign = server === null ? 'silent' : `${server.rebuild} ${server.appliedIndex}`;
      const seen = this.#seen.get(id);
      if (seen?.sign !== sign) this.#seen.set(id, { sign, sinceMs: nowMs });
      else if (nowMs - seen.sinceMs >= patienceMs(others) && !(isPatient && server))
        stalled.add(id);
    }
    return stalled;
  }
}

/** Whether the old data is given up before the new data is in place. */
function deletesFirst(facts: RepairFacts): boolean {
  return facts.spaceFault !== null && facts.canDeleteData && mayDeleteFirst(facts.others, facts);
}

function spaceAdvice({ spaceFault, canDeleteData }: RepairFacts): string | null {
  if (spaceFault === null) return null;
  return canDeleteData
    ? `${spaceFault}; the old data is deleted only while two other servers run, so start those or add disk space`
    : `${spaceFault}; free some, or move data.previous elsewhere`;
}
