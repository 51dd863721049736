import { fromLatin1 } from '../../../base/bytes.ts';
import type { LoginPacket } from './login-packet.ts';

/** When a connection to the local server was begun. */
export interface LoginMoment {
  /** See `SharedGate.accountsVersion`. */
  readonly version: number;
  /** On the monotonic clock. */
  readonly atMs: number;
}

/** Everything about a client that can decide which account it gets, and how its SQL is read. */
export interface LoginCircumstances extends Pick<LoginPacket, 'collation' | 'name'> {
  readonly address: string;
  readonly hasTls: boolean;
}

/** `root` can change a server outside the log. The node looks for that at the same interval. */
export const rememberedMs = 2000;
export const rememberedLoginsMax = 2000;

/**
 * What one worker has learned from successful logins, so that the next one of the same kind needs
 * no query. Failed logins add nothing, so the names that a stranger tries cannot fill it.
 */
export class RememberedLogins<Login> {
  /** The oldest comes first. */
  readonly #logins = new Map<string, LoginMoment & { readonly login: Login }>();

  get size(): number {
    return this.#logins.size;
  }

  recall(circumstances: LoginCircumstances, now: LoginMoment): Login | null {
    const known = this.#logins.get(keyOf(circumstances));
    return known !== undefined && holdsAt(known, now) ? known.login : null;
  }

  remember(circumstances: LoginCircumstances, moment: LoginMoment, login: Login): void {
    this.forget(circumstances);
    for (const [key, known] of this.#logins) {
      if (this.#logins.size < rememberedLoginsMax && holdsAt(known, moment)) break;
      this.#logins.delete(key);
    }
    this.#logins.set(keyOf(circumstances), { ...moment, login });
  }

  forget(circumstances: LoginCircumstances): void {
    this.#logins.delete(keyOf(circumstances));
  }
}

function holdsAt(learned: LoginMoment, now: LoginMoment): boolean {
  return learned.version === now.version && now.atMs - learned.atMs < rememberedMs;
}

/** Only the name can contain a space, so no two keys are alike. */
function keyOf({ address, collation, hasTls, name }: LoginCircumstances): string {
  return `${address} ${hasTls} ${collation} ${fromLatin1(name)}`;
}
