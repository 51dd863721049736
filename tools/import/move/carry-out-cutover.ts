import { addressText } from '../../../base/host.ts';
import type { MovedSchemas } from '../../../mysql-bridge/replication/consumers/way-back.ts';
import { isOutOfReach } from '../../../proxy/core/login/source-host.ts';
import type { SnapshotComparison } from '../compare/compare-snapshots.ts';
import { hostFindings } from '../core/accounts.ts';
import { cutOver } from '../core/cutover-steps.ts';
import { cutoverRefused, ImportError } from '../errors.ts';
import { OldServer } from '../old-server.ts';
import { ImportReport } from '../report.ts';
import { addressesOf } from '../target.ts';
import { listSchemas } from './cluster-fence.ts';
import { cutoverActions } from './cutover-actions.ts';
import { type CutoverOutlook, printOutlook, readOutlook } from './cutover-outlook.ts';
import { type CutoverChoices, CutoverRequest } from './cutover-request.ts';
import { enabledEvents } from './events.ts';
import type { FinishedComparison, Following } from './following.ts';
import { printComparison } from './live-comparison.ts';
import { reviewAccounts } from './move-accounts.ts';
import type { MoveDetails } from './move-record.ts';
import { planSourceFence } from './source-fence.ts';
import { executedGtids } from './sql.ts';
import { runSteps } from './step-runner.ts';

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
  const { data, writers } = await compare(following, request, report);

  // The comparison may have taken hours, so everything else is read after it.
  using server = await OldServer.open(address);
  const outlook = await readOutlook(server, following.options.ports);
  checkChoices(outlook, choices);
  await following.noteSource(outlook.source);
  const details = await planDetails(following, { server, outlook, choices }, report);
  const signal = AbortSignal.timeout(1000 * choices.timeoutSeconds);
  try {
    await writers.check(await executedGtids(cluster), signal);
    await following.catchUp(server, signal);
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
    throw cutoverRefused(
      `the cluster has not caught up within ${choices.timeoutSeconds} s; try again when the source writes less`,
    );
  }
  if (choices.isDryRun) {
    print('The cutover can begin. This was a dry run, so nothing was changed.');
    return null;
  }
  if (!(await request.isAwaited()))
    throw cutoverRefused('the command was interrupted before writes were stopped');

  const applyUntil = following.applyUntil.bind(following);
  const actions = cutoverActions({
    ...details,
    server,
    outlook,
    follower,
    writers,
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
  print(
    `Writes were paused for ${(pausedMs / 1000).toFixed(1)} s. Applications can connect to ${addressText(target.host, target.port)} now.`,
  );
  print(
    `${details.wayBack === null ? '' : 'To return to the source, run binraft cutover --back. '}To end the move, run binraft cutover --finish.`,
  );
  const later =
    'the rows were counted and compared before the cutover, and later changes were applied';
  return { ...data, evidence: [...data.evidence, later] };
}

async function printPlan(
  { options }: Following,
  choices: CutoverChoices,
  report: ImportReport,
): Promise<void> {
  using server = await OldServer.open(options.address);
  const outlook = await readOutlook(server, options.ports);
  report.field('Source', `${server.name}, version ${server.version}`);
  const noWayBack = outlook.noWayBack ?? (choices.wantsWayBack ? null : 'of --no-way-back');
  printOutlook({ ...outlook, noWayBack }, report);
  checkChoices(outlook, choices);
}

function checkChoices({ noFence, noWayBack }: CutoverOutlook, choices: CutoverChoices): void {
  const needs = [
    ...(noFence !== null && !choices.isSourceStopped
      ? ['the source cannot be fenced, so stop its writers and add --source-is-stopped']
      : []),
    ...(noWayBack !== null && choices.wantsWayBack
      ? [`there is no way back, because ${noWayBack}; add --no-way-back to cut over without one`]
      : []),
  ];
  if (needs.length > 0) throw cutoverRefused(needs.join('. Also, '));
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
  }: {
    readonly server: OldServer;
    readonly outlook: CutoverOutlook;
    readonly choices: CutoverChoices;
  },
  report: ImportReport,
): Promise<Pick<MoveDetails, 'imported' | 'clusterFence' | 'sourceFence' | 'wayBack'>> {
  const { named, cluster, follower, target } = following.options;
  const locked = await cluster(
    "SELECT CONCAT(User, '@', Host) AS name FROM mysql.user WHERE account_locked = 'Y'",
  );
  const { toUnlock, notes } = reviewAccounts(following.move.details, {
    source: named.length > 0 ? [] : await server.accounts(),
    lockedInCluster: locked.map(({ name }) => String(name)),
  });
  const addresses = await addressesOf(target);
  const hosts = hostFindings(toUnlock, (host) => isOutOfReach(host, addresses));
  const skipped = Object.entries(follower.skipped).map(([rule, count]) => `${rule} ${count}`);
  if (skipped.length > 0) report.field('Skipped', skipped.join(', '));
  const missing = follower.findings.all.filter(({ kind }) => kind === 'missing');
  report.findings([...notes, ...hosts, ...missing], 'Not imported');
  const events = await enabledEvents((sql) => server.query(sql), follower.schemas);
  return {
    imported: { ...following.move.details.imported, schemas: follower.schemas },
    clusterFence: { accounts: toUnlock, events, schemas: [] },
    sourceFence: outlook.noFence === null ? planSourceFence(outlook.source) : null,
    wayBack: choices.wantsWayBack ? await movedSchemas(following) : null,
  };
}

async function movedSchemas({ options }: Following): Promise<MovedSchemas> {
  const { named, follower, cluster, isLowerCase } = options;
  if (named.length > 0) return { kind: 'only', names: named, isLowerCase };
  const imported = follower.schemas.map((name) => (isLowerCase ? name.toLowerCase() : name));
  const names = (await listSchemas(cluster)).filter((name) => !imported.includes(name));
  return { kind: 'except', names, isLowerCase };
}
