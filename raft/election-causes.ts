import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { Input } from './core/inputs.ts';
import type { Message } from './core/messages.ts';
import type { Announcement } from './core/state.ts';
import type { NodeId } from './core/types.ts';
import type { RaftStatus } from './raft-api.ts';

export interface ElectionCausesOptions {
  readonly self: NodeId;
  /** The shortest election timeout. */
  readonly electionMsMin: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

/** A pause counts as a cause for so many election timeouts after its end. */
const recentTimeouts = 4;
/** A gap between two ticks is a stall from this share of an election timeout on. */
const stallShare = 0.25;

type EarlierStatus = Pick<RaftStatus, 'isTransferring' | 'memberKind'>;

/** The longest of the recent pauses. */
class LongestPause {
  readonly #keptMs: number;
  #lengthMs = 0;
  #endedMs = 0;

  constructor(keptMs: number) {
    this.#keptMs = keptMs;
  }

  add(lengthMs: number, nowMs: number): void {
    if (lengthMs < this.at(nowMs)) return;
    this.#lengthMs = lengthMs;
    this.#endedMs = nowMs;
  }

  at(nowMs: number): number {
    return nowMs - this.#endedMs <= this.#keptMs ? Math.round(this.#lengthMs) : 0;
  }
}

/**
 * Logs why leadership has changed, as this node saw it. The state machine counts ticks, and misses
 * those of a pause, so the lengths of silences are measured here, on the clock.
 */
export class ElectionCauses {
  readonly #options: ElectionCausesOptions;
  readonly #stalls: LongestPause;
  /** The gaps between the messages of the leader. */
  readonly #gaps: LongestPause;
  /** The latest leader that this node has known, which may be this node. */
  #former: { readonly id: NodeId; readonly term: number } | null = null;
  #leads = false;
  /** When that leader was last heard. On the leader, when any follower was. */
  #heardMs = 0;
  #isDisconnected = false;
  /** The term whose election a leader has asked for. */
  #handedTerm = 0;
  #isElectable = true;
  #isBarred = false;
  /** The transfer that is under way was requested, and not begun by the state machine. */
  #isRequested = false;
  #stepsDown = false;
  #tickedMs: number | null = null;

  constructor(options: ElectionCausesOptions) {
    this.#options = options;
    this.#stalls = new LongestPause(recentTimeouts * options.electionMsMin);
    this.#gaps = new LongestPause(recentTimeouts * options.electionMsMin);
  }

  /** Call this with each input of the state machine. */
  observe(input: Input): void {
    switch (input.kind) {
      case 'message':
        this.#receive(input.from, input.message);
        return;
      case 'tick':
        this.#tick();
        return;
      case 'peer-unreachable':
        this.#isDisconnected ||= input.peer === this.#former?.id;
        return;
      case 'set-electable':
        this.#isElectable = input.isElectable;
        return;
      case 'set-barred':
        this.#isBarred = input.isBarred;
        return;
      case 'transfer-leadership':
        this.#isRequested = true;
        return;
      case 'step-down':
        this.#stepsDown = true;
        return;
      default:
    }
  }

  transferEnded(): void {
    this.#isRequested = false;
  }

  /** `before` is the status before the turn that has changed the role. */
  roleChanged({ role, term, leaderId }: Announcement, before: EarlierStatus): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#leads && role !== 'leader') this.#logEnd(term, before, nowMs);
    this.#leads = role === 'leader';
    if (leaderId === null || term === this.#former?.term) return;
    this.#logElection({ leader: leaderId, term }, nowMs);
    this.#former = { id: leaderId, term };
    this.#heardMs = nowMs;
    this.#isDisconnected = false;
    this.#stepsDown = false;
  }

