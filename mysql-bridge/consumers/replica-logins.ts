import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import type { Logger } from '../../base/logger.ts';
import { withinDeadline } from '../../base/within-deadline.ts';
import type { ConsumerAccess, ConsumerIdentity, UserAtHost } from './consumer-access.ts';

// A replica that lags still has the passwords and privileges that the primary has taken away. A
// session would keep them after the replica has caught up, so such a login waits.

export interface ReplicaLoginsOptions {
  /** The local server is a replica that may lack a change of an account, and a primary answers. */
  readonly mayLag: () => boolean;
  readonly localAccounts: (user: string) => Promise<readonly UserAtHost[]>;
  readonly localAccess: (identity: ConsumerIdentity) => Promise<ConsumerAccess>;
  readonly primaryAccess: (identity: ConsumerIdentity) => Promise<ConsumerAccess>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** It is not scaled, because it must end before `proxy.loginTimeoutMs`. */
const waitMs = 3000;
/** Replicas serve reads without a primary, so a silent one delays a login only this long. */
const answerMs = scaledDeadline(1000);
const retryMs = 100;

export class ReplicaLogins {
  readonly #options: ReplicaLoginsOptions;
  /** The logins of one user share a wait. The proxy limits how many logins are pending. */
  readonly #waits = new Map<string, Promise<boolean>>();

  constructor(options: ReplicaLoginsOptions) {
    this.#options = options;
  }

  /** False if the local server keeps access that this user has lost. Never rejects. */
  async mayLogIn(user: string): Promise<boolean> {
    if (!this.#options.mayLag()) return true;
    return await this.#waits.getOrInsertComputed(user, () =>
      this.#wait(user).finally(() => this.#waits.delete(user)),
    );
  }

  async #wait(user: string): Promise<boolean> {
    const { clock, logger } = this.#options;
    const deadlineMs = clock.monotonicMs() + waitMs;
    let isOutdated = false;
    const compare = async (): Promise<void> => {
      isOutdated = await this.#isOutdated(user);
    };
    do {
      await withinDeadline(compare(), answerMs, clock).catch(endOnAssertion);
      if (!isOutdated) return true;
      await clock.delay(retryMs);
    } while (clock.monotonicMs() < deadlineMs);
    logger.warn('replica-login-refused', { user });
    return false;
  }

  async #isOutdated(name: string): Promise<boolean> {
    const { localAccounts, localAccess, primaryAccess } = this.#options;
    for (const { user, host } of await localAccounts(name)) {
      const identity = { user, host, roles: [] };
      const primary = await primaryAccess(identity);
      if (hasLostAccess(await localAccess(identity), primary)) return true;
    }
    return false;
  }
}

/** MySQL itself applies a change of a table's privileges to the sessions that are open. Pure. */
export function hasLostAccess(before: ConsumerAccess, now: ConsumerAccess): boolean {
  if (before.kind !== 'open') return false;
  if (now.kind !== 'open') return true;
  const lacksAny = (wanted: readonly string[], found: readonly string[]): boolean =>
    !new Set(wanted).isSubsetOf(new Set(found));
  return (
    lacksAny(before.credentials, now.credentials) ||
    lacksAny(before.globalPrivileges, now.globalPrivileges) ||
    lacksAny(before.scope.schemas, now.scope.schemas) ||
    lacksAny(now.scope.revokedSchemas, before.scope.revokedSchemas)
  );
}
