import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { CheckReporting } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import { ownAddresses } from '../../base/own-addresses.ts';
import { type ScheduledTask, schedule } from '../../base/scheduler.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import type { AccountNeeds } from '../../mysql-bridge/server/accounts/open-accounts.ts';
import { isOutOfReach, type SeenAddresses } from '../../proxy/core/login/source-host.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { internalUser, replicaUser } from '../wiring/proxy-options.ts';

const namedMax = 5;
/** The most distinct account hosts that the proxy considers at a login. */
const hostsMax = 100;

export interface AccountWatchOptions extends CheckReporting {
  readonly bridge: Pick<Bridge, 'accountAdmin' | 'state'>;
  readonly proxy: Pick<NodeProxy, 'setAccountHosts'>;
  readonly config: Pick<NodeConfig, 'clientAuthorityFile' | 'mysql'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Polls MySQL's accounts, tells the proxy their hosts, and finds accounts that cannot log in
 * through the proxy.
 */
export class AccountWatch {
  readonly #options: AccountWatchOptions;
  readonly #task: ScheduledTask;
  #problem: string | null = null;
  #hosts: readonly string[] = [];

  constructor(options: AccountWatchOptions) {
    this.#options = options;
    this.#task = schedule(options, 'accountHosts', {
      run: () => this.#read(),
      onFailure: (thrown) =>
        options.logger.debug('accounts-not-read', { reason: messageOf(thrown) }),
    });
  }

  /**
   * Describes the accounts that cannot log in; null if there are none, or this node cannot tell.
   */
  get problem(): string | null {
    return this.#problem;
  }

  close(): void {
    void this.#task.stop();
  }

  async #read(): Promise<void> {
    const { bridge, config } = this.#options;
    const takesCertificates = config.clientAuthorityFile !== null;
    const addresses = config.mysql.clientAddresses ? 'any' : ownAddresses();
    const isHost = (host: string): boolean => isOutOfReach(host, addresses);
    // Only the primary reports lost accounts, so that the problem appears once.
    const isPrimary = bridge.state.kind === 'primary';
    const accounts = await bridge.accountAdmin?.accountReader.readOpenAccounts({
      ownUsers: [internalUser, replicaUser],
      unusual: isPrimary ? { isHost, isCertificate: !takesCertificates } : null,
    });
    this.#problem = lostAccounts(accounts?.unusual ?? [], { addresses, takesCertificates });
    this.#tellHosts(accounts?.hosts ?? []);
  }

  #tellHosts(all: readonly string[]): void {
    const hosts = all.toSorted().slice(0, hostsMax);
    if (String(hosts) === String(this.#hosts)) return;
    this.#hosts = hosts;
    this.#options.proxy.setAccountHosts(hosts);
  }
}

/** Describes the accounts that cannot log in; null if all can. Pure. */
export function lostAccounts(
  accounts: readonly AccountNeeds[],
  options: { readonly addresses: SeenAddresses; readonly takesCertificates: boolean },
): string | null {
  const { addresses, takesCertificates } = options;
  const byUser = Map.groupBy(accounts, ({ user }) => user);
  const reasons = [
    lostBy(
      'the host in the account',
      accounts.filter(
        (one) =>
          isOutOfReach(one.host, addresses) && !isSpare(one.host, byUser.get(one.user) ?? []),
      ),
    ),
    lostBy(
      'REQUIRE, as node.yaml has no clientAuthorityFile',
      accounts.filter(({ needsCertificate }) => needsCertificate && !takesCertificates),
    ),
    lostBy(
      'REQUIRE CIPHER',
      accounts.filter(({ needsCipher }) => needsCipher),
    ),
  ].filter((text) => text !== null);
  return reasons.length === 0 ? null : `nobody can log in with ${reasons.join(', nor with ')}`;
}

/** Installers create a user at several spellings of a host, and one that works is enough. */
function isSpare(host: string, ofUser: readonly AccountNeeds[]): boolean {
  const has = (other: string): boolean => ofUser.some((one) => one.host === other);
  if (['::1', 'localhost.localdomain'].includes(host) && has('localhost')) return true;
  const isNoAddress = /[g-z]|\..*:/i.test(host);
  return isNoAddress && has('%');
}

function lostBy(reason: string, lost: readonly AccountNeeds[]): string | null {
  if (lost.length === 0) return null;
  const names = lost.slice(0, namedMax).map(({ user, host }) => `'${user}'@'${host}'`);
  const others = lost.length > namedMax ? [`${lost.length - namedMax} others`] : [];
  return `${[...names, ...others].join(', ')}, because of ${reason}`;
}
