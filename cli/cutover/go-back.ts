import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import { isMoved, type MovedSchemas } from '../../mysql-bridge/consumers/way-back.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { ImportTarget } from '../import/cluster-connection.ts';
import { compareSnapshots } from '../import/compare/compare-snapshots.ts';
import { goBack } from '../import/core/cutover-steps.ts';
import { cutoverRefused, ImportError } from '../import/errors.ts';
import {
  fenceCluster,
  listSchemas,
  planClusterFence,
  writableSchemas,
} from '../import/move/cluster-fence.ts';
import { printComparison } from '../import/move/live-comparison.ts';
import type { MoveDetails } from '../import/move/move-record.ts';
import type { MoveActions } from '../import/move/recorded-actions.ts';
import type { RunSql } from '../import/move/sql.ts';
import { runSteps, until } from '../import/move/step-runner.ts';
import {
  channelError,
  drainWayBack,
  forChannel,
  readWayBack,
  waitForGtids,
} from '../import/move/way-back-channel.ts';
import { OldServer, type OldServerAddress } from '../import/old-server.ts';
import { accountsFingerprint } from '../import/read-accounts.ts';
import { ImportReport } from '../import/report.ts';
import { openClusterSnapshotAtGtids, openPlainSnapshot } from '../import/snapshot/open-snapshot.ts';
import { orphanedObjects } from '../import/stored-objects.ts';
import type { Terminal } from '../text/terminal.ts';
import { readWithdrawals, withdrawAccess } from './withdraw-access.ts';

export interface ReturnOptions {
  readonly address: OldServerAddress;
  readonly target: ImportTarget;
  readonly cluster: RunSql;
  readonly details: MoveDetails;
  readonly schemas: MovedSchemas;
  readonly isDryRun: boolean;
  /** Skips the comparison. */
  readonly isForced: boolean;
  readonly timeoutSeconds: number;
  readonly terminal: Terminal;
  readonly clock: Clock;
}

/** `binraft cutover --back`, while the cluster takes the writes. */
export async function returnToSource(options: ReturnOptions): Promise<void> {
  const { address, schemas, details, terminal, timeoutSeconds } = options;
  using server = await OldServer.open(address);
  const refuse = (thrown: unknown): never => {
    endOnAssertion(thrown);
    throw cutoverRefused(`${messageOf(thrown)}. The cluster still takes the writes`);
  };
  const report = new ImportReport(terminal);
  await checkWayBack(server, options, report).catch(refuse);
  if (options.isDryRun) {
    const due = await readWithdrawals(server, options);
    report.field('Accounts', ...due.map(({ shown }) => `the source will get: ${shown}`));
    terminal.line('The way back works. This was a dry run, so the cluster still takes the writes.');
    return;
  }
  const clusterFence = await planClusterFence(options.cluster, schemas, details.imported.accounts);
  const fingerprint = await accountsFingerprint(options.cluster, clusterFence.accounts);
  const withdrawn = await withdrawAccess(server, options).catch(refuse);
  report.field('Accounts', ...withdrawn.map((shown) => `the source has got: ${shown}`));
  const actions: MoveActions = {
    'fence-cluster': ({ cluster }) => fenceCluster(cluster, clusterFence),
    'drain-way-back': async (sides) => {
      await drainWayBack(sides);
      const [open] = await writableSchemas(sides.cluster, schemas);
      if (open !== undefined) throw new Error(`the schema ${open} has just been created or opened`);
      const hasAccounts = details.imported.accounts.length > 0;
      if (
        hasAccounts &&
        fingerprint !== (await accountsFingerprint(sides.cluster, clusterFence.accounts))
      )
        throw new Error('an account has just been changed in the cluster; try again');
    },
  };
  const { phase, failure, pausedMs } = await runSteps(goBack(), {
    ...options,
    source: address,
    print: (line) => terminal.line(line),
    attempt: { details: { clusterFence }, actions, timeoutSeconds },
  });
  if (phase !== 'returned')
    throw new ImportError(
      'CUTOVER_UNDONE',
      `${failure}. The steps were undone, and the cluster takes the writes as before`,
    );
  terminal.line(
    `Writes were paused for ${(pausedMs / 1000).toFixed(1)} s. Applications can connect to the source now.`,
  );
  terminal.line('To end the move, run binraft cutover --finish.');
}

