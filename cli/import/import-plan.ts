import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import type { Terminal } from '../text/terminal.ts';
import { checkTarget, type TargetSchema } from './check-target.ts';
import { readClusterAccounts, readGrantTargets } from './cluster-accounts.ts';
import type { ImportTarget } from './cluster-connection.ts';
import { ClusterSchemas } from './cluster-schemas.ts';
import { ClusterSession } from './cluster-session.ts';
import {
  type AccountStep,
  importedAccounts,
  isProviderAccount,
  planAccounts,
  serverDefiners,
} from './core/accounts.ts';
import type { InputSurvey } from './core/input-survey.ts';
import { ImportPlanner, type PlannerOptions } from './core/planner.ts';
import { ownFileNote } from './core/table-definition.ts';
import { DefinitionCheck } from './definition-check.ts';
import { ImportError } from './errors.ts';
import { estimateLines } from './estimate.ts';
import { checkLoggedFully } from './follow/check-source.ts';
import type { ImportRecord } from './import-record.ts';
import { hostFindings } from './login-obstacles.ts';
import { type RunSql, readValue } from './move/sql.ts';
import { Preflight } from './preflight.ts';
import { importProgress } from './progress.ts';
import type { ImportReport } from './report.ts';
import type { ImportSource } from './source.ts';
import { checkPrivileges, checkRetention, copyBytesPerSecond } from './source-checks.ts';
import { printSettingDifferences } from './source-settings.ts';
import { readLoginRules } from './target.ts';
import { upgradeLines, upgradeRisks } from './upgrade-risks.ts';
import type { WriteWatch } from './watch/write-watch.ts';

/** The flags of `binraft import`. */
export interface ImportChoices {
  /** The schemas to import; empty for all. */
  readonly schemas: readonly string[];
  /** Only check, and write nothing. */
  readonly isCheck: boolean;
  /** Import the rest when something cannot be imported. */
  readonly isForced: boolean;
  /** After the copy, apply the source's changes until the cutover. */
  readonly isFollowing: boolean;
  /** See `PlannerOptions`. */
  readonly acceptsQuestionMarks?: boolean;
  /** The character set of files that do not select one; null for UTF-8. */
  readonly characterSet: string | null;
}

/** What all phases of one import use. */
export interface ImportContext {
  readonly choices: ImportChoices;
  readonly source: ImportSource;
  readonly target: ImportTarget;
  /** The session that holds the import's lock. */
  readonly session: ClusterSession;
  readonly record: ImportRecord;
  readonly watch: WriteWatch;
  readonly report: ImportReport;
  readonly terminal: Terminal;
  readonly clock: Clock;
}

/** What the first pass over the source has found out for the second. */
export interface ImportPlan {
  readonly survey: InputSurvey;
  readonly plannerOptions: PlannerOptions;
  readonly schemas: readonly TargetSchema[];
  /** The accounts that the import creates, as `user@host`. */
  readonly accounts: readonly string[];
  /** The statements that copy the accounts of a server. */
  readonly accountSteps: readonly AccountStep[];
  /** The accounts that do not get their passwords. */
  readonly lostAccounts: number;
  /** True for a dump, and false for a script. */
  readonly isParallel: boolean;
}

/** Each session works while the others wait for the quorum. */
export const parallelSessions = 4;

