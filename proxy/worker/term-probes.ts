import { ProbeRounds } from '../core/probe-rounds.ts';
import type { ProbedVoter, ProbeQuorum } from '../proxy-api.ts';
import type { SharedGate } from '../shared-gate.ts';
import { ProbeLink, probeAnswer } from './probe-link.ts';
import type { SessionSocket, SessionWorld } from './session-socket.ts';

/** Time only decides when Raft's own rounds take over. */
export const probeTickMs = 25;

export interface TermProbesOptions {
  readonly gate: SharedGate;
  readonly world: Pick<SessionWorld, 'every' | 'monotonicNs' | 'whenRead'>;
  connect(voter: ProbedVoter): SessionSocket;
  onConfirmed(): void;
  /** Requests a round of Raft, which also serves every request that was made here before. */
  fallBack(): void;
}

/**
 * Confirms leadership without a main thread: this worker asks the workers of other voters for their
 * term. If a majority is still in the leader's term after a round has begun, no later leader had
 * been elected when it began.
 */
export class TermProbes {
  readonly quorum: ProbeQuorum;
  readonly #options: TermProbesOptions;
  readonly #rounds: ProbeRounds<ProbeLink>;
  readonly #links: readonly ProbeLink[];
  /** A request waits for the next probe. */
  #isWanted = false;
  #isPlanned = false;
  #isUsedSinceTick = false;
  #stopTicks: (() => void) | null = null;

  constructor(quorum: ProbeQuorum, options: TermProbesOptions) {
    this.quorum = quorum;
    this.#options = options;
    this.#rounds = new ProbeRounds(quorum.needed);
    this.#links = quorum.voters.map(
      (voter) =>
        new ProbeLink({
          expected: probeAnswer({ term: quorum.term, incarnation: voter.incarnation }),
          connect: () => options.connect(voter),
          onReady: (link) => this.#rounds.add(link),
          onAgreed: (link) => this.#agreed(link),
          onLost: (link) => {
            if (this.#rounds.remove(link)) this.#fallBack();
          },
        }),
    );
  }

  /**
   * Makes sure that a round begins after this call. With `mayWait`, the probe leaves when the other
   * sockets have been read, so that it serves their responses too.
   */
  request(mayWait: boolean): void {
    this.#isWanted = true;
    this.#isUsedSinceTick = true;
    this.#stopTicks ??= this.#options.world.every(probeTickMs, () => this.#tick());
    if (mayWait) this.#plan();
    else this.#send();
  }

  close(): void {
    this.#stopTicks?.();
    for (const link of this.#links) link.close();
    if (this.#isWanted || this.#rounds.isUnderWay) this.#fallBack();
  }

  #plan(): void {
    if (this.#isPlanned || this.#rounds.isUnderWay) return;
    this.#isPlanned = true;
    this.#options.world.whenRead(() => {
      this.#isPlanned = false;
      this.#send();
    });
  }

  #send(): void {
    if (!this.#isWanted || this.#rounds.isUnderWay) return;
    this.#isWanted = false;
    if (!this.#rounds.canBegin) this.#fallBack();
    else for (const link of this.#rounds.begin(this.#options.gate.beginRound())) link.ask();
  }

  #agreed(link: ProbeLink): void {
    const round = this.#rounds.agreed(link);
    if (round === null) return;
    if (!this.#isQuorumCurrent()) {
      this.#fallBack();
      return;
    }
    this.#options.gate.confirmRound(round);
    this.#options.onConfirmed();
    if (this.#isWanted) this.#plan();
  }

  /** The leader counts itself. Its view comes by a message, so only shared memory is current. */
  #isQuorumCurrent(): boolean {
    const { gate } = this.#options;
    const { term, membershipIndex } = gate.raftPosition;
    const isSameTerm = term === this.quorum.term && gate.term === this.quorum.term;
    return isSameTerm && membershipIndex === this.quorum.membershipIndex;
  }

  #fallBack(): void {
    this.#isWanted = false;
    this.#options.fallBack();
  }

  #tick(): void {
    const nowMs = Number(this.#options.world.monotonicNs()) / 1e6;
    for (const link of this.#links) link.maintain(nowMs);
    if (this.#rounds.tick()) this.#fallBack();
    if (!this.#isUsedSinceTick && !this.#isWanted && !this.#rounds.isUnderWay) {
      this.#stopTicks?.();
      this.#stopTicks = null;
    }
    this.#isUsedSinceTick = false;
  }
}
