import { normalize } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { ownSessionSettings } from '../../mysql-bridge/server/connection/session-settings.ts';
import { canClone } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import { grantablePrivileges } from '../import/core/accounts.ts';
import type { FindingList } from '../import/core/findings.ts';
import { physicalSeconds } from '../import/estimate.ts';
import { checkFollowable, checkLoggedFully } from '../import/follow/check-source.ts';
import { findFixedOffset, findSystemZone } from '../import/follow/system-zone.ts';
import { nameOf, OldServer, type OldServerAddress } from '../import/old-server.ts';
import { checkRetention } from '../import/source-checks.ts';
import { readSourceSettings } from '../import/source-settings.ts';
import { cloneSource, rehearseClone } from './clone-source.ts';
import { dataOptions } from './data-options.ts';
import { refuseMissing } from './objections.ts';
import { checkBuild, percona } from './server-build.ts';
import { notePersisted } from './server-state.ts';
import type { AdoptingHost, PhysicalSource, SourceSurvey } from './source.ts';
import { surveyServer } from './survey-server.ts';

/** Without these, the check cannot see everything. */
const checkPrivileges = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT', 'PROCESS'];
const otherPrivileges = ['REPLICATION CLIENT', 'BACKUP_ADMIN', 'XA_RECOVER_ADMIN'];

/** A running server, whose files come by `CLONE`. */
export function liveSource(address: OldServerAddress, host: AdoptingHost): PhysicalSource {
  return {
    name: nameOf(address),
    method: 'CLONE',
    check: (findings) => checkLiveSource(address, host, findings),
    rehearse: () => rehearseClone(address, host),
    settings: async () => {
      using server = await OldServer.open(address);
      return await readSourceSettings(server);
    },
    copy: (target, _survey, onBytes) => cloneSource(address, host, { target, onBytes }),
    systemZone: async (run) => {
      using server = await OldServer.open(address);
      return await findSystemZone(server, { run });
    },
  };
}

async function checkLiveSource(
  address: OldServerAddress,
  host: AdoptingHost,
  findings: FindingList,
): Promise<SourceSurvey | null> {
  const { installation, mebibytesPerSecond } = host;
  using server = await OldServer.open(address);
  if (server.isMariaDb || !canClone(server.version, installation.version))
    findings.refuse(
      `version ${server.version}`,
      `this host's MySQL ${installation.version} cannot clone it; give --mysqld with the source's version, which must be MySQL 8.0.26 or newer`,
    );
  if (server.isMariaDb || server.version.startsWith('5.')) return null;
  await server.query(ownSessionSettings);
  const variables = await server.variables();
  checkCloneable(address, variables, findings);
  await checkBuild(percona.test(variables.get('version_comment') ?? ''), installation, findings);
  if (!(await checkAccount(server, findings))) return null;
  const options = dataOptions(variables);
  const hasLiteralGrants = variables.get('partial_revokes') === 'ON';
  const zone = (await findFixedOffset(server)) ?? variables.get('time_zone') ?? '';
  const settings = new Map([...variables, ['default_time_zone', zone]]);
  const known = { ...host, options, settings, hasLiteralGrants };
  const { tablespaces, ...survey } = await surveyServer(server, known, findings);
  // CLONE would leave such a table out without a warning.
  const unopened = await server.query(
    'SELECT file_name AS file FROM information_schema.files WHERE extent_size IS NULL',
  );
  const lacking = new Set(unopened.map(({ file }) => normalize(String(file))));
  refuseMissing(
    tablespaces.filter(({ file }) => lacking.has(normalize(file))),
    findings,
  );
  const persisted = await server.query(
    'SELECT variable_name AS name FROM performance_schema.persisted_variables',
  );
  notePersisted(
    persisted.map(({ name }) => String(name)).filter((name) => !(name in options)),
    findings,
  );
  const [size] = await server.query(
    `SELECT SUM(GREATEST(total_extents * extent_size, initial_size)) AS bytes
     FROM information_schema.files WHERE file_type <> 'TEMPORARY'`,
  );
  const bytes = Number(size?.['bytes']);
  try {
    await checkFollowable(server);
    await checkLoggedFully(server, survey.schemas);
    await checkRetention(server, physicalSeconds(bytes, mebibytesPerSecond), findings);
    if (variables.get('gtid_mode') !== 'ON')
      findings.note('the source', 'it can be followed, but a way back needs gtid_mode=ON');
  } catch (thrown) {
    findings.note('writes after the copy will not reach the cluster', messageOf(thrown));
  }
  const description = [`${server.name}, version ${server.version}`, await server.protection()];
  return { ...survey, zone, description, bytes, fingerprint: null };
}

function checkCloneable(
  { host, ssl }: OldServerAddress,
  variables: ReadonlyMap<string, string>,
  findings: FindingList,
): void {
  if (/^\/|:/.test(host))
    findings.refuse(`address ${host}`, 'CLONE needs a host name or an IPv4 address');
  if (ssl?.mode === 'VERIFY_IDENTITY')
    findings.refuse('--ssl-mode=VERIFY_IDENTITY', 'CLONE verifies no host name; use VERIFY_CA');
  if (!variables.has('clone_buffer_size'))
    findings.refuse(
      'plugin clone',
      "the source lacks it; there, run INSTALL PLUGIN clone SONAME 'mysql_clone.so'",
    );
  for (const name of ['innodb_redo_log_encrypt', 'innodb_undo_log_encrypt'])
    if (variables.get(name) === 'ON')
      findings.refuse(`option ${name}`, 'a cluster has no keyring; turn it off at the source');
}

/** Returns whether the account may see all that the check needs. */
async function checkAccount(server: OldServer, findings: FindingList): Promise<boolean> {
  const grants = await server.query('SHOW GRANTS');
  const held = grantablePrivileges(grants.flatMap((row) => Object.values(row).map(String)));
  const lacking = [...checkPrivileges, ...otherPrivileges].filter((name) => !held.has(name));
  if (lacking.length > 0)
    findings.refuse(server.name, `at the source, grant it ${lacking.join(', ')} ON *.*`);
  return checkPrivileges.every((name) => held.has(name));
}
