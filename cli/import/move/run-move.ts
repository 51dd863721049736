import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../../base/assert.ts';
import { poll } from '../../../base/poll.ts';
import type { FoundPorts } from '../../changes/find-ports.ts';
import { ClusterSchemas } from '../cluster-schemas.ts';
import { ClusterSession } from '../cluster-session.ts';
import { settle } from '../core/cutover-steps.ts';
import type { FindingList, ImportFinding } from '../core/findings.ts';
import { ImportError } from '../errors.ts';
import { readBinlogFacts } from '../follow/check-source.ts';
import { Follower } from '../follow/follower.ts';
import { canResume, readState, storePosition } from '../follow/stored-position.ts';
import type { ImportContext, ImportPlan } from '../import-plan.ts';
import type { AdoptedCopy } from '../import-record.ts';
import { loadDump } from '../load.ts';
import { OldServer, type OldServerAddress } from '../old-server.ts';
import { uncomparedObjects } from '../verify.ts';
import { checkLeftovers } from '../watch/leftovers.ts';
import { digestsOf } from './account-updates.ts';
import { beginAdoptedMove, checkNotAdopted } from './adopted-copy.ts';
import { setAccounts } from './cluster-fence.ts';
import { FollowLoop, reportEveryMs } from './follow-loop.ts';
import { Following } from './following.ts';
import { unlockedAccounts, withLockedAccounts } from './move-accounts.ts';
import { type MoveRecord, readMove, reportLag, writeMove } from './move-record.ts';
import { readSourceState } from './source-state.ts';
import { oneAtATime, type RunSql, readValue } from './sql.ts';
import { runSteps } from './step-runner.ts';

// `binraft import --follow`, from the copy to the cutover.

/**
 * Completes or undoes a cutover that this import was carrying out when it was interrupted. Returns
 * the move, if there is one. Rejects if it keeps this import from running.
 */
export async function settleEarlierMove(context: ImportContext): Promise<MoveRecord | null> {
  const { session, choices, target, clock, terminal } = context;
  const address = context.source.live?.server.address ?? null;
  const move = await readMove((sql) => session.run(sql));
  if (move === null || isBeforeCutover(move)) return move;
  const { source, phase, details } = move;
  const isInterrupted = ['fencing', 'undoing', 'opening'].includes(phase);
  const isSame =
    choices.isFollowing &&
    !choices.isCheck &&
    isDeepStrictEqual(
      [address?.host, address?.port, choices.schemas],
      [details.address.host, details.address.port, details.named],
    );
  if (isSame && isInterrupted) {
    const print = (line: string): void => terminal.line(line);
    print(`A cutover was interrupted in the phase "${phase}".`);
    return {
      ...move,
      phase: (await runSteps(settle(), { target, source: address, clock, print })).phase,
    };
  }
  if (choices.isFollowing ? isSame && phase === 'switched' : !isInterrupted) return move;
  const message = `the move from ${source} is in the phase "${phase}"; end it with binraft cutover --finish first`;
  throw new ImportError('IMPORT_TARGET_TAKEN', message);
}

export function isBeforeCutover({ phase }: MoveRecord): boolean {
  return phase === 'copying' || phase === 'following';
}

