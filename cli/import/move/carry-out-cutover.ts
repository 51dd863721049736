import { addressText } from '../../../base/host.ts';
import type { MovedSchemas } from '../../../mysql-bridge/consumers/way-back.ts';
import { protectionText } from '../../../mysql-bridge/server/client/ssl-mode.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import type { SnapshotComparison } from '../compare/compare-snapshots.ts';
import { cutOver } from '../core/cutover-steps.ts';
import { cutoverRefused, ImportError } from '../errors.ts';
import { AttemptSession } from '../follow/attempt-session.ts';
import { checkLoggedFully } from '../follow/check-source.ts';
import { startOverHint } from '../follow/interruptions.ts';
import { OldServer } from '../old-server.ts';
import { accountsFingerprint } from '../read-accounts.ts';
import { ImportReport } from '../report.ts';
import { printSettingDifferences } from '../source-settings.ts';
import { readLoginRules } from '../target.ts';
import { upgradeLines } from '../upgrade-risks.ts';
import { listSchemas } from './cluster-fence.ts';
import { raiseCounters } from './counters.ts';
import { cutoverActions } from './cutover-actions.ts';
import { type CutoverOutlook, checkChoices, printOutlook, readOutlook } from './cutover-outlook.ts';
import { type CutoverChoices, CutoverRequest } from './cutover-request.ts';
import { listEvents } from './events.ts';
import type { FinishedComparison, Following } from './following.ts';
import { printComparison } from './live-comparison.ts';
import type { MoveDetails } from './move-record.ts';
import { readNetTimeout } from './net-timeout.ts';
import { type PresentAccounts, readPresentAccounts } from './present-accounts.ts';
import { acceptRepairs } from './repairs.ts';
import { readSourceDialect } from './source-dialect.ts';
import { planSourceFence } from './source-fence.ts';
import { executedGtids, type RunSql, readValue } from './sql.ts';
import { runSteps, until } from './step-runner.ts';
import {
  checkSettingsUnchanged,
  type PlannedSettings,
  planSettings,
  takeSettings,
} from './take-settings.ts';
import { updateAccounts } from './update-accounts.ts';

const passesMax = 5;

/** Returns the comparison on which the cutover has relied; null after a dry run. */
export async function carryOutCutover(
  following: Following,
  request: CutoverRequest,
): Promise<SnapshotComparison | null> {
  const { address, target, follower, clock, terminal, cluster } = following.options;
  const { choices } = request;
  const print = (line: string): void => {
    request.line(line);
    terminal.line(line);
  };
  const report = new ImportReport({ ...terminal, line: print });
  await request.flush();
  await printPlan(following, choices, report);
  await acceptRepairs(following);
  checkComplete(following, report);
  const { data, writers } = await compare(following, request, report);

  // The comparison may have taken hours, so everything else is read after it.
  using server = await OldServer.open(address);
  const outlook = await readOutlook(server, following.options.ports, follower.schemas);
  checkChoices(outlook, choices);
  await following.noteSource(outlook.source);
  const accounts = await readPresentAccounts(following, server, choices.excusedAccounts);
  const planned = await planDetails(following, { server, outlook, choices, accounts }, report);
  const settings = await planSettings(server, following.options, choices.ignoredSettings);
  report.field('Takes', ...settings.statements);
  const dialect = choices.wantsWayBack ? await readSourceDialect(server, cluster) : undefined;
  await getReady(following, { server, writers }, choices);
  checkComplete(following, report);
  await checkLoggedFully(server, follower.schemas);
  if (!following.comparison.isReusable)
    print('Schema changes since the start of the comparison were applied, but not compared.');
  if (choices.isDryRun) {
    print('The cutover can begin. This was a dry run, so nothing was changed.');
    return null;
  }
  if (!(await request.isAwaited()))
    throw cutoverRefused('the command was interrupted before writes were stopped');

  const switched = await updateAccounts(following, server, accounts);
  await takeSettings(settings, cluster);
  await getReady(following, { server, writers }, choices);
  const imported = { ...following.move.details.imported, schemas: follower.schemas };
  const details = { ...planned, imported, switched };
  const applyUntil = following.applyUntil.bind(following);
  const actions = cutoverActions({
    wayBackSsl: choices.wayBackSsl,
    ...details,
    dialect,
    server,
    outlook,
    follower,
    writers,
    checkUnchanged: (source) => checkUnchanged(accounts, settings, source),
    clock,
    applyUntil,
  });
  const attempt = { details, actions, timeoutSeconds: choices.timeoutSeconds };
  const { phase, failure, pausedMs } = await runSteps(cutOver(), {
    target,
    source: address,
    clock,
    print,
    attempt,
  });
  if (phase === 'following')
    throw new ImportError(
      'CUTOVER_UNDONE',
      `${failure}. The cutover was undone, and the cluster follows the source as before`,
    );
  for (const line of closingLines(target, pausedMs, details)) print(line);
  const later =
    'the rows were counted and compared before the cutover, and later changes were applied';
  return { ...data, evidence: [...data.evidence, later] };
}