async function checkWayBack(
  server: OldServer,
  options: ReturnOptions,
  report: ImportReport,
): Promise<void> {
  report.field('Source', `${server.name}, version ${server.version}`);
  // The source may have restarted without replication, or a comparison may have been interrupted.
  await server.query(`START REPLICA ${forChannel}`);
  const catchUp = (): Promise<void> =>
    inTime(server, options, (source) => drainWayBack({ source, cluster: options.cluster }));
  await catchUp();
  if (!options.isForced) await compare(server, options, report);
  const definers = await missingDefiners(server, options);
  report.field('Accounts', 'new accounts and new privileges do not go back', ...definers);
  if (definers.length > 0 && !options.isForced)
    throw new Error('views or programs would fail at the source. To go back anyway, add --force');
  await catchUp();
}

/** A stock replica can differ without an error, so it is held at a snapshot of the cluster. */
async function compare(
  server: OldServer,
  options: ReturnOptions,
  report: ImportReport,
): Promise<void> {
  const { target, clock, terminal } = options;
  const names = (await listSchemas(options.cluster)).filter((name) =>
    isMoved(name, options.schemas),
  );
  const before = GtidSet.parse((await readWayBack(options.cluster)).clusterGtids);
  const stop = `STOP REPLICA SQL_THREAD ${forChannel}`;
  await using pause = new AsyncDisposableStack();
  pause.defer(async () => {
    await server.query(stop);
    await server.query(`START REPLICA ${forChannel}`);
  });
  await server.query(stop);
  using cluster = await openClusterSnapshotAtGtids(target, names, clock);
  const gtids = cluster.place.subtract(before);
  await server.query(`START REPLICA SQL_THREAD UNTIL SQL_AFTER_GTIDS = '${gtids}' ${forChannel}`);
  await inTime(server, options, (run) => waitForGtids(run, gtids));
  using source = await openPlainSnapshot(server, names);
  await pause.disposeAsync();
  const onProgress = (share: number): void => terminal.progress('comparing', share);
  const compared = await compareSnapshots({ source, cluster, onProgress });
  printComparison(compared, report);
  const { differences, undecided } = compared;
  if (differences.length > 0)
    throw new Error('the source differs from the cluster. To go back anyway, add --force');
  if (undecided.length > 0)
    throw new Error(`${undecided.join(', ')} was altered during the comparison; try again`);
}

async function inTime(
  server: OldServer,
  { timeoutSeconds }: ReturnOptions,
  wait: (source: RunSql) => Promise<void>,
): Promise<void> {
  const source: RunSql = (sql) => server.query(sql);
  const signal = AbortSignal.timeout(1000 * timeoutSeconds);
  try {
    await wait(until(signal, source));
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
    throw new Error(
      `the source has not caught up within ${timeoutSeconds} s: ${(await channelError(source)) ?? 'try again, or raise --timeout'}`,
    );
  }
}

/**
 * Views and programs that were created in the cluster fail at the source without their definers.
 */
async function missingDefiners(
  server: OldServer,
  { schemas, cluster }: ReturnOptions,
): Promise<readonly string[]> {
  const broken = new Set((await orphanedObjects(cluster)).map(({ label }) => label));
  const lines = (await orphanedObjects((sql) => server.query(sql)))
    .filter(({ schema, label }) => isMoved(schema, schemas) && !broken.has(label))
    .map(({ schema, definer }) => `create ${definer} at the source: it is a definer in ${schema}`);
  return [...new Set(lines)];
}
