import { after, type Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import type { AppAccount } from '../server/app-account.ts';
import type { BridgeOptions, ServerAdmin } from './bridge-parts.ts';

const retryMs = 5000;

export type ManagedAccounts = Pick<BridgeOptions, 'appAccount' | 'administrator'>;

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

  /** Whether the accounts exist, or none is configured. Only a primary knows this. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** The error of the last attempt; null if it succeeded or there was none. */
  get fault(): string | null {
    return this.#fault;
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
  ensure(primary: () => ServerAdmin | null): void {
    const admin = primary();
    if (admin === null) return;
    const ensureAll = async (): Promise<void> => {
      await this.#prepare?.();
      for (const account of this.#accounts) await admin.ensureAppAccount(account);
    };
    this.#attempts = this.#attempts.then(ensureAll).then(
      () => {
        this.#isReady = true;
        this.#fault = null;
      },
      (thrown) => {
        this.#isReady = false;
        this.#fault = messageOf(thrown);
        this.#logger.warn('app-account-failed', { reason: this.#fault });
        // Retry only on the same server. A later promotion calls `ensure` itself.
        after(this.#clock, retryMs, () => {
          if (primary() === admin) this.ensure(primary);
        });
      },
    );
  }
}

function listOf({ appAccount, administrator = null }: ManagedAccounts): readonly AppAccount[] {
  return [
    ...(appAccount === null ? [] : [appAccount]),
    ...(administrator === null ? [] : [{ ...administrator, isAdministrator: true }]),
  ];
}
