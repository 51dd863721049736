import { RepeatedCheck } from '../../base/failing-checks.ts';
import { readAccess } from '../../mysql-bridge/consumers/read-access.ts';
import { ReplicaLogins } from '../../mysql-bridge/consumers/replica-logins.ts';
import { AccountChanges } from '../../mysql-bridge/replication/ledger/account-changes.ts';
import type { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import { isServerUp } from '../../mysql-bridge/replication/role/core/role-servers.ts';
import type { Freshness } from '../../mysql-bridge/replication/role/freshness.ts';
import type { AccountReader } from '../../mysql-bridge/server/accounts/account-reader.ts';
import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import type { NodeShell, ProxyBackend } from '../shell.ts';

// Connects the proxy with the accounts of the local server.

/** The proxy is built before the others, so these parts are read only when they are needed. */
interface AccountParts {
  readonly bridge: Bridge;
  readonly proxy: NodeProxy;
  readonly freshness: Freshness;
  readonly accountChanges: AccountChanges;
}

type AccountBackend = Pick<
  ProxyBackend,
  | 'admission'
  | 'areAccountsSettled'
  | 'hasTlsAccounts'
  | 'mayLogIn'
  | 'readAccounts'
  | 'readPasswordKey'
>;

export function accountBackend(
  shell: NodeShell,
  parts: AccountParts,
  connection: SqlConnection,
): AccountBackend {
  const check = new RepeatedCheck('the check of account limits', 0, shell);
  const reader = (): AccountReader | undefined => parts.bridge.accountAdmin?.accountReader;
  const { accessWatch, clock, logger } = shell;
  const logins = new ReplicaLogins({
    mayLag: () =>
      accessWatch.isAnswered &&
      parts.bridge.state.kind === 'replica' &&
      !parts.accountChanges.isSettled,
    localAccounts: (user) => parts.bridge.readAccounts([user]),
    localAccess: (identity) => readAccess(connection, identity),
    primaryAccess: (identity) => accessWatch.readAccess(identity),
    clock,
    logger,
  });
  return {
    mayLogIn: (user) => logins.mayLogIn(user),
    readAccounts: (users) => parts.bridge.readAccounts(users),
    hasTlsAccounts: async () => (await reader()?.hasTlsAccounts()) ?? true,
    readPasswordKey: async () => (await reader()?.readPasswordKey()) ?? null,
    areAccountsSettled: () => parts.accountChanges.isSettled,
    admission: {
      readAttributes: () => check.run(async () => (await reader()?.readAttributes()) ?? null),
      killQuery: async (id) => await parts.bridge.accountAdmin?.killQuery(id),
      refresh: () => parts.freshness.refresh(),
    },
  };
}

/** The bridge's intake must also call `receive`. */
export function followAccountChanges(
  ledger: TransactionLedger,
  { bridge, proxy }: Pick<AccountParts, 'bridge' | 'proxy'>,
): AccountChanges {
  const changes = new AccountChanges({
    ledger,
    appliedIndex: () => bridge.appliedIndex,
    onChange: () => proxy.forgetLogins(),
  });
  ledger.onEntries((entries) => changes.take(entries));
  ledger.onAdvance((index) => changes.advance(index));
  bridge.onState(({ kind }) => {
    if (!isServerUp(kind)) changes.serverStopped();
  });
  return changes;
}
