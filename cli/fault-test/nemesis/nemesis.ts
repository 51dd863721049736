import type { Random } from '../../../base/random.ts';
import type { NemesisSite } from './site.ts';

/** An observation at the beginning or the end of a fault. */
export interface Observation {
  /** `performance.now()` when the action was started. */
  readonly atMs: number;
  /** The affected nodes, and the evidence. */
  readonly detail: string;
  /** A short description of the event for users. */
  readonly headline?: string;
  readonly confirmed: boolean;
  /** Of a fault with readers of its own: how many of them missed an acknowledged write. */
  readonly staleReads?: number;
}

/** A fault that has begun. */
export interface StruckFault extends Observation {
  readonly isMajorityWhole: boolean;
  /** Of an aimed fault: whether it began while the work at which it aimed was under way. */
  readonly isHit?: boolean;
  /** Ends the fault, and waits until that has taken effect or timed out. Call it exactly once. */
  end(): Promise<Observation>;
}

/** The input of one fault. */
export interface Strike<Site = NemesisSite> {
  readonly site: Site;
  readonly variant: string;
  /** Chooses the nodes. The plan provides its seed. */
  readonly random: Random;
  /** Aborts when the fault must end. A fault that repeats an action stops then. */
  readonly over: AbortSignal;
}

/** One kind of fault. The term is Jepsen's. */
export interface Nemesis<Site = NemesisSite> {
  /** If it rejects, it leaves no node stopped and no link cut. */
  readonly strike: (strike: Strike<Site>) => Promise<StruckFault>;
}
