import { after, type Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import type { AppAccount } from '../../server/accounts/app-account.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { BridgeOptions } from './bridge-parts.ts';

const retryMs = 5000;

export type ManagedAccounts = Pick<BridgeOptions, 'appAccount' | 'administrator' | 'binlogAccount'>;

/** Creates or updates the configured accounts on a primary, and retries until that succeeds. */
export class AppAccountManager {
  readonly #prepare: BridgeOptions['prepare'];
  readonly #clock: Clock;
  readonly #logger: Logger;
  #accounts: readonly AppAccount[];
  /** One attempt at a time: a slow one must not bring an older password back. */
  #attempts: Promise<void> = Promise.resolve();
  #isReady: boolean;
  #fault: string | null = null;
  #outdatedUsers: readonly string[] = [];
  #cancelRetry: () => void = () => undefined;

  constructor(
    options: ManagedAccounts & Pick<BridgeOptions, 'prepare'>,
    parts: { readonly clock: Clock; readonly logger: Logger },
  ) {
    this.#accounts = listOf(options);
    this.#prepare = options.prepare;
    this.#clock = parts.clock;
    this.#logger = parts.logger;
    this.#isReady = this.#accounts.length === 0;
  }

  /**
   * Whether clients need not wait for the accounts. Only a primary knows this. A failed attempt
   * keeps it false only in a new cluster, which may have no account to log in with.
   */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** The error of the last attempt; null if it succeeded or there was none. */
  get fault(): string | null {
    return this.#fault;
  }

  /** The users whose files had a former password at the last attempt. */
  get outdatedUsers(): readonly string[] {
    return this.#outdatedUsers;
  }

  /** Sets the accounts for the next `ensure`. */
  replace(accounts: ManagedAccounts): void {
    this.#accounts = listOf(accounts);
  }

  /** Does the slow part of `ensure` on a replica. Never rejects: `ensure` reports what fails. */
  async preview(replica: ServerAdmin | null): Promise<void> {
    for (const account of this.#accounts)
      await replica?.previewAppAccount(account).catch(() => undefined);
  }

  /** `primary` returns the server's connections while it is the primary, and null otherwise. */
  ensure(primary: () => ServerAdmin | null, cluster: { readonly isNew: boolean }): void {
    const admin = primary();
    if (admin === null) return;
    this.#attempts = this.#attempts.then(async () => {
      this.#fault = await this.#attempt(admin);
      this.#isReady ||= this.#fault === null || !cluster.isNew;
      this.#cancelRetry();
      if (this.#fault !== null) this.#logger.warn('app-account-failed', { reason: this.#fault });
      // SQL may yet give an account the password of its file.
      else if (this.#outdatedUsers.length === 0) return;
      // Retry only on the same server. A later promotion calls `ensure` itself.
      this.#cancelRetry = after(this.#clock, retryMs, () => {
        if (primary() === admin) this.ensure(primary, cluster);
      });
    });
  }

  /** Returns what has failed, or null. One account's failure does not hold up the others. */
  async #attempt(admin: ServerAdmin): Promise<string | null> {
    const faults: string[] = [];
    const record = (thrown: unknown): void => void faults.push(messageOf(thrown));
    await this.#prepare?.().catch(record);
    const outdated: string[] = [];
    for (const account of this.#accounts)
      if ((await admin.ensureAppAccount(account).catch(record)) === 'outdated')
        outdated.push(account.user);
    this.#outdatedUsers = outdated;
    return faults.length === 0 ? null : faults.join('; ');
  }
}

function listOf(accounts: ManagedAccounts): readonly AppAccount[] {
  const { appAccount, administrator = null, binlogAccount = null } = accounts;
  return [
    ...(appAccount === null ? [] : [appAccount]),
    ...(administrator === null ? [] : [{ ...administrator, isAdministrator: true }]),
    ...(binlogAccount === null ? [] : [{ ...binlogAccount, isFileOnly: true }]),
  ];
}