function closingLines(
  { host, port }: ImportTarget,
  pausedMs: number,
  { wayBack }: Pick<MoveDetails, 'wayBack'>,
): readonly string[] {
  return [
    `Writes were paused for ${(pausedMs / 1000).toFixed(1)} s. Applications can connect to ${addressText(host, port)} now.`,
    `${wayBack === null ? '' : 'To return to the source, run binraft cutover --back. '}To end the move, run binraft cutover --finish.`,
  ];
}

async function checkUnchanged(
  { fingerprint }: PresentAccounts,
  settings: PlannedSettings,
  source: RunSql,
): Promise<void> {
  if (fingerprint !== null && fingerprint !== (await accountsFingerprint(source)))
    throw new Error('an account has just been changed at the source; try again');
  await checkSettingsUnchanged(settings, source);
}

/** Does beforehand what would make the pause longer. */
async function getReady(
  following: Following,
  { server, writers }: { readonly server: OldServer } & Pick<FinishedComparison, 'writers'>,
  choices: CutoverChoices,
): Promise<void> {
  const signal = AbortSignal.timeout(1000 * choices.timeoutSeconds);
  try {
    if (!choices.isDryRun) await raiseCountersEarly(following, server, signal);
    await writers.check(await executedGtids(following.options.cluster), signal);
    await following.catchUp(server, signal);
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
    throw cutoverRefused(
      `the cluster has not caught up within ${choices.timeoutSeconds} s; try again when the source writes less`,
    );
  }
}

/** Each counter takes a commit. This leaves for the pause only the tables that are in use. */
async function raiseCountersEarly(
  { options }: Following,
  server: OldServer,
  signal: AbortSignal,
): Promise<void> {
  using session = new AttemptSession(options.target, 'text');
  await raiseCounters(
    (sql) => server.query(sql),
    until(signal, session.run),
    options.follower.schemas,
  );
}

async function printPlan(
  { options }: Following,
  choices: CutoverChoices,
  report: ImportReport,
): Promise<void> {
  using server = await OldServer.open(options.address);
  const outlook = await readOutlook(server, options.ports, options.follower.schemas);
  report.field('Source', `${server.name}, version ${server.version}`, await server.protection());
  const noWayBack = outlook.noWayBack ?? (choices.wantsWayBack ? null : 'of --no-way-back');
  printOutlook({ ...outlook, noWayBack }, report);
  const mode = choices.wayBackSsl?.mode ?? 'REQUIRED';
  if (noWayBack === null)
    report.field('Channel', `${protectionText(mode)} (--way-back-ssl-mode=${mode})`);
  const version = (await readValue(options.cluster, 'SELECT VERSION()')) ?? '';
  report.field('Version', ...upgradeLines(server.version, version));
  const { requiresTls } = await readLoginRules(options.target);
  await printSettingDifferences(server, { run: options.cluster, requiresTls }, report);
  checkChoices(outlook, choices);
}

