import { randomBytes } from 'node:crypto';
import { basename, join } from 'node:path';
import type { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { identifiedByHash } from '../../mysql-bridge/server/accounts/stored-password.ts';
import { openMysql2Session } from '../../mysql-bridge/server/connection/mysql2-session.ts';
import {
  dataDirectoryOf,
  rootPasswordName,
  writeSecret,
} from '../../mysql-bridge/server/disk/data-directory.ts';
import { absentFrom } from '../../mysql-bridge/server/disk/missing-tablespaces.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import { loadTimeZones } from '../../node/time-zones.ts';
import { internalUser } from '../../node/wiring/proxy-options.ts';
import { importedAccounts, serverDefiners } from '../import/core/accounts.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { SourcePosition } from '../import/core/source-position.ts';
import { type AdoptedCopy, ImportRecord } from '../import/import-record.ts';
import { digestsOf } from '../import/move/account-updates.ts';
import { unlockedAccounts } from '../import/move/move-accounts.ts';
import { executedGtids, type RunSql } from '../import/move/sql.ts';
import type { OldServer } from '../import/old-server.ts';
import { listObjects } from '../import/stored-objects.ts';
import type { AccountConversion } from './convert-accounts.ts';
import { copyPosition } from './copy-position.ts';
import { type FulltextRebuild, planFulltextRebuild } from './fulltext-indexes.ts';
import { findObjections, refuseMissing } from './objections.ts';
import {
  type PrivateServer,
  type PrivateServerOptions,
  startPrivateServer,
} from './private-server.ts';
import { emptyServerTables } from './server-state.ts';
import type { AdoptingHost, CopyOrigin, PhysicalSource, SourceSurvey } from './source.ts';
import { recoveryFlags } from './source-binlog.ts';
import { isStrayProgram, planPrograms } from './stored-programs.ts';
import { knowsZone } from './taken-settings.ts';

// Turns the copy of a plain server into the data of a node.

/** All that the conversion destroys in the copy, and needs again if it is repeated. */
export interface ConversionPlan extends AccountConversion {
  readonly schemas: readonly string[];
  readonly position: SourcePosition | null;
  /** The zone of the source's host, if events need it. Version 0.5.0 stored no optional field. */
  readonly zone?: string | null;
  readonly fulltext?: readonly FulltextRebuild[];
  /** The name of the zone that the cluster takes over. Null if it has none for it. */
  readonly usualZone?: string | null | undefined;
}

interface KnownFacts {
  readonly source: PhysicalSource;
  readonly host: AdoptingHost;
  readonly survey: SourceSurvey;
  readonly origin: CopyOrigin;
  readonly loadsZones: boolean;
}

/**
 * The first start recovers the copy, and loads none of its plugins. The objections are looked for
 * again, because a running source can change between the check and the end of the clone.
 */
export async function recoverCopy(
  server: PrivateServerOptions,
  findings: FindingList,
): Promise<void> {
  const files = dataDirectoryOf(server.directory);
  const flags = ['--skip-grant-tables', ...(await recoveryFlags(files))];
  await using started = await startPrivateServer(server, flags);
  const run: RunSql = (sql) => started.server.query(sql);
  const tablespaces = await findObjections(started.server, server.options, findings);
  refuseMissing(await absentFrom(files, tablespaces), findings);
  if (findings.missingCount === 0) await emptyServerTables(run);
  await started.stop();
}

/** Starts the copy with a new `root`, and logs in with the node's account. */
export async function openCopy(server: PrivateServerOptions): Promise<PrivateServer> {
  const newPassword = (): string => randomBytes(24).toString('base64url');
  const [own, root] = [
    { user: internalUser, password: newPassword() },
    { user: 'root', password: newPassword() },
  ];
  const statements = [];
  for (const { user, password } of [own, root])
    statements.push(
      `DROP USER IF EXISTS ${user}@localhost`,
      `CREATE USER ${user}@localhost ${await identifiedByHash(password)} PASSWORD EXPIRE NEVER`,
      `GRANT ALL ON *.* TO ${user}@localhost WITH GRANT OPTION`,
    );
  statements.push("GRANT PROXY ON ''@'' TO root@localhost WITH GRANT OPTION");
  const script = join(server.directory, 'init.sql');
  await writeSecret(script, statements.map((sql) => `${sql};\n`).join(''));
  await writeSecret(join(server.directory, rootPasswordName), `${root.password}\n`);
  const flags = [`--init-file=${script}`, '--plugin-load=mysql_clone.so;mysql_no_login.so'];
  return await startPrivateServer(server, flags, own);
}

export async function planConversion(
  copy: OldServer,
  known: KnownFacts,
  findings: FindingList,
): Promise<ConversionPlan> {
  const { host, survey, origin } = known;
  const run: RunSql = (sql) => copy.query(sql);
  const [schemas, accounts] = [await copy.schemas(), await copy.accounts()];
  const definers = serverDefiners(host.ownAccounts, host.ownAccounts);
  const [cloned] = await run(
    "SELECT binlog_file AS file, binlog_position AS position FROM performance_schema.clone_status WHERE binlog_file <> ''",
  );
  const lastCommit = cloned
    ? { file: basename(String(cloned['file'])), position: Number(cloned['position']) }
    : null;
  const objects = (await listObjects(run)).filter((object) => !isStrayProgram(object));
  return {
    schemas,
    accounts,
    fulltext: await Array.fromAsync(survey.rebuilt ?? [], (one) => planFulltextRebuild(run, one)),
    programs: await planPrograms(copy, definers),
    zone: await zoneOfEvents(copy, known, findings),
    usualZone: await usualZone(copy, known),
    objects: objects.map(({ label }) => label.toLowerCase()),
    patternSchemas: survey.hasLiteralGrants ? undefined : schemas,
    position: copyPosition(origin, { lastCommit, executed: await executedGtids(run) }),
  };
}

async function zoneOfEvents(
  copy: OldServer,
  { source, host, loadsZones }: KnownFacts,
  findings: FindingList,
): Promise<string | null> {
  const events = await copy.query(
    `SELECT CONCAT('event ', event_schema, '.', event_name) AS label FROM information_schema.events
     WHERE time_zone = 'SYSTEM' AND event_schema NOT IN ('mysql', 'sys')`,
  );
  if (events.length === 0) return null;
  // Without the tables the zone stays unknown.
  if (loadsZones) await loadZones(copy, host).catch(() => undefined);
  const zone = await source.systemZone((sql) => copy.query(sql));
  for (const { label } of zone === null ? events : [])
    findings.note(
      String(label),
      "its time zone SYSTEM is UTC in a cluster; a move gives it the zone of the source's host, and without one, create the event again in that zone",
    );
  return zone;
}

async function usualZone(
  copy: OldServer,
  { source, host, survey, loadsZones }: KnownFacts,
): Promise<string | null | undefined> {
  const zone = survey.taken?.settings['time_zone'];
  if (zone === undefined || /^[+-]/.test(zone)) return zone;
  const run: RunSql = (sql) => copy.query(sql);
  if (loadsZones) await loadZones(copy, host).catch(() => undefined);
  if (zone === 'SYSTEM') return await source.systemZone(run);
  return (await knowsZone(run, zone)) ? zone : null;
}

async function loadZones(
  { address }: OldServer,
  { installation, clock }: AdoptingHost,
): Promise<void> {
  const endpoint = { kind: 'socket', path: address.host } as const;
  await loadTimeZones({
    ...{ installation, clock, account: address, port: 0 },
    openSession: (target, options) => openMysql2Session({ ...target, endpoint }, options),
  });
}

/** Leaves the position for `binraft import --follow`, and replaces the source's GTIDs. */
export async function recordAdoption(
  copy: OldServer,
  { schemas, accounts, position }: ConversionPlan,
  known: Pick<AdoptedCopy, 'uuid' | 'writer' | 'upstream'> & {
    readonly ownAccounts: ReadonlySet<string>;
    readonly gtids: GtidSet;
  },
): Promise<void> {
  const run: RunSql = (sql) => copy.query(sql);
  const kept = importedAccounts(accounts, known.ownAccounts);
  if (position !== null)
    await new ImportRecord({ run }).recordAdoption({
      schemas,
      position,
      uuid: known.uuid,
      writer: known.writer,
      upstream: known.upstream,
      accounts: kept.map(({ name }) => name),
      unlockedAccounts: unlockedAccounts(kept),
      ...digestsOf(accounts),
      clusterGtids: known.gtids.toString(),
    });
  await run(`RESET ${versionNumber(copy.version) < 80_200 ? 'MASTER' : 'BINARY LOGS AND GTIDS'}`);
  await run(`SET GLOBAL gtid_purged = '${known.gtids}'`);
}
