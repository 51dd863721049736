import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import { AccountShare } from './account-share.ts';
import type { SharedAccount } from './admission-messages.ts';
import { type AccountSettings, parseAccountSettings } from './core/admission/account-settings.ts';
import { Breaker, type StatementCounts } from './core/admission/breaker.ts';
import type { AccountAttribute, AccountStatus } from './proxy-api.ts';

/** The interval at which circuit breakers are evaluated, if any account has one. */
const breakerStepMs = 100;

export interface AccountLimitsOptions {
  readonly workers: number;
  /** Only `staleMs` applies to this user. */
  readonly administrator: string | undefined;
  readonly allowsDrills: boolean;
  readonly onChange: (accounts: readonly SharedAccount[]) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface LimitedAccount {
  readonly settings: AccountSettings;
  readonly share: AccountShare;
  readonly breaker: Breaker;
  /** The statement totals at the breaker's previous step. */
  counted: StatementCounts;
}

/** Main thread: the accounts that have settings, their counters and their circuit breakers. */
export class AccountLimits {
  readonly #options: AccountLimitsOptions;
  #accounts = new Map<string, LimitedAccount>();
  #faults: readonly string[] = [];
  #published = '[]';
  #stopBreakers: (() => void) | null = null;

  constructor(options: AccountLimitsOptions) {
    this.#options = options;
  }

  /** Describes the settings that are wrong, and therefore have no effect. */
  get faults(): readonly string[] {
    return this.#faults;
  }

  get status(): readonly AccountStatus[] {
    return [...this.#accounts].map(([user, { settings, share }]) => ({
      user,
      settings,
      running: share.running,
      waiting: share.waiting,
      breaker: settings.breakerMs === undefined ? null : share.breaker,
      timedOut: share.statements.timedOut,
      refused: {
        busy: share.refused('busy'),
        breaker: share.refused('breaker'),
        stale: share.refused('stale'),
      },
    }));
  }

  /**
   * Applies the account attributes that were just read from the server, and ends expired drills.
   */
  update(attributes: readonly AccountAttribute[]): void {
    const faults: string[] = [];
    const byUser = new Map<string, AccountSettings>();
    for (const attribute of attributes) {
      const { user, host } = attribute;
      const report = (text: string): number => faults.push(`'${user}'@'${host}': ${text}`);
      const settings = this.#settingsOf(attribute, report);
      if (Object.keys(settings).length === 0) continue;
      const earlier = byUser.get(user);
      if (earlier === undefined) byUser.set(user, settings);
      else if (JSON.stringify(earlier) !== JSON.stringify(settings))
        report('another account with this user name has other settings, which apply to both');
    }
    this.#faults = faults;
    const json = JSON.stringify([...byUser]);
    if (json === this.#published) return;
    this.#published = json;
    this.#replace(byUser);
  }

  close(): void {
    this.#stopBreakers?.();
    this.#stopBreakers = null;
  }

  #settingsOf({ user, json }: AccountAttribute, report: (text: string) => void): AccountSettings {
    const { administrator, allowsDrills, clock } = this.#options;
    const { settings, faults } = parseAccountSettings(JSON.parse(json));
    for (const fault of faults) report(fault);
    if (user === administrator) {
      const { staleMs, ...limits } = settings;
      if (Object.keys(limits).length > 0) report('only staleMs applies to the administrator');
      return staleMs === undefined ? {} : { staleMs };
    }
    const { drill, ...others } = settings;
    const isDrillDue = drill !== undefined && clock.wallMs() < Date.parse(drill.until);
    if (isDrillDue && !allowsDrills) report('a drill needs proxy.allowDrills in node.yaml');
    return isDrillDue && allowsDrills ? settings : others;
  }

  #replace(byUser: ReadonlyMap<string, AccountSettings>): void {
    const { clock, onChange } = this.#options;
    this.#accounts = new Map(
      [...byUser].map(([user, settings]) => [user, this.#accountWith(user, settings)]),
    );
    const accounts = [...this.#accounts];
    onChange(
      accounts.map(([user, { settings, share }]) => ({ user, settings, buffer: share.buffer })),
    );
    if (accounts.every(([, { settings }]) => settings.breakerMs === undefined)) this.close();
    else this.#stopBreakers ??= clock.every(breakerStepMs, () => this.#stepBreakers());
  }

  /** An account keeps its counters when its settings change, and its breaker begins closed. */
  #accountWith(user: string, settings: AccountSettings): LimitedAccount {
    const known = this.#accounts.get(user);
    if (known !== undefined && JSON.stringify(known.settings) === JSON.stringify(settings))
      return known;
    const share = known?.share ?? AccountShare.allocate(this.#options.workers);
    share.setBreaker('closed');
    return { settings, share, breaker: new Breaker(), counted: share.statements };
  }

  #stepBreakers(): void {
    const { clock, logger } = this.#options;
    for (const [user, account] of this.#accounts) {
      const { breaker, counted, settings, share } = account;
      if (settings.breakerMs === undefined) continue;
      const { inTime, timedOut } = share.statements;
      account.counted = { inTime, timedOut };
      const delta = { inTime: inTime - counted.inTime, timedOut: timedOut - counted.timedOut };
      breaker.step(delta, { nowMs: clock.monotonicMs(), openMs: settings.breakerMs });
      if (breaker.state === share.breaker) continue;
      share.setBreaker(breaker.state);
      logger.warn('breaker-changed', { user, state: breaker.state });
    }
  }
}