/** Returns when the cluster takes the writes. */
export async function runMove(
  plan: ImportPlan,
  context: ImportContext,
  { server, ports }: { readonly server: OldServer; readonly ports: FoundPorts },
  adopted: AdoptedCopy | null,
): Promise<{
  readonly findings: FindingList;
  readonly rows: number;
  readonly schemas: readonly string[];
  readonly evidence: readonly string[];
}> {
  const { session, record, target, choices, terminal, clock, watch } = context;
  const { address } = server;
  const cluster = oneAtATime((sql) => session.run(sql));
  const fresh = await newMove(plan, context, server);
  if (adopted !== null) await beginAdoptedMove(adopted, context, { move: fresh, server });
  const resumed = await resumableCopy(context, server);
  if (resumed !== null)
    terminal.line('The copy exists already, so following resumes where it stopped');
  const missing = resumed ?? (await copy(plan, context, { address, move: fresh }));
  // Version 0.2.0 has kept no record of a move.
  const earlier = (await readMove(cluster)) ?? fresh;
  if (earlier.phase === 'copying')
    await setAccounts(cluster, earlier.details.clusterFence.accounts, 'LOCK');
  const details = {
    ...earlier.details,
    address: fresh.details.address,
    sourceFence: null,
    wayBack: null,
  };
  const move: MoveRecord = { ...fresh, phase: 'following', details };
  await writeMove(cluster, move);
  await using follower = await Follower.open({
    ...{ address, target, missing, clock, terminal },
    plannerOptions: plan.plannerOptions,
    schemas: details.imported.schemas,
    claimSchema: async (name) => {
      await watch.add(name, cluster);
      await record.claimSchema(name);
    },
    watch,
  });
  using following = new Following(
    {
      ...{ address, target, cluster, follower, clock, terminal, watch },
      named: choices.schemas,
      isForced: choices.isForced,
      claimAccounts: (names) => record.addAccounts(names),
      ports,
      isLowerCase: (await readValue(cluster, 'SELECT @@lower_case_table_names')) !== '0',
      uncompared: () => uncomparedObjects(plan, follower.findings),
    },
    move,
  );
  const { differences, evidence, rows } = await new FollowLoop(following).run();
  const { findings } = follower;
  for (const difference of differences) findings.add(difference);
  return { findings, evidence, rows, schemas: follower.schemas };
}

async function newMove(
  plan: ImportPlan,
  { source, choices }: ImportContext,
  server: OldServer,
): Promise<MoveRecord> {
  const { user, host, port, ssl = { mode: 'PREFERRED' } } = server.address;
  const { uuid } = await readSourceState((sql) => server.query(sql));
  const details = {
    address: { user, host, port, ssl },
    uuid,
    named: choices.schemas,
    ...digestsOf(source.accounts),
    imported: { schemas: plan.schemas.map(({ name }) => name), accounts: plan.accounts },
    clusterFence: {
      accounts: unlockedAccounts(source.accounts).filter((name) => plan.accounts.includes(name)),
      events: [],
      schemas: [],
    },
    sourceFence: null,
    wayBack: null,
  };
  return { source: server.name, phase: 'copying', details };
}

/** Returns what an earlier copy could not import; null unless following can resume after it. */
async function resumableCopy(
  { record, session, choices }: ImportContext,
  server: OldServer,
): Promise<readonly ImportFinding[] | null> {
  const earlier = record.followedCopy(choices.schemas);
  if (earlier === null || !(await canResume(session, server, earlier.uuid))) return null;
  const copied = record.schemas.flatMap(({ name, fingerprint }) =>
    fingerprint === null ? name : [],
  );
  for (const name of (await readState(session, copied)).state.schemas)
    if ((await new ClusterSchemas(session).objects(name)) === null) return null;
  return earlier.missing;
}

/** Returns what could not be imported. */
async function copy(
  plan: ImportPlan,
  context: ImportContext,
  { address, move }: { readonly address: OldServerAddress; readonly move: MoveRecord },
): Promise<readonly ImportFinding[]> {
  const { session, record, target, clock, choices } = context;
  checkNotAdopted(plan, context);
  await checkLeftovers(
    plan.schemas.filter(({ hasLeftovers }) => hasLeftovers),
    context,
    'resume',
  );
  using reporter = new ClusterSession(target, clock);
  const run: RunSql = (sql) => reporter.run(sql);
  await writeMove(run, move);
  const stop = poll(clock, { everyMs: reportEveryMs }, () =>
    reportLag(run, null).catch(() => undefined),
  );
  const { planner, from } = await loadDump(withLockedAccounts(plan), context).finally(stop);
  assert(from !== null, 'a copy that is followed has a binlog position');
  const missing = planner.findings.all.filter(({ kind }) => kind === 'missing');
  // The first connection may have been idle for longer than the source allows.
  using server = await OldServer.open(address);
  await storePosition(session, (await readBinlogFacts(server)).uuid, from);
  await record.beginFollowing(choices.schemas, { uuid: move.details.uuid, missing });
  return missing;
}
