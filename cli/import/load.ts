import { assert } from '../../base/assert.ts';
import { counted } from '../../base/counted.ts';
import { quoteName } from '../../base/quote-name.ts';
import { serverError } from './cluster-connection.ts';
import { ClusterSchemas } from './cluster-schemas.ts';
import { ClusterSession } from './cluster-session.ts';
import { type AccountStep, quotedAccount } from './core/accounts.ts';
import { FindingList } from './core/findings.ts';
import { ImportPlanner } from './core/planner.ts';
import { isAsRecorded, Resumption } from './core/resumption.ts';
import type { SourcePosition } from './core/source-position.ts';
import { ImportError } from './errors.ts';
import { findZones } from './follow/system-zone.ts';
import { type ImportContext, type ImportPlan, parallelSessions } from './import-plan.ts';
import type { PartBatch } from './input/read-statements.ts';
import { ParallelLoad } from './parallel-load.ts';
import { importProgress, type ProgressListener } from './progress.ts';
import { ScriptRun } from './script-run.ts';
import { dumpSnapshot } from './snapshot/dump-snapshot.ts';
import { openPlainSnapshot, openSourceSnapshot } from './snapshot/open-snapshot.ts';
import { compareWithDump, compareWithServer } from './verify.ts';
import { checkLeftAccounts, checkLeftovers } from './watch/leftovers.ts';

// The second pass over the source, which writes to the cluster.

export interface LoadedDump {
  readonly planner: ImportPlanner;
  /** The binlog position of the copy; null unless the source is to be followed. */
  readonly from: SourcePosition | null;
  /** What was verified. A copy that is followed is compared later. */
  readonly evidence: readonly string[];
}

/** Only each commit waits for a quorum round, and indexes are sorted in memory. */
const loadSetup = [
  'SET @binraft_confirm_once = 1',
  '/*!80027 SET innodb_ddl_buffer_size = 67108864 */',
  // Before MySQL 8.4, a foreign key could refer to any index.
  '/*!80400 SET restrict_fk_on_non_standard_key = OFF */',
];
/** From this size on, it is faster to build a table's secondary indexes after its rows. */
const largeTableBytes = 8 * 1024 * 1024;
const scriptAttemptsMax = 3;

/** Runs a script. If its session is lost, its work is removed and it starts over. */
export async function loadScript(plan: ImportPlan, context: ImportContext): Promise<ImportPlanner> {
  const { source, target, choices, terminal, record, watch } = context;
  for (let attempt = 1; attempt <= scriptAttemptsMax; attempt += 1) {
    if (attempt > 1) terminal.line('The connection was lost, so the script starts over');
    await startOver(plan, context, attempt > 1);
    const planner = new ImportPlanner(plan.plannerOptions);
    const script = new ScriptRun({
      batches: source.read(),
      planner,
      target,
      characterSet: choices.characterSet,
      isForced: choices.isForced,
      note: record.noteOfDefinition({ number: 0, kind: 'definition', what: '', digest: '' }),
      onProgress: progressOf(context),
    });
    const outcome = await watch.duringSession(() => script.run());
    if (outcome === 'finished') checkUnchanged(plan, planner);
    if (outcome !== 'disconnected') return planner;
  }
  const message = `the script lost its connection ${scriptAttemptsMax} times; see binraft status, then run the same command again`;
  throw new ImportError('IMPORT_INTERRUPTED', message);
}

/** Loads a dump or a server. An interrupted load is resumed if neither side has changed. */
export async function loadDump(plan: ImportPlan, context: ImportContext): Promise<LoadedDump> {
  const { record, session, terminal } = context;
  const pieces = await record.pieces();
  const names = plan.schemas.map(({ name }) => name);
  const hasLeftovers = plan.schemas.some((schema) => schema.hasLeftovers);
  const mayResume = hasLeftovers && pieces.length > 0;
  if (mayResume && isAsRecorded(pieces, await new ClusterSchemas(session).countRows(names))) {
    const rows = pieces.reduce((sum, piece) => sum + piece.rows, 0);
    terminal.line(`Resuming an interrupted import, which has loaded ${counted(rows, 'row')}`);
    await dropEarlierAccounts(plan, context);
    await record.addAccounts(plan.accounts);
    await createAssumedSchemas(plan, session);
    const resumed = await loadAndVerify(plan, context, new Resumption(pieces));
    if (resumed !== null) return resumed;
    terminal.line('The source has changed since then, so the import starts over');
    await startOver(plan, context, true);
  } else await startOver(plan, context, false);
  await record.allowResuming();
  const loaded = await loadAndVerify(plan, context, new Resumption([]));
  assert(loaded !== null, 'a load from the start has no record to differ from');
  return loaded;
}

/**
 * Removes what an earlier attempt has left. `hasWritten`: this process has made such an attempt.
 */
async function startOver(
  plan: ImportPlan,
  context: ImportContext,
  hasWritten: boolean,
): Promise<void> {
  const { record, session, terminal } = context;
  const used = plan.schemas.filter(({ hasLeftovers }) => hasLeftovers || hasWritten);
  await checkLeftovers(used, context, 'remove');
  const isRepeat =
    plan.schemas.length === 0 ||
    plan.schemas.some(({ name }) => record.schemas.some((one) => one.name === name));
  if (isRepeat) await dropEarlierAccounts(plan, context);
  await record.begin(plan.schemas, plan.accounts);
  if (used.length > 0 && !hasWritten)
    terminal.line(
      `Removing what an unfinished import has left in ${counted(used.length, 'schema')}`,
    );
  for (const one of used)
    await new ClusterSchemas(session).reset(one.name, one.before, () =>
      checkLeftovers([one], context, 'remove'),
    );
  await createAssumedSchemas(plan, session);
}

