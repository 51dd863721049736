import type { UserLookup } from '../account-lookups.ts';
import { isCertainChoice } from '../core/login/login-route.ts';
import type { LoginReport } from '../core/login/login-script.ts';
import type {
  LoginCircumstances,
  LoginMoment,
  RememberedLogins,
} from '../core/login/remembered-logins.ts';
import type { SharedGate } from '../shared-gate.ts';

/** A login that has succeeded at the local server. */
export interface RememberedLogin {
  readonly lookup: UserLookup;
  readonly sourceHost: string;
  /** Null if the server must be asked at each login. */
  readonly answer: LoginReport | null;
}

export interface LoginMemoryOptions {
  readonly gate: Pick<SharedGate, 'accountsVersion'>;
  readonly logins: RememberedLogins<RememberedLogin>;
  /** A session takes the global settings when it connects, so no later moment would do. */
  readonly connected: LoginMoment;
}

/**
 * One login's use of what its worker remembers. It uses and adds nothing once the accounts may have
 * changed since it connected.
 */
export class LoginMemory {
  readonly #circumstances: LoginCircumstances;
  readonly #options: LoginMemoryOptions;
  #recalled: RememberedLogin | null = null;

  constructor(circumstances: LoginCircumstances, options: LoginMemoryOptions) {
    this.#circumstances = circumstances;
    this.#options = options;
  }

  /** An earlier login of the same kind, from one of these source hosts. */
  recall(sourceHosts: readonly string[]): RememberedLogin | null {
    const { connected, logins } = this.#options;
    const login = this.#isCurrent ? logins.recall(this.#circumstances, connected) : null;
    this.#recalled = login !== null && sourceHosts.includes(login.sourceHost) ? login : null;
    return this.#recalled;
  }

  /** Read this after the server's OK, which may already follow from a change. */
  get answer(): LoginReport | null {
    return this.#isCurrent ? (this.#recalled?.answer ?? null) : null;
  }

  /** A recalled login is not remembered anew, because it would then never expire. */
  remember({
    answer,
    lookup,
    sourceHost,
  }: RememberedLogin & { readonly answer: LoginReport }): void {
    const { connected, logins } = this.#options;
    const isOfVersion = this.#isCurrent && lookup.version === connected.version;
    if (this.#recalled !== null || !isOfVersion || answer.chosen === null) return;
    const isCertain =
      answer.isRepeatable && isCertainChoice(answer.chosen, lookup.accounts, sourceHost);
    const login = { lookup, sourceHost, answer: isCertain ? answer : null };
    logins.remember(this.#circumstances, connected, login);
  }

  /** The next login of this kind asks the server again. */
  forget(): void {
    this.#options.logins.forget(this.#circumstances);
  }

  get #isCurrent(): boolean {
    return this.#options.gate.accountsVersion === this.#options.connected.version;
  }
}
