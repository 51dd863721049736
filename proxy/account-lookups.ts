import { bytesEqual } from '../base/bytes.ts';
import { codeOf, messageOf } from '../base/errors.ts';
import type { Account } from '../mysql-bridge/formats/protocol/account-hosts.ts';
import { rememberedMs } from './core/login/remembered-logins.ts';
import type { ProxyOptions } from './options.ts';

/** The maximum number of users in one query. Further users wait for the next query. */
const usersMax = 200;
/** Above these limits, the least recently received passwords are evicted. */
const rememberedUsersMax = 10_000;
const passwordsEachMax = 8;

/** What a worker needs for the login of one user. */
export interface UserLookup {
  /** The user's accounts, and the anonymous ones. */
  readonly accounts: readonly Account[];
  /** Some account asks for TLS. The accounts of other users count only for a client with TLS. */
  readonly needsTls: boolean;
  /** The lookup holds while `SharedGate.accountsVersion` is this. Null if a change is under way. */
  readonly version: number | null;
  /** The passwords with which the user has logged in at this node's server. */
  readonly passwords: readonly Uint8Array[];
  /** See `ProxyOptions.readPasswordKey`. */
  readonly passwordKey: string | null;
  /** See `ProxyOptions.mayLogIn`. */
  readonly isBehind?: boolean;
}

interface Question {
  readonly user: string;
  readonly hasTls: boolean;
  readonly answer: (lookup: UserLookup | null) => void;
}

/** Whether any account asked for TLS at some moment. */
interface TlsAccounts {
  readonly version: number | null;
  readonly atMs: number;
  readonly exist: boolean;
}

type LookupSources = Pick<
  ProxyOptions,
  'areAccountsSettled' | 'clock' | 'hasTlsAccounts' | 'logger' | 'readAccounts' | 'readPasswordKey'
>;

/**
 * Main thread: reads accounts from the local server, with one query for all waiting logins.
 * Workers remember the result (`worker/login-memory.ts`). Passwords are kept only in memory.
 */
export class AccountLookups {
  readonly #sources: LookupSources;
  readonly #waiting: Question[] = [];
  readonly #passwords = new Map<string, readonly Uint8Array[]>();
  readonly #version: () => number;
  #tlsAccounts: TlsAccounts | null = null;
  #isAsking = false;

  constructor(sources: LookupSources, version: () => number = () => 0) {
    this.#sources = sources;
    this.#version = version;
  }

  /** Returns null if the server does not answer. */
  ask(user: string, { hasTls = false } = {}): Promise<UserLookup | null> {
    return new Promise((answer) => {
      this.#waiting.push({ user, hasTls, answer });
      if (!this.#isAsking) void this.#askAll();
    });
  }

  /** Caches a password that the server has accepted. */
  remember(user: string, password: Uint8Array): void {
    const others = (this.#passwords.get(user) ?? []).filter((one) => !bytesEqual(one, password));
    this.#passwords.delete(user);
    this.#passwords.set(user, [password, ...others].slice(0, passwordsEachMax));
    const [oldest = ''] = this.#passwords.keys();
    if (this.#passwords.size > rememberedUsersMax) this.#passwords.delete(oldest);
  }

  async #askAll(): Promise<void> {
    this.#isAsking = true;
    while (this.#waiting.length > 0) await this.#askFor(this.#waiting.splice(0, usersMax));
    this.#isAsking = false;
  }

  async #askFor(asked: readonly Question[]): Promise<void> {
    const byUser = Map.groupBy(asked, ({ user }) => user);
    try {
      await this.#answer(asked, [...byUser.keys()]);
    } catch (thrown) {
      if (byUser.size > 1 && mayBeDueToOneUser(thrown)) {
        for (const own of byUser.values()) await this.#askFor(own);
        return;
      }
      this.#sources.logger.warn('accounts-not-read', { reason: messageOf(thrown) });
      for (const { answer } of asked) answer(null);
    }
  }

  async #answer(asked: readonly Question[], users: readonly string[]): Promise<void> {
    const { areAccountsSettled, readAccounts, readPasswordKey } = this.#sources;
    const version = areAccountsSettled?.() === true ? this.#version() : null;
    const all = await readAccounts(users);
    const passwordKey = (await readPasswordKey?.()) ?? null;
    const othersNeedTls =
      asked.some(({ hasTls }) => hasTls) && (await this.#hasTlsAccounts(version));
    for (const { user, hasTls, answer } of asked) {
      const accounts = all.filter((each) => [user, ''].includes(each.user));
      const needsTls = (hasTls && othersNeedTls) || accounts.some((each) => each.needsTls);
      const passwords = this.#passwords.get(user) ?? [];
      answer({ accounts, needsTls, version, passwordKey, passwords });
    }
  }

  /** This scans all accounts, so its answer lasts as long as a remembered login. */
  async #hasTlsAccounts(version: number | null): Promise<boolean> {
    const atMs = this.#sources.clock.monotonicMs();
    const known = this.#tlsAccounts;
    if (version !== null && known?.version === version && atMs - known.atMs < rememberedMs)
      return known.exist;
    const exist = (await this.#sources.hasTlsAccounts?.()) ?? false;
    this.#tlsAccounts = { version, atMs, exist };
    return exist;
  }
}

/** The server has answered, with an error or with too many accounts. */
function mayBeDueToOneUser(thrown: unknown): boolean {
  return codeOf(thrown) === 'MYSQL_STATEMENT_FAILED' || thrown instanceof RangeError;
}
