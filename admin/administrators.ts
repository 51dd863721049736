import { timingSafeEqual } from 'node:crypto';
import { utf8 } from '../base/bytes.ts';
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import { sha256 } from '../base/sha256.ts';
import { WrongTries } from './wrong-tries.ts';

export interface AdministratorsOptions {
  /** Derived from the cluster secret: of nodes, and of people who may read it. */
  readonly password: string;
  /** In its place, while the cluster secret may change: all that hold now. */
  readonly passwords?: () => readonly string[];
  /** Of people, as `accounts.administrator` has it now; null: there is none. */
  readonly account: () => { readonly user: string; readonly password: string } | null;
  /** Whether that account is locked or dropped in MySQL, as far as this node knows. */
  readonly isLocked?: (() => boolean) | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

/** What the `Authorization` of a request is worth. */
export type Credentials =
  | { readonly kind: 'cluster-secret' | 'account' | 'locked' | 'none' | 'wrong' }
  /** Too many were wrong: it was not looked at. */
  | { readonly kind: 'too-many'; readonly waitMs: number };

/**
 * Who may give orders. Only the password of the account can be guessed, and only its tries are
 * limited: whoever holds the cluster secret is never locked out.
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

  /** Takes as long for any wrong password. */
  judge(authorization: string | undefined, address: string): Credentials {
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

/** `USER:PASSWORD` of HTTP Basic (RFC 7617 §2); null when it is another scheme. */
function loginOf(authorization: string): string | null {
  const [, encoded] = /^basic +([\w+/=-]+)$/i.exec(authorization) ?? [];
  return encoded === undefined ? null : Buffer.from(encoded, 'base64').toString('utf8');
}

function digestOf(text: string): Uint8Array {
  return sha256([utf8(text)]);
}