/**
 * An account that is kept would keep a password and privileges that the source has changed since.
 * One that a server no longer has is dropped too, unless it may be of another unfinished import.
 */
async function dropEarlierAccounts(plan: ImportPlan, context: ImportContext): Promise<void> {
  const { record, session, source } = context;
  const isOnlyImport = record.schemas.every(
    ({ name, fingerprint }) =>
      fingerprint === null || plan.schemas.some((one) => one.name === name),
  );
  const dropsAll = isOnlyImport && source.accounts.length > 0;
  const accounts = record.accounts.filter((one) => dropsAll || plan.accounts.includes(one));
  await checkLeftAccounts(accounts, context);
  for (const name of accounts) await session.run(`DROP USER IF EXISTS ${quotedAccount(name)}`);
}

async function createAssumedSchemas(plan: ImportPlan, session: ClusterSession): Promise<void> {
  for (const [name, { isAssumed }] of plan.survey.schemas)
    if (isAssumed) await session.run(`CREATE DATABASE IF NOT EXISTS ${quoteName(name)}`);
}

/** Null: the source is not the dump whose pieces `resumption` has. */
async function loadAndVerify(
  plan: ImportPlan,
  context: ImportContext,
  resumption: Resumption,
): Promise<LoadedDump | null> {
  const { source, choices, clock } = context;
  const load = (batches: AsyncIterable<PartBatch>): ReturnType<typeof loadPieces> =>
    loadPieces(plan, context, resumption, batches);
  if (source.live === null) {
    const loaded = await load(source.read());
    if (loaded === null) return null;
    checkUnchanged(plan, loaded.planner);
    return { ...loaded, from: null, evidence: await compareWithDump(loaded, plan, context) };
  }
  const { server } = source.live;
  const schemas = plan.schemas.map(({ name }) => name);
  const zones = await findZones(server, context.session);
  if (choices.isFollowing) {
    using snapshot = await openSourceSnapshot(server, { schemas: choices.schemas, clock });
    checkPlanned(snapshot.schemas, schemas);
    const loaded = await load(dumpSnapshot(snapshot, 'everything', zones));
    return loaded && { ...loaded, from: snapshot.place, evidence: [] };
  }
  const began = await server.now();
  using snapshot = await openPlainSnapshot(server, schemas);
  const loaded = await load(dumpSnapshot(snapshot, 'everything', zones));
  if (loaded === null) return null;
  const { findings } = loaded.planner;
  const writtenTables = (): Promise<readonly string[]> => server.writtenTables(schemas, began);
  const evidence = await compareWithServer(
    { source: snapshot, findings, writtenTables },
    plan,
    context,
  );
  return { ...loaded, from: null, evidence };
}

async function loadPieces(
  plan: ImportPlan,
  context: ImportContext,
  resumption: Resumption,
  batches: AsyncIterable<PartBatch>,
): Promise<{ readonly planner: ImportPlanner; readonly rows: ReadonlyMap<string, number> } | null> {
  const { source, record, target, clock } = context;
  const sizes = [...source.tables, ...plan.survey.rowBytes];
  const large = new Set(sizes.flatMap(([what, bytes]) => (bytes > largeTableBytes ? what : [])));
  const planner = new ImportPlanner({ ...plan.plannerOptions, large });
  const sessions = Array.from(
    { length: parallelSessions },
    () => new ClusterSession(target, clock),
  );
  try {
    await Promise.all(sessions.map((session) => session.setUp(loadSetup)));
    const onProgress = progressOf(context);
    let accountSteps = plan.accountSteps;
    const load = new ParallelLoad({
      batches,
      planner,
      sessions,
      record,
      resumption,
      onProgress,
      isCompared: source.live !== null,
      createDefiners: async () => {
        accountSteps = await createAccounts(accountSteps, context.session, new FindingList());
      },
    });
    const rows = await load.run();
    if (rows === null) return null;
    await createAccounts(accountSteps, context.session, planner.findings);
    return { planner, rows };
  } finally {
    for (const session of sessions) session.close();
  }
}

/** Following would not bring a schema that was created between the check and the snapshot. */
function checkPlanned(schemas: readonly string[], planned: readonly string[]): void {
  const added = schemas.find((name) => !planned.includes(name));
  if (added === undefined) return;
  const message = `the schema ${added} was created at the source during the check; run the same command again`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

/** A file that is still being written or downloaded has other statements in the second pass. */
function checkUnchanged({ survey }: ImportPlan, planner: ImportPlanner): void {
  if (planner.findings.missingCount > 0 || planner.survey.statements === survey.statements) return;
  planner.findings.refuse('the input', 'it has changed during the import');
}

/** Returns the steps that the cluster has refused, such as a grant on a view that it lacks. */
async function createAccounts(
  steps: readonly AccountStep[],
  session: ClusterSession,
  findings: FindingList,
): Promise<readonly AccountStep[]> {
  const refused: AccountStep[] = [];
  for (const step of steps) {
    try {
      await session.run(step.sql);
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      findings.refuse(step.what, serverError(thrown));
      refused.push(step);
    }
  }
  return refused;
}

function progressOf({ terminal, clock, source }: ImportContext): ProgressListener {
  return importProgress(terminal, clock, { ...source.size, label: 'loading' });
}
