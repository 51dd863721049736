import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import type { FoundPorts } from '../changes/find-ports.ts';
import type { Terminal } from '../text/terminal.ts';
import type { ImportTarget } from './cluster-connection.ts';
import { ClusterSchemas } from './cluster-schemas.ts';
import { ClusterSession } from './cluster-session.ts';
import { userOf } from './core/accounts.ts';
import type { FindingList } from './core/findings.ts';
import { ImportError } from './errors.ts';
import { checkFollowable } from './follow/check-source.ts';
import {
  type ImportChoices,
  type ImportContext,
  type ImportPlan,
  planImport,
} from './import-plan.ts';
import { ImportRecord } from './import-record.ts';
import { openInputs } from './input/open-inputs.ts';
import { loadDump, loadScript } from './load.ts';
import { checkAdoptedCopy, checkNotAdopted } from './move/adopted-copy.ts';
import { printOutlook, readOutlook } from './move/cutover-outlook.ts';
import { withUnlockedAccounts } from './move/move-accounts.ts';
import { forgetMove, type MoveRecord } from './move/move-record.ts';
import { isBeforeCutover, runMove, settleEarlierMove } from './move/run-move.ts';
import { type RunSql, readValue } from './move/sql.ts';
import { OldServer, type OldServerAddress } from './old-server.ts';
import { ImportReport } from './report.ts';
import { fileSource, type ImportSource, serverSource } from './source.ts';
import { checkLeftovers, obstacleIn, startWatching } from './watch/leftovers.ts';
import { WriteWatch } from './watch/write-watch.ts';

export interface ImportOptions extends ImportChoices {
  readonly from: OldServerAddress | { readonly paths: readonly string[] };
}

export interface ImportShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly target: ImportTarget;
  findPorts(): Promise<FoundPorts>;
}

/** The state of the cluster after an import, and how that was verified. */
interface ImportResult {
  readonly findings: FindingList;
  readonly rows: number;
  /** Following can add schemas to those of the plan, and drop some. */
  readonly schemas?: readonly string[];
  readonly evidence: readonly string[];
}

/** `binraft import`: checks the source, loads it, and compares the cluster with it. */
export async function runImport(options: ImportOptions, shell: ImportShell): Promise<void> {
  const { terminal, clock, target } = shell;
  await using resources = new AsyncDisposableStack();
  const session = resources.use(new ClusterSession(target, clock));
  const source = await openSource(options, resources, session);
  await session.open();
  const record = new ImportRecord(session);
  const report = new ImportReport(terminal);
  const run: RunSql = (sql) => session.run(sql);
  const hasUser = (user: string): boolean => record.accounts.some((one) => userOf(one) === user);
  const watch = resources.use(await WriteWatch.open({ ...shell, hasUser }, run));
  const context = {
    choices: options,
    source,
    target,
    session,
    record,
    watch,
    report,
    terminal,
    clock,
  };
  const move = await settleEarlierMove(context);
  if (options.isFollowing && move?.phase === 'switched') {
    terminal.line('The cutover is complete: the cluster takes the writes.');
    return;
  }
  await record.read();
  const claimed =
    options.isFollowing && options.schemas.length === 0 ? record.claimAdoption() : null;
  const plan = await planImport(context);
  const live =
    options.isFollowing && source.live !== null
      ? { ...source.live, ports: await shell.findPorts() }
      : null;
  if (live !== null)
    printOutlook(await readOutlook(live.server, live.ports, namesOf(plan)), report);
  const adopted = claimed && live && (await checkAdoptedCopy(claimed, context, live));
  startWatching(plan, context, adopted !== null && !options.isForced);
  const leftovers = plan.schemas.filter(({ hasLeftovers }) => hasLeftovers);
  // An import that follows may resume after the operator's repairs, and checks before it copies.
  if (live === null && !options.isCheck) checkNotAdopted(plan, context);
  if (live === null) await checkLeftovers(leftovers, context, 'resume');
  if (options.isCheck) return terminal.line('The check is complete. Nothing was written.');
  await watch.keep(run);
  if (live !== null) conclude(await runMove(plan, context, live, adopted), plan, context);
  else await importOnce(plan, context, move);
}

