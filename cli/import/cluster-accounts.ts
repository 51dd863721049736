import { type ClusterAccounts, grantablePrivileges } from './core/accounts.ts';
import type { GrantTargets } from './core/grants.ts';
import type { RunSql } from './move/sql.ts';
import type { OldServer } from './old-server.ts';
import { listObjects } from './stored-objects.ts';

/** The accounts of the cluster, and those among them that may be definers. */
export interface OwnersAndAccounts extends ClusterAccounts {
  /** The accounts without SYSTEM_USER. The administrator cannot name any other as a definer. */
  readonly owners: ReadonlySet<string>;
}

/** `ours` are the accounts that an unfinished import created. They count as absent. */
export async function readClusterAccounts(
  session: { readonly run: RunSql },
  ours: readonly string[],
): Promise<OwnersAndAccounts> {
  const accounts = await session.run(
    `SELECT CONCAT(User, '@', Host) AS name, EXISTS (SELECT 1 FROM mysql.global_grants g
       WHERE g.USER = u.User AND g.HOST = u.Host AND g.PRIV = 'SYSTEM_USER') AS is_system
     FROM mysql.user u`,
  );
  const grants = await session.run('SHOW GRANTS');
  const plugins = await session.run(
    "SELECT plugin_name AS name, plugin_status AS state FROM information_schema.plugins WHERE plugin_type = 'AUTHENTICATION'",
  );
  const pluginsIn = (wanted: string): ReadonlySet<string> =>
    new Set(plugins.filter(({ state }) => state === wanted).map(({ name }) => String(name)));
  const policy = await session.run("SHOW GLOBAL VARIABLES LIKE 'validate_password.length'");
  const names = accounts.map(({ name }) => String(name));
  const owners = accounts.filter(({ is_system: isSystem }) => Number(isSystem) === 0);
  return {
    existing: new Set(names.filter((name) => !ours.includes(name))),
    owners: new Set(owners.map(({ name }) => String(name))),
    grantable: grantablePrivileges(grants.flatMap((row) => Object.values(row).map(String))),
    validatesPasswords: policy.length > 0,
    plugins: pluginsIn('ACTIVE'),
    disabledPlugins: pluginsIn('DISABLED'),
  };
}

/** What the grants of a source can name once these schemas and objects are imported. */
export async function readGrantTargets(
  server: OldServer,
  cluster: RunSql,
  imported: { readonly schemas: readonly string[]; readonly objects: Iterable<string> },
): Promise<Omit<GrantTargets, 'grantable'>> {
  const [revokes] = await server.query("SHOW GLOBAL VARIABLES LIKE 'partial_revokes'");
  const labels = [...imported.objects, ...(await listObjects(cluster)).map(({ label }) => label)];
  return {
    patternSchemas: revokes?.['Value'] === 'ON' ? undefined : imported.schemas,
    objects: new Set(labels.map((label) => label.toLowerCase())),
  };
}