/** The comparison leaves out what could not be imported. */
function checkComplete({ options }: Following, report: ImportReport): void {
  const missing = options.follower.findings.all.filter(({ kind }) => kind === 'missing');
  if (missing.length === 0 || options.isForced) return;
  report.findings(missing, 'Not imported');
  throw cutoverRefused(
    `the cluster lacks what is listed above. Create it there, or drop it at the source, and try again. To cut over without it, stop the import, and run it again with --force. ${startOverHint}`,
  );
}

async function compare(
  following: Following,
  request: CutoverRequest,
  report: ImportReport,
): Promise<FinishedComparison> {
  const { reusesComparison, isSourceStopped, isDryRun } = request.choices;
  // With stopped writers, a new comparison would be part of the downtime.
  const mayReuse = reusesComparison || (isSourceStopped && !isDryRun);
  if (!(mayReuse && following.comparison.isReusable)) following.discardComparison();
  const comparison = await following.finishComparison(passesMax, async (share) => {
    if ((await CutoverRequest.find(following.options.cluster)) !== null)
      throw cutoverRefused('another command has taken its place');
    request.showCompared(share);
    await following.applyRound();
  });
  printComparison(comparison.data, report);
  if (comparison.data.differences.length > 0) {
    throw cutoverRefused(
      'the cluster differs from the source. Correct these objects in the cluster, or stop the import, drop their schemas there, and run it again',
    );
  }
  return comparison;
}

async function planDetails(
  following: Following,
  {
    server,
    outlook,
    choices,
    accounts: { toUnlock, findings },
  }: {
    readonly server: OldServer;
    readonly outlook: CutoverOutlook;
    readonly choices: CutoverChoices;
    readonly accounts: PresentAccounts;
  },
  report: ImportReport,
): Promise<Pick<MoveDetails, 'clusterFence' | 'sourceFence' | 'wayBack' | 'netTimeout'>> {
  const { follower } = following.options;
  const skipped = Object.entries(follower.skipped).map(([rule, count]) => `${rule} ${count}`);
  if (skipped.length > 0) report.field('Skipped', skipped.join(', '));
  const source: RunSql = (sql) => server.query(sql);
  const why =
    'stays disabled, because a replica does not say whether an event runs; enable it after the cutover if it should';
  const received = (await listEvents(source, follower.schemas, 'SIDE_DISABLED')).map(
    (event) => ({ kind: 'note', what: `event ${event}`, why }) as const,
  );
  const notes = findings.filter(({ kind }) => kind === 'note');
  report.findings([...notes, ...received, ...follower.findings.all], 'Not imported');
  report.findings(findings, 'Cannot log in');
  if (notes.length < findings.length && !choices.ignoresAccounts)
    throw cutoverRefused(
      'what is listed above uses the source, and could not log in to the cluster or run there. Correct that, or name those that need no login with --ignore-accounts USER,USER',
    );
  const events = await listEvents(source, follower.schemas, 'ENABLED');
  return {
    clusterFence: { accounts: toUnlock, events, schemas: [] },
    sourceFence: outlook.noFence === null ? planSourceFence(outlook.source) : null,
    wayBack: choices.wantsWayBack ? await movedSchemas(following) : null,
    netTimeout: choices.wantsWayBack
      ? await readNetTimeout(source, outlook.source.canPersist)
      : undefined,
  };
}

async function movedSchemas({ options }: Following): Promise<MovedSchemas> {
  const { named, follower, cluster, isLowerCase } = options;
  if (named.length > 0) return { kind: 'only', names: named, isLowerCase };
  const imported = follower.schemas.map((name) => (isLowerCase ? name.toLowerCase() : name));
  const names = (await listSchemas(cluster)).filter((name) => !imported.includes(name));
  return { kind: 'except', names, isLowerCase };
}
