import { timingSafeEqual } from 'node:crypto';
import { utf8 } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { sha256 } from '../../base/sha256.ts';
import { WrongTries } from './wrong-tries.ts';

export interface AdministratorsOptions {
  /**
   * The password that is derived from the cluster secret, for nodes and for users who can read it.
   */
  readonly password: string;
  /** Replaces `password` where the cluster secret can change: returns all valid passwords. */
  readonly passwords?: () => readonly string[];
  /** The current `accounts.administrator`; null if there is none. */
  readonly account: () => { readonly user: string; readonly password: string } | null;
  /** Whether that account is locked or dropped in MySQL, as far as this node knows. */
  readonly isLocked?: (() => boolean) | undefined;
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
  readonly #isLocked: AdministratorsOptions['isLocked'];
  readonly #wrongTries: WrongTries;
  readonly #logger: Logger;

  constructor(options: AdministratorsOptions) {
    const { password, passwords = () => [password], account, clock, logger } = options;
    this.#passwords = passwords;
    this.#account = account;
    this.#isLocked = options.isLocked;
    this.#wrongTries = new WrongTries(clock);
    this.#logger = logger;
  }

  /** The check takes the same time for every wrong password. */
  authenticate(authorization: string | undefined, address: string): Credentials {
    if (authorization === undefined) return { kind: 'none' };
    const shown = digestOf(authorization);
    const isNode = this.#passwords().map((one) =>
      timingSafeEqual(shown, digestOf(`Bearer ${one}`)),
    );
    if (isNode.includes(true)) return { kind: 'cluster-secret' };
    const login = loginOf(authorization);
    const account = this.#account();
    if (login === null || account === null) return { kind: 'wrong' };
    const waitMs = this.#wrongTries.waitMs(address);
    if (waitMs > 0) return { kind: 'too-many', waitMs };
    const expected = digestOf(`${account.user}:${account.password}`);
    if (timingSafeEqual(digestOf(login), expected))
      return { kind: this.#isLocked?.() === true ? 'locked' : 'account' };
    this.#wrongTries.add(address);
    this.#logger.warn('wrong-password', { address });
    return { kind: 'wrong' };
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
