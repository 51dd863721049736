import { lookup } from 'node:dns/promises';
import { isLoopbackAddress, plainAddress } from '../../../base/ip-address.ts';
import { isHashOf } from '../../../mysql-bridge/server/accounts/stored-password.ts';
import { isThisMachine } from '../../client/administrator.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import { isServerAccount } from '../core/accounts.ts';
import type { ImportFinding } from '../core/findings.ts';
import {
  type AccountState,
  type AccountsAtCutover,
  loginObstacles,
  type SourceClient,
} from '../login-obstacles.ts';
import type { OldServer } from '../old-server.ts';
import { listSessions } from '../process-list.ts';
import { readRetainedHashes } from '../retained-passwords.ts';
import { ownPasswordsOf } from '../target.ts';
import type { FollowingOptions } from './following.ts';
import type { RunSql } from './sql.ts';

// Reads who is connected to the source, and the accounts of both sides.

export async function readAccountStates(run: RunSql): Promise<readonly AccountState[]> {
  const rows =
    await run(`SELECT User AS user, Host AS host, account_locked AS locked, password_expired AS expired,
      ssl_type AS tls, LENGTH(ssl_cipher) AS cipher, HEX(COALESCE(authentication_string, '')) AS hash,
      UNIX_TIMESTAMP(password_last_changed) AS changed FROM mysql.user`);
  const retained = await readRetainedHashes(run);
  return rows.map(({ user, host, locked, expired, tls, cipher, hash, changed }) => {
    const certificate = tls === 'X509' || tls === 'SPECIFIED' ? 'certificate' : null;
    return {
      name: `${user}@${host}`,
      user: String(user),
      host: String(host),
      isLocked: locked === 'Y',
      isExpired: expired === 'Y',
      isSocketOnly: host === 'localhost' && (user === 'root' || hash === ''),
      needs: Number(cipher) > 0 ? 'cipher' : certificate,
      passwordHash: String(hash),
      hasSecondPassword: retained.has(`${user}@${host}`),
      passwordChangedSeconds: Number(changed),
    };
  });
}

/** Clients with a session now are `missing`. Those that only had one earlier are notes. */
export async function checkLogins(
  server: OldServer,
  { named, target }: Pick<FollowingOptions, 'named' | 'target'>,
  known: Omit<AccountsAtCutover, 'isSameHost'>,
): Promise<readonly ImportFinding[]> {
  const { host } = server.address;
  const isSourceHere = host.startsWith('/') || (await isThisMachine(host));
  const isSameHost = host === target.host || (isSourceHere && (await isThisMachine(target.host)));
  const facts = { ...known, isSameHost, withOtherPassword: await withOtherPassword(known, target) };
  const sessions = await readSessions(server);
  const concerned = (sessions ?? []).filter(
    ({ db }) => named.length === 0 || named.includes(String(db)),
  );
  const present = loginObstacles(await clientsOf(concerned, server), facts);
  // An application that connects for each request may have no session at this moment.
  const sql =
    'SELECT user AS user, host AS host FROM performance_schema.accounts WHERE user IS NOT NULL';
  const seen = await server.query(sql).catch(() => []);
  const existing = seen.filter(({ user }) => known.source.some((one) => one.user === user));
  const earlier = loginObstacles(await clientsOf(existing, server), { ...facts, excused: [] })
    .filter(({ what }) => present.every((one) => one.what !== what))
    .map(
      ({ what, why }) =>
        ({ kind: 'note', what, why: `has used the source, and could not log in: ${why}` }) as const,
    );
  const unseen = `were not checked, because ${server.name} cannot see them; grant it PROCESS`;
  const unknown =
    sessions === null
      ? [{ kind: 'note', what: "the source's sessions", why: unseen } as const]
      : [];
  return [...present, ...earlier, ...unknown];
}

/** Hashes are salted, so two can be compared only by a password that one of them has. */
async function withOtherPassword(
  { source, cluster }: Pick<AccountsAtCutover, 'source' | 'cluster'>,
  target: ImportTarget,
): Promise<readonly string[]> {
  const names: string[] = [];
  for (const [user, password] of ownPasswordsOf(target)) {
    const name = `${user}@%`;
    const hasIt = async (accounts: readonly AccountState[]): Promise<boolean | undefined> => {
      const found = accounts.find((one) => one.name === name);
      return (
        found &&
        (await isHashOf(Buffer.from(found.passwordHash, 'hex').toString(), Buffer.from(password)))
      );
    };
    if ((await hasIt(source)) === false && (await hasIt(cluster))) names.push(name);
  }
  return names;
}

type Rows = Awaited<ReturnType<OldServer['query']>>;

/** Null if the account sees only its own sessions. */
async function readSessions(server: OldServer): Promise<Rows | null> {
  const threads = await server
    .query(`SELECT DISTINCT processlist_user AS user, processlist_host AS host, processlist_db AS db, connection_type AS transport
      FROM performance_schema.threads WHERE connection_type IS NOT NULL AND processlist_user IS NOT NULL
        AND processlist_command NOT IN ('Connect', 'Binlog Dump', 'Binlog Dump GTID')`)
    .catch(() => []);
  if (threads.length > 0) return threads;
  // Like the whole process list, this table needs the privilege PROCESS.
  const probe = await server
    .query('SELECT 1 FROM information_schema.innodb_metrics LIMIT 1')
    .catch(() => null);
  if (probe === null) return null;
  return (await listSessions((sql) => server.query(sql)))
    .filter(
      ({ command, user }) => /^(?:Sleep|Query|Execute)$/.test(command) && user !== 'system user',
    )
    .map(({ user, host, db }) => ({ user, host, db }));
}

async function clientsOf(rows: Rows, server: OldServer): Promise<readonly SourceClient[]> {
  const clients = new Map<string, SourceClient>();
  for (const { user, host, transport } of rows) {
    const key = `${user}@${host} ${transport}`;
    if (user === server.address.user || isServerAccount(`${user}@${host}`) || clients.has(key))
      continue;
    // A source that resolves names reports them instead of addresses.
    const found = await lookup(String(host)).catch(() => null);
    const address =
      found === null || isLoopbackAddress(found.address) ? null : plainAddress(found.address);
    clients.set(key, { user: String(user), address, lacksTls: transport === 'TCP/IP' });
  }
  return [...clients.values()];
}
