// Decides which links between nodes are kept for another session, and for how long.

/** Over all workers of a node, and both directions. */
export const idleLinksMax = 256;
export const idleLinkMs = 10_000;
/** A worker that has this many more sessions than another one does not want the next. */
const surplusMax = 2;
/**
 * Each session that a worker turns away costs a handshake. The budget is enough to spread a pool.
 * Short sessions would exhaust any budget, and even out by themselves.
 */
export const refusalBudget = { max: 8, refillMs: 1000 } as const;

/** What the handshake of a link has established. */
export interface HandshakeFacts {
  /** The node at the other end. */
  readonly peer: string;
  /** The node and port that this node has dialed; null if the other node has dialed. */
  readonly route: string | null;
  /** The value of `IdleLinks.generation` before the handshake began. */
  readonly generation: number;
  /** When the other node's certificate expires, by the wall clock. */
  readonly validUntilMs: number;
}

export interface LinkTime {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The idle links of one worker. Each one leaves for a session, or through `end`. */
export class IdleLinks<Link extends HandshakeFacts> {
  readonly #countMax: number;
  readonly #end: (link: Link) => void;
  /** The one that has been idle for longest comes first. */
  #idle: { readonly link: Link; readonly sinceMs: number }[] = [];
  #generation = 0;
  #removedNodes: readonly string[] = [];
  #isClosed = false;
  /** When the budget of refusals is whole again. */
  #refilledAtMs = Number.NEGATIVE_INFINITY;

  constructor(workers: number, end: (link: Link) => void) {
    this.#countMax = Math.floor(idleLinksMax / workers);
    this.#end = end;
  }

  /** Counts the changes of this node's credentials. */
  get generation(): number {
    return this.#generation;
  }

  get links(): readonly Link[] {
    return this.#idle.map(({ link }) => link);
  }

  /** Both ends have said goodbye. */
  add(link: Link, now: LinkTime): void {
    if (this.#isTrusted(link, now)) this.#idle.push({ link, sinceMs: now.monotonicMs });
    else this.#end(link);
    const oldest = this.#idle.length > this.#countMax ? this.#idle.shift() : undefined;
    if (oldest !== undefined) this.#end(oldest.link);
  }

  /** Takes the link that was used last, so that those which are not needed grow old and end. */
  take(route: string, now: LinkTime): Link | null {
    for (;;) {
      const link = this.#idle.findLast((idle) => idle.link.route === route)?.link;
      if (link === undefined) return null;
      if (this.#release(link, now)) return link;
    }
  }

  /**
   * The other node begins a session on this link. If that is refused, it dials a new link, which
   * goes to the worker with the fewest sessions. This one has `surplus` more than that.
   */
  admits(link: Link, now: LinkTime, surplus: number): boolean {
    if (!this.#release(link, now)) return false;
    if (surplus < surplusMax || !this.#spendsRefusal(now.monotonicMs)) return true;
    this.#end(link);
    return false;
  }

  /** Call this now and then. */
  expire(now: LinkTime): void {
    this.#endWhere((link, sinceMs) => !this.#isUsable(link, sinceMs, now));
  }

  /** The link has closed. */
  delete(link: Link): void {
    this.#idle = this.#idle.filter((idle) => idle.link !== link);
  }

  /** A link to this node has failed, so the others would only make more clients wait. */
  distrust(node: string): void {
    this.#endWhere(({ peer }) => peer === node);
  }

  shutOut(removedNodes: readonly string[]): void {
    this.#removedNodes = removedNodes;
    this.#endWhere(({ peer }) => removedNodes.includes(peer));
  }

  /** The credentials have changed, so each node must prove itself again before its next session. */
  renew(): void {
    this.#generation += 1;
    this.clear();
  }

  clear(): void {
    this.#endWhere(() => true);
  }

  close(): void {
    this.#isClosed = true;
    this.clear();
  }

  /** Returns whether the link was idle, and may carry a session. */
  #release(link: Link, now: LinkTime): boolean {
    const at = this.#idle.findLastIndex((idle) => idle.link === link);
    const [found] = at === -1 ? [] : this.#idle.splice(at, 1);
    if (found === undefined) return false;
    if (this.#isUsable(link, found.sinceMs, now)) return true;
    this.#end(link);
    return false;
  }

  #isUsable(link: Link, sinceMs: number, now: LinkTime): boolean {
    return now.monotonicMs - sinceMs < idleLinkMs && this.#isTrusted(link, now);
  }

  #isTrusted({ generation, peer, validUntilMs }: Link, { wallMs }: LinkTime): boolean {
    const isCurrent = generation === this.#generation && wallMs < validUntilMs;
    return isCurrent && !this.#isClosed && !this.#removedNodes.includes(peer);
  }

  #spendsRefusal(nowMs: number): boolean {
    const { max, refillMs } = refusalBudget;
    const refilledAtMs = Math.max(this.#refilledAtMs, nowMs) + refillMs;
    if (refilledAtMs > nowMs + max * refillMs) return false;
    this.#refilledAtMs = refilledAtMs;
    return true;
  }

  #endWhere(isOver: (link: Link, sinceMs: number) => boolean): void {
    const over = this.#idle.filter(({ link, sinceMs }) => isOver(link, sinceMs));
    if (over.length > 0) this.#idle = this.#idle.filter((idle) => !over.includes(idle));
    for (const { link } of over) this.#end(link);
  }
}
