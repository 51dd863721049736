import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { addressText } from '../../base/host.ts';
import type { MySqlInstallation } from '../../mysql-bridge/replication/server/mysql-server.ts';
import type { Terminal } from '../text/terminal.ts';
import type { ImportTarget } from './cluster-connection.ts';
import { ClusterSchemas } from './cluster-schemas.ts';
import { ClusterSession } from './cluster-session.ts';
import { ChangePlanner } from './core/change-planner.ts';
import type { FindingList } from './core/findings.ts';
import { ImportError } from './errors.ts';
import { followServer } from './follow.ts';
import {
  type ImportChoices,
  type ImportContext,
  type ImportPlan,
  planImport,
} from './import-plan.ts';
import { type FinishedCopy, ImportRecord } from './import-record.ts';
import { openInputs } from './input/open-inputs.ts';
import { loadDump, loadScript } from './load.ts';
import { OldServer, type OldServerAddress } from './old-server.ts';
import { counted, ImportReport } from './report.ts';
import { openPlainSnapshot } from './snapshot/open-snapshot.ts';
import { fileSource, type ImportSource, serverSource } from './source.ts';
import { compareWithServer } from './verify.ts';

export interface ImportOptions extends ImportChoices {
  readonly from: OldServerAddress | { readonly paths: readonly string[] };
}

export interface ImportShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly target: ImportTarget;
  findMySql(): Promise<MySqlInstallation>;
}

/** The state of the cluster after an import, and how that was verified. */
interface ImportResult {
  readonly findings: FindingList;
  /** The objects in the imported schemas, with their numbers of rows. */
  readonly found: ReadonlyMap<string, number>;
  readonly evidence: readonly string[];
}

/** `binraft import`: checks the source, loads it, and compares the cluster with it. */
export async function runImport(options: ImportOptions, shell: ImportShell): Promise<void> {
  const { terminal, clock, target } = shell;
  await using resources = new AsyncDisposableStack();
  const source = await openSource(options, shell, resources);
  const session = new ClusterSession(target, clock);
  resources.defer(() => session.close());
  await session.open();
  const record = new ImportRecord(session);
  await record.read();
  const report = new ImportReport(terminal);
  const context = { choices: options, source, target, session, record, report, terminal, clock };
  const plan = await planImport(context);
  if (options.isCheck) terminal.line('The check is complete. Nothing was written.');
  else if (options.isFollowing) conclude(await copyAndFollow(plan, context), plan, context);
  else {
    const result = await (plan.isParallel ? importDump : importScript)(plan, context);
    await closeRecord(result, plan, context);
    conclude(result, plan, context);
  }
}

async function openSource(
  { from, schemas, isFollowing, characterSet }: ImportOptions,
  shell: ImportShell,
  resources: AsyncDisposableStack,
): Promise<ImportSource> {
  if (!('paths' in from)) {
    const server = resources.use(await OldServer.open(from));
    if (isFollowing) await server.checkBinlog();
    return await serverSource(server, schemas, await shell.findMySql());
  }
  if (!isFollowing) return fileSource(await openInputs(from.paths, resources), characterSet);
  const message = 'a dump cannot be followed: name its server as USER@HOST:PORT, or omit --follow';
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

/** A script has no expected result but the one that running it gives. */
async function importScript(plan: ImportPlan, context: ImportContext): Promise<ImportResult> {
  const { findings, survey } = await loadScript(plan, context);
  const found = await new ClusterSchemas(context.session).countRows(namesOf(plan));
  const evidence = [`the server ran ${counted(survey.statements, 'statement')} without an error`];
  return { findings, found, evidence };
}

async function importDump(plan: ImportPlan, context: ImportContext): Promise<ImportResult> {
  const { planner, evidence } = await loadDump(plan, context);
  const found = await new ClusterSchemas(context.session).countRows(namesOf(plan));
  return { findings: planner.findings, found, evidence };
}

async function copyAndFollow(plan: ImportPlan, context: ImportContext): Promise<ImportResult> {
  const { source, session, record, terminal, clock, target, choices } = context;
  assert(source.live !== null, 'only a server is followed');
  const { server } = source.live;
  const id = JSON.stringify([await server.uuid(), choices.schemas]);
  const copy = await copyToFollow(plan, context, { id, server });
  const { from } = copy;
  assert(from !== null, 'a copy that is followed has a binlog position');
  const planner = new ChangePlanner(plan.plannerOptions, copy.missing);
  await record.beginFollowing(id, copy);
  await followServer({ ...source.live, planner, session, record, from, clock, terminal });
  await record.end(namesOf(plan), plan.accounts);
  const { findings } = planner;
  using snapshot = await openPlainSnapshot(server, namesOf(plan));
  const evidence = await compareWithServer({ source: snapshot, findings }, plan, context);
  const found = await new ClusterSchemas(session).countRows(namesOf(plan));
  const address = addressText(target.host, target.port);
  terminal.line(`The cluster has caught up: applications can connect to ${address} now`);
  return { findings, found, evidence };
}

/**
 * Copies the server, unless an interrupted import has followed it to a position that it still has.
 */
async function copyToFollow(
  plan: ImportPlan,
  context: ImportContext,
  { id, server }: { readonly id: string; readonly server: OldServer },
): Promise<FinishedCopy> {
  const { record, terminal, session } = context;
  const earlier = await record.followedCopy(id);
  let isIntact = true;
  for (const { name, fingerprint } of record.schemas)
    if (fingerprint === null)
      isIntact &&= (await new ClusterSchemas(session).objects(name)) !== null;
  if (earlier?.from && isIntact && (await server.hasPlace(earlier.from))) {
    terminal.line('The copy exists already, so following resumes where it stopped');
    return earlier;
  }
  const { planner, from } = await loadDump(plan, context);
  const { all, missingCount } = planner.findings;
  if (missingCount > 0) context.report.findings(all, 'Not imported');
  return { from, missing: all.filter(({ kind }) => kind === 'missing') };
}

/** After errors, the fingerprints let the next import tell leftovers from data that is in use. */
async function closeRecord(
  { findings }: ImportResult,
  plan: ImportPlan,
  { record, session }: ImportContext,
): Promise<void> {
  if (findings.missingCount === 0) {
    await record.end(namesOf(plan), plan.accounts);
    return;
  }
  const cluster = new ClusterSchemas(session);
  const schemas = [];
  for (const { name, before } of plan.schemas)
    schemas.push({ name, before, fingerprint: await cluster.fingerprint(name) });
  await record.fail(schemas);
}

function conclude(
  { findings, found, evidence }: ImportResult,
  plan: ImportPlan,
  { report, terminal, choices }: ImportContext,
): void {
  report.findings(findings.all, 'Not imported');
  const rows = [...found.values()].reduce((sum, count) => sum + count, 0);
  const accounts =
    plan.accounts.length === 0 ? '' : `, ${counted(plan.accounts.length, 'account')}`;
  const totals = `${counted(rows, 'row')} in ${counted(plan.schemas.length, 'schema')}`;
  if (findings.missingCount === 0) {
    report.field('Verified', ...evidence);
    terminal.line(`All is there: ${totals}${accounts}`);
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