async function importOnce(
  plan: ImportPlan,
  context: ImportContext,
  move: MoveRecord | null,
): Promise<void> {
  const { session, record } = context;
  // This import replaces the record from which an interrupted move would resume.
  if (move !== null && isBeforeCutover(move)) await forgetMove((sql) => session.run(sql));
  const load = plan.isParallel ? importDump : importScript;
  const result = await load(withUnlockedAccounts(plan, record.accounts), context);
  await closeRecord(result, plan, context);
  conclude(result, plan, context);
}

async function openSource(
  { from, schemas, isFollowing, characterSet }: ImportOptions,
  resources: AsyncDisposableStack,
  session: ClusterSession,
): Promise<ImportSource> {
  if (!('paths' in from)) {
    const server = resources.use(await OldServer.open(from));
    if (isFollowing) await checkFollowable(server);
    return await serverSource(server, schemas);
  }
  const readVersion = async (): Promise<number> =>
    versionNumber((await readValue((sql) => session.run(sql), 'SELECT VERSION()')) ?? '');
  if (!isFollowing)
    return fileSource(await openInputs(from.paths, resources), characterSet, readVersion);
  const message = 'a dump cannot be followed: name its server as USER@HOST:PORT, or omit --follow';
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

/** A script has no expected result but the one that running it gives. */
async function importScript(plan: ImportPlan, context: ImportContext): Promise<ImportResult> {
  const { findings, survey } = await loadScript(plan, context);
  const rows = await countRows(plan, context);
  const evidence = [`the server ran ${counted(survey.statements, 'statement')} without an error`];
  return { findings, rows, evidence };
}

async function importDump(plan: ImportPlan, context: ImportContext): Promise<ImportResult> {
  const { planner, evidence } = await loadDump(plan, context);
  const rows = await countRows(plan, context);
  return { findings: planner.findings, rows, evidence };
}

async function countRows(plan: ImportPlan, { session }: ImportContext): Promise<number> {
  const found = await new ClusterSchemas(session).countRows(namesOf(plan));
  return found.values().reduce((sum, count) => sum + count, 0);
}

/** After errors, the fingerprints let the next import tell leftovers from data that is in use. */
async function closeRecord(
  { findings }: ImportResult,
  plan: ImportPlan,
  context: ImportContext,
): Promise<void> {
  const { record, session } = context;
  if (findings.missingCount === 0) {
    await record.end(namesOf(plan), plan.accounts);
    return;
  }
  const cluster = new ClusterSchemas(session);
  const schemas = [];
  for (const { name, before } of plan.schemas) {
    const fingerprint = await cluster.fingerprint(name, before);
    const isOwn = (await obstacleIn(name, context)) === null;
    schemas.push({ name, before, fingerprint: isOwn ? fingerprint : null });
  }
  await record.fail(schemas);
}

function conclude(
  { findings, rows, evidence, schemas }: ImportResult,
  plan: ImportPlan,
  { report, terminal, choices }: ImportContext,
): void {
  report.findings(findings.all, 'Not imported');
  const accounts =
    plan.accounts.length === 0 ? '' : `, ${counted(plan.accounts.length, 'account')}`;
  const totals = `${counted(rows, 'row')} in ${counted((schemas ?? plan.schemas).length, 'schema')}`;
  if (findings.missingCount === 0) {
    report.field('Verified', ...evidence);
    // A cutover has named the accounts that still lack their passwords.
    const lacks = [
      ...(plan.lostAccounts > 0 && !choices.isFollowing
        ? [`the passwords of ${counted(plan.lostAccounts, 'account')}`]
        : []),
      ...findings.all.filter(({ isLoss }) => isLoss).map(({ what }) => `the ${what}`),
    ];
    const verdict =
      lacks.length === 0 ? 'All is there' : `The data is there, but not ${lacks.join(' and ')}`;
    terminal.line(`${verdict}: ${totals}${accounts}`);
    return;
  }
  const next = choices.isFollowing
    ? 'Repair what is listed above before applications rely on it'
    : 'Fix the cause and run the same command again: it removes this attempt and starts over';
  const message = `the import is incomplete; the cluster has ${totals}. ${next}`;
  throw new ImportError('IMPORT_INCOMPLETE', message);
}

function namesOf({ schemas }: ImportPlan): readonly string[] {
  return schemas.map(({ name }) => name);
}
