import { schemaObjectKinds } from '../../../mysql-bridge/formats/sql/object-kinds.ts';
import { readClusterAccounts, readGrantTargets } from '../cluster-accounts.ts';
import { type AccountStep, planAccounts, quotedAccount } from '../core/accounts.ts';
import { OldServer } from '../old-server.ts';
import { listObjects } from '../stored-objects.ts';
import type { Following } from './following.ts';
import type { RunSql } from './sql.ts';

const aboutAccount = /^(?:account|privileges of) (.*)$/s;
const aboutObject = new RegExp(`^(?:${schemaObjectKinds.join('|')}) `);

/**
 * Withdraws the findings about what could not be imported, if the operator has added it to the
 * cluster or dropped it at the source. The next comparison then includes such an object.
 */
export async function acceptRepairs(following: Following): Promise<void> {
  const { address, cluster, follower, isForced, named } = following.options;
  const missing = follower.findings.all.filter(({ kind }) => kind === 'missing');
  if (missing.length === 0 || isForced) return;
  using server = await OldServer.open(address);
  const theirs = await labelsOf((sql) => server.query(sql));
  const ours = await labelsOf(cluster);
  const { steps } = planAccounts(named.length > 0 ? [] : await server.accounts(), {
    ...(await readClusterAccounts({ run: cluster }, following.move.details.imported.accounts)),
    ...(await readGrantTargets(server, cluster, { schemas: follower.schemas, objects: [] })),
  });
  for (const { what } of missing) {
    const [, account] = aboutAccount.exec(what) ?? [];
    const isRepaired =
      account === undefined
        ? aboutObject.test(what) && theirs.has(what) === ours.has(what)
        : await hasEffect(
            steps.filter((step) => step.what === what),
            account,
            cluster,
          );
    if (!isRepaired) continue;
    follower.findings.withdraw(what);
    if (account === undefined) following.discardComparison();
  }
}

async function labelsOf(run: RunSql): Promise<ReadonlySet<string>> {
  return new Set((await listObjects(run)).map(({ label }) => label));
}

/** Whether the account exists, and has a grant on everything that these steps grant on. */
async function hasEffect(
  steps: readonly AccountStep[],
  account: string,
  cluster: RunSql,
): Promise<boolean> {
  const rows = await cluster(`SHOW GRANTS FOR ${quotedAccount(account)}`).catch(() => null);
  const targetOf = (grant: string): string | undefined =>
    /^GRANT (?:.*? ON )?(.*) TO /s.exec(grant)?.[1];
  const held = rows?.map((row) => targetOf(String(Object.values(row)[0])));
  return steps.every(
    ({ sql }) =>
      held !== undefined && (targetOf(sql) === undefined || held.includes(targetOf(sql))),
  );
}