/** Checks the source and the cluster, and prints the result. Writes nothing. */
export async function planImport(context: ImportContext): Promise<ImportPlan> {
  const { choices, source, session, record, report } = context;
  const cluster = await readClusterAccounts(session, record.accounts);
  const copied = importedAccounts(source.accounts, cluster.existing).map(({ name }) => name);
  const run: RunSql = (sql) => session.run(sql);
  const version = (await readValue(run, 'SELECT VERSION()')) ?? '';
  const plannerOptions: PlannerOptions = {
    only: choices.schemas,
    definers:
      source.accounts.length > 0
        ? serverDefiners(cluster.owners, cluster.existing)
        : cluster.owners,
    isDump: source.tool !== null || source.live !== null,
    isFollowing: choices.isFollowing,
    acceptsQuestionMarks: choices.acceptsQuestionMarks,
    sourceVersion: source.live?.server.version,
    risksOf: (sql, from) => upgradeRisks(sql, from, versionNumber(version)),
  };
  const planner = new ImportPlanner(plannerOptions);
  const { survey, findings } = planner;
  await runPreflight(planner, context);
  report.field('Source', ...source.describe());
  if (!survey.hasContent && findings.missingCount === 0) {
    report.findings(findings.all, 'Cannot be imported');
    throw new ImportError('IMPORT_SOURCE_FAILED', 'the source has nothing to import');
  }
  await checkServer(planner, context);
  const accounts = [...copied, ...survey.accounts.difference(cluster.existing)];
  const imported = { schemas: [...survey.schemas.keys()], objects: survey.objects };
  const planned = planAccounts(source.accounts, {
    ...cluster,
    ...(source.live && (await readGrantTargets(source.live.server, run, imported))),
    isFollowing: choices.isFollowing,
  });
  const { addresses, requiresTls } = await readLoginRules(context.target);
  const hosts = hostFindings(accounts, addresses);
  for (const finding of [...planned.findings, ...hosts]) findings.add(finding);
  const [names] = await session.run('SELECT @@lower_case_table_names AS mode');
  const ignoresCase = Number(names?.['mode']) !== 0;
  const schemas = await checkTarget({
    planner,
    cluster: new ClusterSchemas(session),
    record,
    ignoresCase,
  });
  report.field('Schemas', schemas.map(({ name }) => name).join(', ') || 'none');
  await printMethod(planner, version, context);
  const sourceVersion = source.live?.server.version ?? planner.origin.serverVersion ?? version;
  report.field('Version', ...upgradeLines(sourceVersion, version));
  if (source.live !== null)
    await printSettingDifferences(
      source.live.server,
      { run, requiresTls, isCheck: choices.isCheck },
      report,
    );
  // Adopted tables stay in their tablespaces.
  const shown = findings.all.filter(({ why }) => !record.isAdopted || why !== ownFileNote);
  report.findings(shown, 'Cannot be imported');
  if (findings.missingCount > 0 && !choices.isForced) {
    const message = `found ${counted(findings.missingCount, 'problem')}, and wrote nothing. Fix the source, or use --force to import the rest`;
    throw new ImportError('IMPORT_INCOMPLETE', message);
  }
  const isParallel = survey.firstScriptStatement === null;
  const lostAccounts = planned.findings.filter(({ isLoss }) => isLoss).length;
  return {
    survey,
    plannerOptions,
    schemas,
    accounts,
    accountSteps: planned.steps,
    lostAccounts,
    isParallel,
  };
}

async function checkServer(
  { survey, findings }: ImportPlanner,
  { source, choices, record }: ImportContext,
): Promise<void> {
  if (source.live === null) return;
  const { server } = source.live;
  await checkPrivileges(server, [...survey.schemas.keys()], findings);
  if (!choices.isFollowing) return;
  await checkLoggedFully(server, [...survey.schemas.keys()]);
  const bytes = source.tables.values().reduce((sum, size) => sum + size, 0);
  await checkRetention(server, record.isAdopted ? 0 : bytes / copyBytesPerSecond, findings);
}

async function runPreflight(planner: ImportPlanner, context: ImportContext): Promise<void> {
  const { source, choices, terminal, clock } = context;
  const session = new ClusterSession(context.target, clock);
  using catalogSession = new ClusterSession(context.target, clock);
  const onProgress = importProgress(terminal, clock, { ...source.size, label: 'checking' });
  const batches = source.read();
  try {
    await new Preflight({
      batches,
      planner,
      session,
      definitions: new DefinitionCheck(catalogSession, planner.findings),
      parsesRows: choices.isCheck,
      onProgress,
    }).run();
  } finally {
    session.close();
  }
}

async function printMethod(
  planner: ImportPlanner,
  clusterVersion: string,
  { source, choices, record, report }: ImportContext,
): Promise<void> {
  if (record.isAdopted && choices.isFollowing)
    return report.field('Method', 'the adopted data is the copy');
  report.field('Method', methodOf(planner, source));
  if (source.live === null || !choices.isCheck) return;
  const { server } = source.live;
  const { tables, indexBytes } = await server.sizes([...planner.survey.schemas.keys()]);
  const rowBytes = tables.values().reduce((sum, bytes) => sum + bytes, 0);
  const estimated = {
    rowBytes,
    fileBytes: rowBytes + indexBytes,
    version: server.version,
    isManaged: source.accounts.some(({ name }) => isProviderAccount(name)),
    isWhole: choices.schemas.length === 0,
  };
  report.field('Estimate', ...estimateLines(estimated, clusterVersion));
}

function methodOf({ survey, origin }: ImportPlanner, source: ImportSource): string {
  if (source.live !== null) return `a consistent snapshot, loaded in ${parallelSessions} sessions`;
  const tool = source.tool ?? [...origin.tools].join(' and ');
  if (survey.firstScriptStatement === null)
    return `a dump of ${tool}, loaded in ${parallelSessions} sessions`;
  const script = `a script of ${counted(survey.statements, 'statement')}, run in order in one session`;
  return tool === '' ? script : `${script}, because of ${survey.firstScriptStatement}`;
}
