import type { ImportFinding } from '../core/findings.ts';
import { hostFindings, renamedAccounts } from '../login-obstacles.ts';
import type { OldServer } from '../old-server.ts';
import { orphanedObjects } from '../stored-objects.ts';
import { readLoginRules } from '../target.ts';
import type { Following } from './following.ts';
import { checkLogins, readAccountStates } from './login-check.ts';
import { reviewAccounts } from './move-accounts.ts';

/** The accounts of a move, under the names that they have in the cluster now. */
export interface PresentAccounts {
  readonly imported: readonly string[];
  readonly toUnlock: readonly string[];
  readonly renamed: ReadonlyMap<string, string>;
  /** Each `missing` finding is a client of the source that could not log in. */
  readonly findings: readonly ImportFinding[];
}

export async function readPresentAccounts(
  { options, move }: Following,
  server: OldServer,
  excused: readonly string[] = [],
): Promise<PresentAccounts> {
  const isWhole = options.named.length === 0;
  const source = isWhole ? await readAccountStates((sql) => server.query(sql)) : [];
  const cluster = await readAccountStates(options.cluster);
  const renamed = renamedAccounts(move.details.imported.accounts, { source, cluster });
  const { toUnlock, notes } = reviewAccounts(move.details, {
    source: isWhole ? await server.accounts() : [],
    expiredInCluster: cluster.filter(({ isExpired }) => isExpired).map(({ name }) => name),
    inCluster: cluster.map(({ name }) => name),
    renamed,
  });
  const rules = await readLoginRules(options.target);
  const orphans = (await orphanedObjects(options.cluster))
    .filter(({ schema }) => options.follower.schemas.includes(schema))
    .map(
      ({ label, definer }): ImportFinding => ({
        kind: 'note',
        what: label,
        why: `cannot run in the cluster, which lacks its definer ${definer}; create that account with its privileges`,
      }),
    );
  const logins = await checkLogins(server, options, { source, cluster, toUnlock, rules, excused });
  return {
    imported: move.details.imported.accounts.map((name) => renamed.get(name) ?? name),
    toUnlock,
    renamed,
    findings: [...notes, ...hostFindings(toUnlock, rules.addresses), ...orphans, ...logins],
  };
}
