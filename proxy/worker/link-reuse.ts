import { after, type Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { closeIfInReserve, isOutOfDescriptors } from '../../base/descriptors.ts';
import { type HandshakeFacts, IdleLinks, type LinkTime } from '../core/idle-links.ts';
import { type ClientOrigin, readProxyHeader } from '../core/login/proxy-header.ts';
import type { ConnectionCount } from './connection-spread.ts';
import type { ForwardingLink } from './forwarding-link.ts';
import type { SessionLink } from './session-link.ts';

/** A session waits this long for an answer on a link that was idle, and then gets a new link. */
export const answerMs: number = scaledDeadline(300);
/** The greeting usually comes sooner than this, and saves the answer a packet of its own. */
export const answerDelayMs = 20;
const expiryMs = 1000;

export interface KnownLink extends HandshakeFacts {
  readonly link: ForwardingLink;
}

/** For a link that another node has dialed. */
export interface Serving {
  readonly count: ConnectionCount;
  onSession(origin: ClientOrigin): void;
}

/** Keeps a worker's links between their sessions, and begins the next session on them. */
export class LinkReuse {
  readonly idle: IdleLinks<KnownLink>;
  readonly #clock: Clock;
  #stopExpiry: (() => void) | null = null;

  constructor(clock: Clock, workers: number) {
    this.#clock = clock;
    this.idle = new IdleLinks(workers, ({ link }) => link.close());
  }

  /** Takes a link during its first session. */
  add(known: KnownLink, serving: Serving | null): void {
    const { link } = known;
    link.reuse = {
      onIdle: () => {
        serving?.count.setCounted(false);
        this.idle.add(known, this.#now());
        this.#stopExpiry ??= this.#clock.every(expiryMs, () => this.#expire());
      },
      onOpen: (header) => (serving === null ? link.cut() : this.#admit(known, header, serving)),
      onLost: () => this.idle.delete(known),
    };
  }

  /**
   * Begins the session on an idle link, and returns false if there is none. Calls `dialNew` if
   * that link fails before any byte of the session has passed.
   */
  open(
    route: string,
    session: SessionLink,
    { header, dialNew }: { readonly header: Uint8Array; dialNew(): void },
  ): boolean {
    const known = this.idle.take(route, this.#now());
    if (known === null) return false;
    const { link, peer } = known;
    let check: NodeJS.Immediate | undefined;
    const giveUp = (): void => {
      this.idle.distrust(peer);
      link.cut();
    };
    // If this thread was held up, the answer is read before the check.
    const stopTimer = after(this.#clock, answerMs, () => {
      check = setImmediate(giveUp);
    });
    link.open(session, header, dialNew);
    link.whenAnswered(() => {
      stopTimer();
      clearImmediate(check);
    });
    return true;
  }

  #admit(known: KnownLink, bytes: Uint8Array, { count, onSession }: Serving): void {
    const { link } = known;
    const header = readProxyHeader(bytes);
    if (header.kind !== 'client' || !this.idle.admits(known, this.#now(), count.surplus())) {
      link.cut();
      return;
    }
    count.setCounted(true);
    link.whenAnswered(after(this.#clock, answerDelayMs, () => link.answer()));
    onSession(header.origin);
  }

  #expire(): void {
    this.idle.expire(this.#now());
    const idle = this.idle.links;
    if (idle.length === 0) {
      this.#stopExpiry?.();
      this.#stopExpiry = null;
    } else if (isOutOfDescriptors()) this.idle.clear();
    // The limit may have been lowered since the link was made.
    else for (const { link } of idle) if (closeIfInReserve(link.socket, 'client')) link.cut();
  }

  #now(): LinkTime {
    return { monotonicMs: this.#clock.monotonicMs(), wallMs: this.#clock.wallMs() };
  }
}
