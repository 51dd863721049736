import { timingSafeEqual } from 'node:crypto';
import { utf8 } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { sha256 } from '../../base/sha256.ts';
import { WrongTries } from './wrong-tries.ts';

/** The administrator's account as the cluster's data has it, as far as this node knows. */
export interface ReplicatedAdministrator {
  /** True also if the account was dropped. */
  readonly isLocked: boolean;
  /** Why it may not read the log, which has all data; null if it may. */
  readonly logRefusal: 'unconfirmed' | 'revoked' | null;
  isPassword(password: string): Promise<boolean>;
  /** Asks the primary, if one answers. Never rejects. */
  refresh(): Promise<void>;
}

export interface AdministratorsOptions {
  /** The valid passwords that are derived from the cluster secret, for users who can read it. */
  readonly passwords: () => readonly string[];
  /** The current `accounts.administrator`; null if there is none. */
  readonly account: () => { readonly user: string; readonly password: string } | null;
  /** Without it, the password of `account` decides. */
  readonly replicated?: ReplicatedAdministrator | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

/** The result of checking the `Authorization` header of a request. */
export type Credentials =
  | { readonly kind: 'cluster-secret' | 'account' | 'locked' | 'none' | 'wrong' }
  /** The password was not checked, because too many attempts were wrong. */
  | { readonly kind: 'too-many'; readonly waitMs: number };

/**
 * Authenticates administrators. Only the account's password can be guessed, so only its attempts
 * are throttled. A holder of the cluster secret is never locked out.
 */
export class Administrators {
  readonly #passwords: () => readonly string[];
  readonly #account: AdministratorsOptions['account'];
  readonly #replicated: AdministratorsOptions['replicated'];
  readonly #wrongTries: WrongTries;
  readonly #logger: Logger;

  constructor(options: AdministratorsOptions) {
    const { passwords, account, clock, logger } = options;
    this.#passwords = passwords;
    this.#account = account;
    this.#replicated = options.replicated;
    this.#wrongTries = new WrongTries(clock);
    this.#logger = logger;
  }

  /** The check takes the same time for every wrong password. */
  async authenticate(authorization: string | undefined, address: string): Promise<Credentials> {
    if (authorization === undefined) return { kind: 'none' };
    const shown = digestOf(authorization);
    const isNode = this.#passwords().map((one) =>
      timingSafeEqual(shown, digestOf(`Bearer ${one}`)),
    );
    if (isNode.includes(true)) return { kind: 'cluster-secret' };
    if (loginOf(authorization) === null || this.#account() === null) return { kind: 'wrong' };
    const throttled = this.#throttled(address);
    if (throttled !== null) return throttled;
    await this.#replicated?.refresh();
    const kind = await this.checkAccount(authorization);
    // Guesses that were sent together learn no more than guesses in a row.
    const meanwhile = this.#throttled(address);
    if (meanwhile !== null || kind !== 'wrong') return meanwhile ?? { kind };
    this.#wrongTries.add(address);
    this.#logger.warn('wrong-password', { address });
    return { kind };
  }

  /** Does not count an attempt, so it is only for credentials that were right before. */
  async checkAccount(authorization: string): Promise<'account' | 'locked' | 'wrong'> {
    const account = this.#account();
    if (account === null) return 'wrong';
    const password = (loginOf(authorization) ?? '').slice(account.user.length + 1);
    const isRight =
      (await this.#replicated?.isPassword(password)) ??
      timingSafeEqual(digestOf(password), digestOf(account.password));
    if (!(isRight && namesUser(authorization, account.user))) return 'wrong';
    return this.#replicated?.isLocked === true ? 'locked' : 'account';
  }

  #throttled(address: string): Credentials | null {
    const waitMs = this.#wrongTries.waitMs(address);
    return waitMs > 0 ? { kind: 'too-many', waitMs } : null;
  }
}

/** Whether the header is a login as this user, with any password. */
export function namesUser(authorization: string | undefined, user: string): boolean {
  return loginOf(authorization ?? '')?.startsWith(`${user}:`) === true;
}

/** `USER:PASSWORD` of HTTP Basic (RFC 7617 §2); null when it is another scheme. */
function loginOf(authorization: string): string | null {
  const [, encoded] = /^basic +([\w+/=-]+)$/i.exec(authorization) ?? [];
  return encoded === undefined ? null : Buffer.from(encoded, 'base64').toString('utf8');
}

function digestOf(text: string): Uint8Array {
  return sha256([utf8(text)]);
}
