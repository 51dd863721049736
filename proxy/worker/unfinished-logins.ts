import { scaledDeadline } from '../../base/deadline.ts';
import { networkOf } from '../../base/ip-address.ts';
import { connectionsOfBusiestClient } from '../../base/pending-logins.ts';
import type { Session } from './session.ts';
import type { Arrival } from './session-client.ts';

/**
 * At a full port, a client keeps this many logins for this long. Without that, an application that
 * keeps reconnecting would displace its own logins, and none would finish.
 */
const protectedLogins = 16;
const protectedMs = scaledDeadline(1000);

interface Unfinished {
  readonly session: Session;
  readonly network: string;
  readonly sinceMs: number;
}

/** The sessions of a worker that have not logged in. At a full port they give way to new ones. */
export class UnfinishedLogins {
  readonly #logins = new Map<Session, Unfinished>();

  add(session: Session, { origin }: Arrival, nowMs: number): void {
    const network = networkOf(origin.address);
    this.#logins.set(session, { session, network, sinceMs: nowMs });
  }

  delete(session: Session): void {
    this.#logins.delete(session);
  }

  nextToGiveWay(port: Arrival['port'], nowMs: number): Session | null {
    for (const session of this.#logins.keys()) if (session.isLoggedIn) this.delete(session);
    const ofPort = this.#logins.values().filter(({ session }) => session.port === port);
    const crowd = connectionsOfBusiestClient(ofPort, ({ network }) => network);
    const [oldest] = crowd;
    if (oldest === undefined) return null;
    const isProtected = crowd.length <= protectedLogins && nowMs - oldest.sinceMs <= protectedMs;
    return isProtected ? null : oldest.session;
  }
}
