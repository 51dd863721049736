import { LinkSilence, type LinkState } from '../core/lost-sessions.ts';
import type { ProxyView } from '../proxy-api.ts';
import type { SessionHost } from './session-host.ts';
import type { SessionSocket } from './session-socket.ts';

/** While sessions are lost, MySQL is asked this often whether others wait for them. */
const askMs = 300;

/** The part of a session that `LostSessionWatch` uses. */
export interface ForwardedSession {
  readonly listed: { readonly connectionId: number } | null;
}

interface Watched {
  readonly link: NonNullable<SessionSocket['link']>;
  readonly silence: LinkSilence;
}

/**
 * Watches the links of the sessions that other nodes have forwarded to the local primary, and cuts
 * those that are lost while others wait for their locks.
 */
export class LostSessionWatch {
  readonly #worker: number;
  readonly #host: Pick<SessionHost, 'limits' | 'log' | 'main' | 'nowMs'>;
  readonly #sessions = new Map<ForwardedSession, Watched>();
  readonly #view: () => ProxyView;
  #hasReported = false;
  #askAtMs = 0;

  constructor(
    worker: number,
    host: Pick<SessionHost, 'limits' | 'log' | 'main' | 'nowMs'>,
    view: () => ProxyView,
  ) {
    this.#worker = worker;
    this.#host = host;
    this.#view = view;
  }

  /** The connection for a consumer has no heartbeats, and is not watched. */
  add(session: ForwardedSession, { link }: SessionSocket): void {
    if (link === undefined) return;
    this.#sessions.set(session, {
      link,
      silence: new LinkSilence(this.#host.limits.linkSilenceMs),
    });
  }

  delete(session: ForwardedSession): void {
    this.#sessions.delete(session);
  }

  /** Call this every `ms`. */
  sweep(ms: number): void {
    const isAnySilent = this.#pass(ms);
    if ((isAnySilent || this.#hasReported) && this.#host.nowMs >= this.#askAtMs) void this.#ask();
  }

  /** Returns whether any session is silent. */
  #pass(ms: number): boolean {
    const { silentNodes = [], readWrite } = this.#view();
    // The port of a leader that hears no majority leads nowhere.
    const hasMajority = readWrite?.kind === 'local';
    let isAnySilent = false;
    for (const { link, silence } of this.#sessions.values()) {
      const isNodeSilent = silentNodes.some((node) => node === link.peer);
      silence.pass(ms, { arrivals: link.arrivals(), hasMajority, isNodeSilent });
      isAnySilent ||= silence.state !== 'heard';
    }
    return isAnySilent;
  }

  async #ask(): Promise<void> {
    const lost = [...this.#inState('lost').keys()];
    const silent = [...this.#inState('silent').keys(), ...lost];
    this.#hasReported = silent.length > 0;
    this.#askAtMs = Number.POSITIVE_INFINITY;
    const found = await this.#host.main.ask('waitedFor', { worker: this.#worker, silent, lost });
    this.#askAtMs = this.#host.nowMs + askMs;
    // The node may have returned while MySQL was asked.
    this.#pass(0);
    const stillLost = this.#inState('lost');
    for (const { link } of found.flatMap((id) => stillLost.get(id) ?? [])) {
      const reason = 'others wait for its locks';
      this.#host.log('forwarded-session-silent', { peer: link.peer, reason });
      link.cut();
    }
  }

  /** By connection id. */
  #inState(state: LinkState): ReadonlyMap<number, Watched> {
    const found = new Map<number, Watched>();
    for (const [session, watched] of this.#sessions) {
      const listed = watched.silence.state === state ? session.listed : null;
      if (listed !== null) found.set(listed.connectionId, watched);
    }
    return found;
  }
}