  #receive(from: NodeId, message: Message): void {
    if (message.kind === 'timeout-now') this.#handedTerm = message.term + 1;
    else if (message.kind === 'vote-request' && message.isTransfer) this.#handedTerm = message.term;
    const isSign = this.#leads
      ? message.kind === 'append-response'
      : message.kind === 'append-request' && from === this.#former?.id;
    if (!isSign || !('term' in message) || message.term !== this.#former?.term) return;
    const nowMs = this.#options.clock.monotonicMs();
    this.#gaps.add(nowMs - this.#heardMs, nowMs);
    this.#heardMs = nowMs;
    this.#isDisconnected = false;
  }

  #silentMs(nowMs: number): number {
    return Math.max(Math.round(nowMs - this.#heardMs), this.#gaps.at(nowMs));
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#stalls.add(this.#stalledSinceTick(nowMs), nowMs);
    this.#tickedMs = nowMs;
  }

  #stalledSinceTick(nowMs: number): number {
    const gapMs = Math.round(nowMs - (this.#tickedMs ?? nowMs));
    return gapMs >= stallShare * this.#options.electionMsMin ? gapMs : 0;
  }

  /** After a stall, the messages that have waited are read before the next tick. */
  #stalledMs(nowMs: number): number {
    return Math.max(this.#stalls.at(nowMs), this.#stalledSinceTick(nowMs));
  }

  /** Null if this node did not give up leadership by itself. */
  #resignation(isTermOver: boolean, { isTransferring, memberKind }: EarlierStatus): string | null {
    if (this.#isBarred) return 'the other members have another cluster';
    if (this.#stepsDown) return 'it stepped down';
    if (memberKind !== 'voter' && memberKind !== 'witness') return 'it is no longer a voter';
    if (!isTransferring || !isTermOver) return null;
    if (this.#isRequested) return 'it handed over';
    if (memberKind === 'witness') return 'it handed over, because it is a witness';
    return `it handed over, because its MySQL ${this.#isElectable ? 'lags behind' : 'cannot be the primary'}`;
  }

  #logEnd(term: number, before: EarlierStatus, nowMs: number): void {
    const { logger } = this.#options;
    const stalledMs = this.#stalledMs(nowMs);
    const silentMs = this.#silentMs(nowMs);
    const ended = { term: this.#former?.term, silentMs, stalledMs };
    const isTermOver = term !== this.#former?.term;
    const reason = this.#resignation(isTermOver, before);
    if (reason !== null) {
      const isRequested = this.#isRequested || this.#stepsDown;
      logger.info('leadership-ended', { ...ended, reason, isRequested });
      return;
    }
    const what = isTermOver ? 'the others held an election' : 'it lost contact with the majority';
    const why =
      stalledMs > 0
        ? `its process had not run for ${stalledMs} ms`
        : `its process ran, and heard no follower for ${silentMs} ms`;
    logger.warn('leadership-lost', { ...ended, reason: `${what}; ${why}` });
  }

  #logElection(won: { readonly leader: NodeId; readonly term: number }, nowMs: number): void {
    const { logger, self } = this.#options;
    const former = this.#former?.id ?? null;
    const stalledMs = this.#stalledMs(nowMs);
    if (former === null || former === self) {
      const reason =
        former === null ? 'no leader was known' : `the leadership of ${self} had ended`;
      logger.info('leader-elected', { ...won, former, reason, stalledMs });
      return;
    }
    const silentMs = this.#silentMs(nowMs);
    const isHandedOver = won.term === this.#handedTerm;
    const reason = isHandedOver
      ? `${former} handed over`
      : this.#silenceText(former, { silentMs, stalledMs });
    logger.info('leader-elected', { ...won, former, reason, isHandedOver, silentMs, stalledMs });
  }

  #silenceText(
    former: NodeId,
    pause: { readonly silentMs: number; readonly stalledMs: number },
  ): string {
    const { self } = this.#options;
    const closed = this.#isDisconnected ? ', and its connection was closed' : '';
    const own = pause.stalledMs > 0 ? `; ${self} itself did not run for ${pause.stalledMs} ms` : '';
    return `the leader ${former} was silent for ${pause.silentMs} ms${closed}${own}`;
  }
}
