import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { Account } from './core/login/account-hosts.ts';

/** Users of one question to the server; those of others wait for the next. */
const usersMax = 200;

type Answer = (accounts: readonly Account[] | null) => void;

export interface AccountLookupsOptions {
  /** What the local server has of these users now, for everybody, and one that asks for TLS. */
  readonly read: (users: readonly string[]) => Promise<readonly Account[]>;
  readonly logger: Logger;
}

/**
 * Main thread: asks the local server for accounts, one question at a time for all log-ins that came
 * before it. Nothing is kept: an account counts as soon as it was made.
 */
export class AccountLookups {
  readonly #options: AccountLookupsOptions;
  readonly #waiting: { readonly user: string; readonly answer: Answer }[] = [];
  #isAsking = false;

  constructor(options: AccountLookupsOptions) {
    this.#options = options;
  }

  /** `answer` gets null when the server does not say. */
  ask(user: string, answer: Answer): void {
    this.#waiting.push({ user, answer });
    if (!this.#isAsking) void this.#askAll();
  }

  async #askAll(): Promise<void> {
    this.#isAsking = true;
    while (this.#waiting.length > 0) {
      const asked = this.#waiting.splice(0, usersMax);
      const accounts = await this.#read([...new Set(asked.map(({ user }) => user))]);
      for (const { user, answer } of asked) {
        answer(
          accounts?.filter((each) => each.user === user || each.user === '' || each.needsTls) ??
            null,
        );
      }
    }
    this.#isAsking = false;
  }

  async #read(users: readonly string[]): Promise<readonly Account[] | null> {
    try {
      return await this.#options.read(users);
    } catch (thrown) {
      this.#options.logger.warn('accounts-not-read', { reason: messageOf(thrown) });
      return null;
    }
  }
}
