import { loginDelayMsMax, requiresTls } from '../../mysql-bridge/server/config/login-policy.ts';
import { chosenOptions } from '../../mysql-bridge/server/options/option-names.ts';
import { defaultProxyLimits, type ProxyOptions } from '../../proxy/index.ts';
import { defaultRaftTimings } from '../../raft/core/config.ts';
import type { NamedAccounts } from '../config/account-files.ts';
import type { MemberConfig, NodeConfig } from '../config/config-schema.ts';
import { recordedOptions } from '../config/recorded-options.ts';

/** Names of internal accounts; nobody logs in with them through the proxy. */
export const internalUser = 'binraft';
export const replicaUser = 'binraft-replica';

/** The options of the proxy, from `node.yaml`. */
export function proxyOptions(
  { accounts, listen, mysql, proxy, proxyProtocol, reads, timings }: NodeConfig,
  self: MemberConfig,
): Pick<
  ProxyOptions,
  | 'addresses'
  | 'administrator'
  | 'allowsDrills'
  | 'balancers'
  | 'confirmedEach'
  | 'confirmedOnce'
  | 'limits'
  | 'readMode'
  | 'requiresTls'
  | 'reservedUsers'
  | 'serverSettings'
  | 'workers'
> {
  const { host, loopback } = listen;
  const chosen = chosenOptions(mysql.options);
  // A forwarded session outlasts each disturbance that its leader outlasts.
  const patienceMs =
    defaultRaftTimings.patienceTimeouts * timings.electionTicksMax * timings.tickMs;
  return {
    addresses: {
      readWrite: { host, loopback, port: listen.readWritePort },
      readOnly: { host, loopback, port: listen.readOnlyPort },
      forwardReadWrite: { host, port: self.forwardReadWritePort },
      forwardReadOnly: { host, port: self.forwardReadOnlyPort },
    },
    balancers: proxyProtocol.networks,
    readMode: reads,
    confirmedOnce: proxy.confirmOnce,
    confirmedEach: changesIsolation(mysql.options) ? 'all' : proxy.confirmEveryStatement,
    allowsDrills: proxy.allowDrills,
    workers: proxy.workers,
    limits: {
      ...defaultProxyLimits,
      sessionsMax: proxy.sessionsMax,
      failoverWaitMs: proxy.failoverWaitMs,
      linkSilenceMs: Math.max(defaultProxyLimits.linkSilenceMs, patienceMs),
      loginTimeoutMs: proxy.loginTimeoutMs,
      loginDelayMs: loginDelayMsMax(chosen),
      idleTimeoutMs: proxy.idleTimeoutMs,
      alterTableBytesMax: proxy.alterTableMaxMiB && proxy.alterTableMaxMiB * 1024 * 1024,
    },
    requiresTls: requiresTls(chosen),
    reservedUsers: [internalUser, replicaUser],
    administrator: accounts.administrator?.user,
    serverSettings: Object.fromEntries(chosenOptions(recordedOptions(mysql.options))),
  };
}

/** Whether sessions may begin at another level than REPEATABLE READ, also by `init_connect`. */
function changesIsolation(options: NodeConfig['mysql']['options']): boolean {
  return Object.entries(options)
    .map(([name, value]) => `${name}=${value}`)
    .some((option) => /isolation/i.test(option) && !/=repeatable-read$/i.test(option));
}

/** The passwords of the application and administrator accounts, by user name. */
export function knownPasswords({
  administrator,
  app,
  others,
}: NamedAccounts): ReadonlyMap<string, string> {
  const accounts = [...others, app, administrator].filter((account) => account !== null);
  return new Map(accounts.map(({ user, password }) => [user, password]));
}
