import { assertNever } from '../base/assert.ts';
import { messageOf } from '../base/errors.ts';
import { type ScheduledTask, schedule } from '../base/scheduler.ts';
import type { Account } from '../mysql-bridge/formats/protocol/account-hosts.ts';
import { AccountLimits } from './account-limits.ts';
import type { AdmissionEvent, AdmissionRequest } from './admission-messages.ts';
import type { ProxyOptions } from './options.ts';
import type { AccountAttribute, AdmissionBackend } from './proxy-api.ts';

export interface AdmissionServiceOptions
  extends Pick<ProxyOptions, 'administrator' | 'allowsDrills' | 'clock' | 'logger' | 'workers'> {
  readonly backend: AdmissionBackend;
  readonly post: (worker: number, event: AdmissionEvent) => void;
}

/** Main thread: the part of admission control that needs the server or another worker. */
export class AdmissionService {
  readonly limits: AccountLimits;
  readonly #options: AdmissionServiceOptions;
  /** The workers in which a command waits for the replica. */
  readonly #staleWorkers = new Set<number>();
  /** Each callback waits for a read of the settings that begins after it was added. */
  readonly #afterRead: (() => void)[] = [];
  #attributes: readonly AccountAttribute[] = [];
  #attributesByUser = new Map<string, readonly AccountAttribute[]>();
  #isReading = false;
  #hasRead = false;
  #isReadOwed = true;
  #task: ScheduledTask | null = null;
  #isClosed = false;

  constructor(options: AdmissionServiceOptions) {
    const { administrator, allowsDrills = false, clock, logger, post, workers } = options;
    this.#options = options;
    this.limits = new AccountLimits({
      workers,
      administrator,
      allowsDrills,
      clock,
      logger,
      onChange: (accounts) => {
        for (let worker = 0; worker < workers; worker += 1)
          post(worker, { kind: 'accounts', accounts });
      },
    });
  }

  /** Call this once the workers run. */
  open(): void {
    this.#task = schedule(this.#options, 'accountLimits', {
      run: () => {
        // A read in progress may have begun before the change.
        if (this.#isReading) this.#isReadOwed = true;
        else void this.#read();
      },
      isUrgent: () => this.#isReadOwed,
    });
  }

  close(): void {
    this.#isClosed = true;
    void this.#task?.stop();
    this.limits.close();
  }

  /** See `MainServices`. */
  readSettings(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#afterRead.push(resolve);
    if (!this.#isReading) void this.#read();
    return promise;
  }

  #settingsOf({ user, host }: Pick<Account, 'user' | 'host'>): string | null {
    return this.#attributesByUser.get(user)?.find((one) => one.host === host)?.json ?? null;
  }

  /** Reads all settings again, unless the workers have the current settings of these accounts. */
  async catchUpWith(accounts: readonly Account[]): Promise<void> {
    const isCurrent = accounts.every((account) => account.settings === this.#settingsOf(account));
    if (!isCurrent || !this.#hasRead) await this.readSettings();
  }

  /** Never rejects. */
  async killQuery(connectionId: number): Promise<void> {
    const { backend, logger } = this.#options;
    await backend.killQuery(connectionId).catch((thrown: unknown) => {
      logger.warn('kill-failed', { reason: messageOf(thrown) });
    });
  }

  receive(worker: number, request: AdmissionRequest): void {
    const { backend, post } = this.#options;
    switch (request.kind) {
      case 'refresh':
        this.#staleWorkers.add(worker);
        backend.refresh();
        break;
      case 'offer-slot':
        post(request.worker, { kind: 'slot-offered', user: request.user });
        break;
      default:
        assertNever(request);
    }
  }

  /** Wakes the workers whose commands wait for the replica, because its freshness has advanced. */
  fresher(): void {
    for (const worker of this.#staleWorkers) this.#options.post(worker, { kind: 'fresher' });
    this.#staleWorkers.clear();
  }

  /**
   * One query serves all logins that came before it. If it fails, the known settings stay. While
   * none are known, the logins wait for the next poll.
   */
  async #read(): Promise<void> {
    const { backend, logger } = this.#options;
    this.#isReading = true;
    do {
      const served = this.#afterRead.length;
      this.#isReadOwed = false;
      const attributes = await backend.readAttributes().catch((thrown: unknown) => {
        logger.debug('accounts-not-read', { reason: messageOf(thrown) });
        return null;
      });
      this.#hasRead ||= attributes !== null;
      this.#isReadOwed ||= attributes === null;
      if (this.#isClosed || !this.#hasRead) break;
      this.#attributes = attributes ?? this.#attributes;
      this.#attributesByUser = Map.groupBy(this.#attributes, ({ user }) => user);
      if (attributes !== null) this.limits.update(attributes);
      for (const callback of this.#afterRead.splice(0, served)) callback();
    } while (this.#afterRead.length > 0);
    this.#isReading = false;
  }
}
