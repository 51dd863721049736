import { administratorPrivileges } from '../../mysql-bridge/server/accounts/app-account.ts';
import type { Tablespace } from '../../mysql-bridge/server/disk/missing-tablespaces.ts';
import {
  type Definers,
  importedAccounts,
  planAccounts,
  serverDefiners,
} from '../import/core/accounts.ts';
import type { FindingList } from '../import/core/findings.ts';
import { isSystemSchema } from '../import/core/statement-target.ts';
import type { RunSql } from '../import/move/sql.ts';
import type { OldServer } from '../import/old-server.ts';
import { listObjects } from '../import/stored-objects.ts';
import { checkComputedIndexes } from './computed-indexes.ts';
import { checkFulltextIndexes } from './fulltext-indexes.ts';
import { findObjections } from './objections.ts';
import { noteOrphanedPrivileges } from './orphaned-privileges.ts';
import { noteServerState } from './server-state.ts';
import type { AdoptingHost, SourceSurvey } from './source.ts';
import { isStrayProgram } from './stored-programs.ts';

const nativePassword = 'mysql_native_password';

/** Names all objections to a server's data, and what its adoption would change. Only reads. */
export async function surveyServer(
  server: OldServer,
  known: Pick<AdoptingHost, 'ownAccounts' | 'clusterOptions'> &
    Pick<SourceSurvey, 'options' | 'hasLiteralGrants'> & {
      /** Those of the source's settings that are known, by the names of their options. */
      readonly settings: ReadonlyMap<string, string>;
    },
  findings: FindingList,
): Promise<
  Pick<SourceSurvey, 'schemas' | 'options' | 'hasLiteralGrants' | 'rebuilt'> & {
    readonly tablespaces: readonly Tablespace[];
  }
> {
  const { options, settings, hasLiteralGrants, ownAccounts: existing } = known;
  const run: RunSql = (sql) => server.query(sql);
  const tablespaces = await findObjections(server, options, findings);
  const cluster = new Map([...known.clusterOptions, ...Object.entries(options)]);
  await checkComputedIndexes(run, { source: settings, cluster }, findings);
  const rebuilt = await checkFulltextIndexes(run, settings, findings);
  await noteServerState(run, findings);
  const [schemas, accounts] = [await server.schemas(), await server.accounts()];
  await noteOrphanedPrivileges(run, accounts, findings);
  const older = server.version.startsWith('8.') ? [nativePassword] : [];
  const planned = planAccounts(accounts, {
    existing,
    grantable: administratorPrivileges,
    plugins: new Set(['caching_sha2_password', 'sha256_password', 'mysql_no_login', ...older]),
    patternSchemas: hasLiteralGrants ? undefined : schemas,
  });
  for (const finding of planned.findings) findings.add(finding);
  const kept = importedAccounts(accounts, existing);
  await notePrograms(run, serverDefiners(existing, existing), findings);
  // Without this option, the accounts would lose their passwords.
  const needsNative =
    server.version.startsWith('8.4.') &&
    kept.some(({ definition }) => definition.includes(` IDENTIFIED WITH '${nativePassword}'`));
  return {
    schemas,
    tablespaces,
    rebuilt,
    hasLiteralGrants,
    options: { ...options, ...(needsNative && { [nativePassword]: 'ON' }) },
  };
}

async function notePrograms(run: RunSql, definers: Definers, findings: FindingList): Promise<void> {
  for (const object of await listObjects(run)) {
    const { schema, label, definer } = object;
    if (isStrayProgram(object)) findings.note(label, 'left out, because it is in a system schema');
    if (definer === null || isSystemSchema(schema)) continue;
    if (!definers.has(definer))
      findings.note(label, `the definer is the administrator instead of ${definer}`);
    if (object.kind === 'event')
      findings.note(label, 'disabled until binraft cutover or ALTER EVENT … ENABLE enables it');
  }
}
