import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { InternalAccount } from '../server/mysql-server.ts';
import {
  type AdmittedAccount,
  type ConsumerAccess,
  type ConsumerIdentity,
  type ConsumerPort,
  type ConsumerRefusal,
  classifyAccess,
  type OpenAccess,
  unconfirmed,
  unconfirmedMsMax,
} from './consumer-access.ts';

/** A consumer has logged in with a MySQL account, or with a password from one of the files. */
export type ConsumerLogin = AdmittedAccount | ({ readonly kind: 'file' } & InternalAccount);

/** A session at the binlog port, or a stream at the gRPC port. */
export interface ConsumerSession {
  readonly port: ConsumerPort;
  readonly login: ConsumerLogin;
  /** Its address and port. */
  readonly client: string;
  readonly isSecure: boolean;
  /** What it does now, such as `replica 7`. */
  activity(): string;
  end(refusal: ConsumerRefusal): void;
  /** Called whenever the primary has confirmed the access of a MySQL account. */
  confirm?(access: OpenAccess): void;
}

export interface ListedConsumer extends Pick<ConsumerSession, 'client' | 'isSecure' | 'port'> {
  /** Unique on its node while the node runs. */
  readonly id: number;
  readonly user: string;
  readonly activity: string;
  readonly ageMs: number;
}

interface Entry {
  readonly id: number;
  readonly session: ConsumerSession;
  readonly sinceMs: number;
  confirmedMs: number;
}

/** The consumers of one node. It ends those that have lost their access. */
export class ConsumerList {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #entries = new Map<number, Entry>();
  #lastId = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns the function that removes the session again. */
  add(session: ConsumerSession): () => void {
    this.#lastId += 1;
    const id = this.#lastId;
    const nowMs = this.#clock.monotonicMs();
    this.#entries.set(id, { id, session, sinceMs: nowMs, confirmedMs: nowMs });
    return () => void this.#entries.delete(id);
  }

  get listed(): readonly ListedConsumer[] {
    return [...this.#entries.values()].map(({ id, session, sinceMs }) => ({
      id,
      port: session.port,
      user: userOfLogin(session.login),
      client: session.client,
      isSecure: session.isSecure,
      activity: session.activity(),
      ageMs: Math.round(this.#clock.monotonicMs() - sinceMs),
    }));
  }

  /** Returns false if there is no such consumer. */
  end(id: number, refusal: ConsumerRefusal): boolean {
    const session = this.#entries.get(id)?.session;
    if (session === undefined) return false;
    this.#entries.delete(id);
    const { client, login } = session;
    this.#logger.info('consumer-ended', {
      user: userOfLogin(login),
      client,
      reason: refusal.reason,
    });
    session.end(refusal);
    return true;
  }

  /** Ends consumers whose file password is no longer valid, or whom no primary has confirmed. */
  sweep(valid: readonly InternalAccount[]): void {
    for (const { id, session, confirmedMs } of this.#entries.values()) {
      const { login } = session;
      if (login.kind === 'admitted') {
        if (this.#clock.monotonicMs() - confirmedMs > unconfirmedMsMax) this.end(id, unconfirmed);
      } else if (!valid.some((one) => one.user === login.user && one.password === login.password)) {
        const reason = `the account ${login.user} was locked or dropped, or has a new password`;
        this.end(id, { kind: 'closed-account', reason });
      }
    }
  }

  /**
   * Checks each MySQL account once. The results apply only to the consumers that are connected now.
   */
  async review(
    ask: (identities: readonly ConsumerIdentity[]) => Promise<readonly ConsumerAccess[]>,
  ): Promise<void> {
    const asked = [...this.#entries.values()].flatMap((entry) => {
      const { login } = entry.session;
      return login.kind === 'file' ? [] : [{ entry, login, key: JSON.stringify(login.identity) }];
    });
    const identities = new Map(asked.map(({ key, login }) => [key, login.identity]));
    const answers = await ask([...identities.values()]);
    const accesses = new Map(identities.keys().map((key, at) => [key, answers[at]]));
    for (const { entry, login, key } of asked) {
      const access = accesses.get(key);
      if (access !== undefined) this.#apply(entry, login, access);
    }
  }

  #apply(entry: Entry, { identity, access: before }: AdmittedAccount, now: ConsumerAccess): void {
    const verdict = classifyAccess({ port: entry.session.port, identity, before }, now);
    if (verdict.kind === 'admitted') {
      entry.confirmedMs = this.#clock.monotonicMs();
      entry.session.confirm?.(verdict.access);
    } else this.end(entry.id, verdict);
  }
}

export function userOfLogin(login: ConsumerLogin): string {
  return login.kind === 'file' ? login.user : login.identity.user;
}
