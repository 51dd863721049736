import { createHash } from 'node:crypto';
import { assert } from '../../base/assert.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { dialPort } from '../../base/dial-port.ts';
import { addressText } from '../../base/host.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { sizeText } from '../../base/size-text.ts';
import { emptyRecord, LedgerState } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import type { ReadableLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import type { ReplayDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import { recordOf } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { bytesBelow, freeBytesOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import { bytesForClone, spaceFault } from '../../mysql-bridge/storage/snapshot/core/disk-space.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import {
  isUntrusted,
  joinSuspicions,
  oldestStartFor,
} from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { decodeMemory } from '../../mysql-bridge/storage/snapshot/snapshot-memory.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { noMarks } from '../../node/backup/manifests.ts';
import { commitTimeOf } from '../../node/backup/read-entry.ts';
import { seriesOf } from '../../node/backup/server-settings.ts';
import { readMembersFile } from '../../node/config/members-file.ts';
import { retireDirectory } from '../../node/directory/data-directory.ts';
import { seriesOfData } from '../../node/directory/data-series.ts';
import type { Predecessor } from '../../node/directory/predecessor-file.ts';
import { writePredecessor } from '../../node/directory/predecessor-file.ts';
import { logIndex } from '../../raft/core/types.ts';
import type { DoubtKind } from '../restore/doubt-kinds.ts';
import { acceptOptions, type RestoreDoubt, refuseDoubts } from '../restore/doubts.ts';
import { foundCluster, founderIn } from '../restore/found-cluster.ts';
import type { StartCopy } from '../restore/install-start.ts';
import { refuseMixedHistories, refuseSecondFounding } from '../restore/one-founding.ts';
import {
  type RestoreShell,
  type RestoreSource,
  seriesText,
  withDecisions,
} from '../restore/restoration.ts';
import type { MySqlOptions, OptionSources } from '../restore/restore-options.ts';
import { optionSourcesText, withOptionsOf } from '../restore/restore-options.ts';
import type { SurvivingNode } from '../restore/surviving-node.ts';
import { logOf, readSurvivingNode } from '../restore/surviving-node.ts';
import {
  checkServerStopped,
  findSurvivorData,
  type SurvivorData,
} from '../restore/survivor-data.ts';
import { asTyped } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import { wrap } from '../text/status-text.ts';
import { renderTable } from '../text/table.ts';
import { findPredecessor, findServerOptions } from './find-predecessor.ts';

const dialTimeoutMs = scaledDeadline(2000);
const withoutDataText =
  "No directory here has MySQL data; a witness keeps only the log. If a server has survived, copy this directory to its host, and give both directories to one `binraft recover`, even if the server's index is lower.";

export interface RecoverOptions {
  /** The data directories of the surviving nodes. */
  readonly directories: readonly string[];
  /** A `node.yaml` of their cluster; if null, one is searched for near the directories. */
  readonly configFile: string | null;
  /** The values of `--mysql-option`. */
  readonly mysqlOptions: MySqlOptions;
  /** The values of `--replace` and `--skip`. */
  readonly decisions: readonly ReplayDecision[];
  /** The values of `--accept`. */
  readonly accepted: readonly DoubtKind[];
  /** Whether `--retire-serving` was given. */
  readonly retiresServing: boolean;
  /** Null asks for a dry run, which only prints the plan. */
  readonly apply: { readonly plan: string; readonly into: string; readonly port: number } | null;
}

/**
 * `binraft recover`: creates a new cluster from the data of a minority. Rejects with
 * RESTORE_REFUSED while a member runs, and when the directories have changed since the plan was
 * made.
 */
export async function runRecover(
  {
    directories,
    configFile,
    mysqlOptions,
    decisions,
    accepted,
    retiresServing,
    apply,
  }: RecoverOptions,
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  await checkStopped(directories);
  await using closers = new AsyncDisposableStack();
  const nodes: SurvivingNode[] = [];
  for (const path of new Set(directories))
    nodes.push(closers.use(await readSurvivingNode(path, shell.clock)));
  // As in an election: the newest log has all that any of the others knows to be committed.
  nodes.sort(
    (one, other) =>
      other.last.term - one.last.term ||
      other.last.index - one.last.index ||
      one.directory.localeCompare(other.directory),
  );
  const [newest, ...others] = nodes;
  assert(newest !== undefined, 'a directory is named');
  if (nodes.some(({ identity }) => identity.clusterId !== newest.identity.clusterId))
    throw refused('these directories belong to different clusters');
  await refuseMixedHistories(nodes);
  const known = findServerOptions([newest, ...others], configFile);
  const options = { known, origin: 'the files of the old cluster', given: mysqlOptions };
  const { source: logged, lastCommit, data } = await recoveryOf(newest, nodes, options);
  const source = { ...withDecisions(logged, decisions), accepted };
  const predecessor = findPredecessor([newest, ...others], configFile);
  const logs = nodes.map(({ identity: { clusterId, node }, last }) => [clusterId, node, last]);
  const facts = JSON.stringify([logs, predecessor?.members]);
  const plan = createHash('sha256').update(facts).digest('hex').slice(0, 12);
  if (apply === null)
    return shell.terminal.line(
      planText(nodes, { plan, source, lastCommit, data, predecessor, configFile }),
    );

  if (apply.plan !== plan)
    throw refused(
      `these directories do not match plan ${apply.plan}, or have changed: run --plan again`,
    );
  const { config: founder, configFiles } = founderIn(apply.into, source.clusterId);
  // Conflicting options and another MySQL series are refused before anything is retired.
  withOptionsOf(configFiles[0], options);
  seriesText(source, await shell.findMySql());
  refuseDoubts(flawsOf(data), accepted, { ...shell.terminal, line: () => undefined });
  await refuseSecondFounding(founder);
  if (data !== null) await checkCopy(data, founder.dataDirectory);
  for (const { directory, identity } of nodes) await retireDirectory(directory, identity);
  if (predecessor !== null)
    await writePredecessor(founder.dataDirectory, { ...predecessor, retiresServing });
  await foundCluster(source, apply, shell, signal);
}

/** Rejects with RESTORE_REFUSED if the survivor's data cannot be copied into the new node. */
async function checkCopy({ node, bytes }: SurvivorData, dataDirectory: string): Promise<void> {
  await checkServerStopped(node);
  // An interrupted attempt has taken some of the space already.
  const usedBytes = await bytesBelow(dataDirectory);
  const fault = spaceFault((await freeBytesOf(dataDirectory)) + usedBytes, bytesForClone(bytes));
  if (fault !== null)
    throw refused(
      `a copy of the data does not fit into ${dataDirectory}: ${fault}. Give --into a directory on another disk`,
    );
}

async function checkStopped(directories: readonly string[]): Promise<void> {
  const members = directories.flatMap(
    (dataDirectory) => readMembersFile({ dataDirectory }).members,
  );
  const answers = await Promise.all(
    members.map(({ host, raftPort: port }) => dialPort({ host, port }, dialTimeoutMs)),
  );
  const running = members.find((_, at) => answers[at]?.kind === 'open');
  if (running !== undefined)
    throw refused(
      `${running.id} runs at ${addressText(running.host, running.raftPort)}: if the majority is lost for good, stop every node that is left`,
    );
}

interface Recovery {
  readonly source: RestoreSource;
  readonly lastCommit: string;
  /** The data from which the new cluster begins; null for a snapshot or the log alone. */
  readonly data: SurvivorData | null;
}

/** The snapshots that the newest log continues, newest first, and whether that log is whole. */
function snapshotsFor(
  { store, last }: SurvivingNode,
  nodes: readonly SurvivingNode[],
): { readonly snapshots: readonly SnapshotCopy[]; readonly isLogWhole: boolean } {
  const suspicions = joinSuspicions(
    nodes.map(({ snapshots }) => decodeMemory(snapshots.memory).suspicions),
  );
  const oldest = Math.max(store.opened.firstIndex - 1, oldestStartFor(last.index, suspicions));
  const copies = nodes
    .flatMap(({ snapshots }) => snapshots.held.map((manifest) => snapshots.copyOf(manifest)))
    .filter(
      ({ manifest }) =>
        !isUntrusted(manifest, suspicions) &&
        oldest <= manifest.index &&
        manifest.reachesAtMost <= last.index,
    )
    .toSorted((one, other) => other.manifest.index - one.manifest.index);
  return { snapshots: copies, isLogWhole: oldest === 0 };
}

/** All of the newest log counts: any entry in it may have been acknowledged. */
async function recoveryOf(
  newest: SurvivingNode,
  nodes: readonly SurvivingNode[],
  options: OptionSources,
): Promise<Recovery> {
  const { identity, store, last } = newest;
  const { firstIndex } = store.opened;
  const { snapshots, isLogWhole } = snapshotsFor(newest, nodes);
  const { usable, faults } = await findSurvivorData(newest, isLogWhole ? [] : nodes);
  const copies: readonly StartCopy[] = [...snapshots, ...usable.slice(0, 1)];
  const starts = [...copies.map(({ manifest }) => manifest), ...(isLogWhole ? [null] : [])];
  const [start] = starts;
  if (start === undefined)
    throw refused(
      `the log of ${identity.node} begins at ${firstIndex}, and no directory has a usable snapshot or data for it (${faults.join('; ')}). ${adviceFor(nodes)}`,
    );
  const logFrom = (first: number): ReadableLog => logOf(newest, first);
  const ledger = new LedgerState(start === null ? emptyRecord(4) : recordOf(start), noMarks);
  let commitMs = start === null ? 0 : Date.parse(start.takenAt);
  let begunMs = commitMs;
  for await (const entries of readLog(logFrom(firstIndex), {
    first: logIndex(ledger.index + 1),
    last: last.index,
  })) {
    for (const entry of entries) {
      begunMs = commitTimeOf(entry) ?? begunMs;
      if (ledger.take(entry) !== null) commitMs = begunMs;
    }
  }
  const open = (label: SnapshotLabel): Promise<StartCopy> => {
    const copy = copies.find(({ manifest }) => manifest === label);
    assert(copy !== undefined, 'a start is one of the copies');
    return Promise.resolve(copy);
  };
  const source = {
    clusterId: identity.clusterId,
    wanted: ledger.committed,
    decisions: [],
    options,
    mysqlSeries: start === null ? seriesOfNodes(nodes) : seriesOf(start.mysqlVersion),
    starts,
    open,
    logFrom,
    doubtsFrom: (label: SnapshotLabel | null) =>
      flawsOf(usable.find(({ manifest }) => manifest === label) ?? null),
    acceptsLaterData: usable.length > 0,
    acceptsErrant: usable[0]?.isMarked === true,
  };
  const data = usable.find(({ manifest }) => manifest === start) ?? null;
  return { source, data, lastCommit: new Date(commitMs).toISOString() };
}

/** Null if none of them has MySQL data, as with witnesses. */
function seriesOfNodes(nodes: readonly SurvivingNode[]): string | null {
  return nodes.flatMap(({ directory }) => seriesOfData(directory) ?? []).at(0) ?? null;
}

function adviceFor(nodes: readonly SurvivingNode[]): string {
  return seriesOfNodes(nodes) === null ? withoutDataText : 'See `binraft rescue`';
}

interface Plan extends Recovery, Pick<RecoverOptions, 'configFile'> {
  readonly plan: string;
  readonly predecessor: Predecessor | null;
}

function planText(
  nodes: readonly SurvivingNode[],
  { plan, source, lastCommit, data, predecessor, configFile }: Plan,
): string {
  const rows = nodes.map(({ identity, last, directory }) => [
    identity.node,
    String(last.term),
    String(last.index),
    shortPath(directory),
  ]);
  const { members } = readMembersFile({ dataDirectory: nodes[0]?.directory ?? '' });
  const unread = members
    .map(({ id }) => id)
    .filter((id) => nodes.every(({ identity }) => identity.node !== id));
  const loss =
    members.length > 0 && unread.length === 0
      ? 'These directories cover all members, so nothing is lost.'
      : `Transactions that ${unread.join(', ') || 'other members'} committed after ${lastCommit} will be lost. If other hosts survive, run this there too, and use the directory with the highest term, then the highest index. If that is a witness's, give it together with a server's.`;
  const directories = nodes.map(({ directory }) => quoteForShell(shortPath(directory))).join(' ');
  const config = configFile === null ? '' : ` --config ${quoteForShell(shortPath(configFile))}`;
  const given = Object.entries(source.options.given).map(
    ([name, value]) => ` --mysql-option ${quoteForShell(`${name}=${value}`)}`,
  );
  return [
    renderTable(['node', 'term', 'index', 'directory'], rows, { colours: false }),
    `${nodes[0]?.identity.node} is newest. It has these transactions:\n${source.wanted}`,
    wrap(loss).join('\n'),
    ...(seriesOfNodes(nodes) === null ? [wrap(`Warning: ${withoutDataText}`).join('\n')] : []),
    ...(data === null ? [] : [wrap(dataText(data)).join('\n')]),
    `MySQL series: ${source.mysqlSeries ?? 'not recorded'}\n${optionSourcesText(source.options)}`,
    wrap(retirementText(predecessor)).join('\n'),
    'Nothing was changed. To create the new cluster, and disable these directories permanently:',
    `  ${asTyped('binraft recover')} ${directories}${config}${given.join('')}${acceptOptions(flawsOf(data))} --apply ${plan} --into NEW`,
  ].join('\n\n');
}

function flawsOf(data: SurvivorData | null): readonly RestoreDoubt[] {
  if (data === null || data.flaw === null) return [];
  const text = `the data of ${data.node.identity.node} was waiting for a repair, because ${data.flaw}.`;
  return [{ kind: 'suspect-data', text }];
}

function dataText({ node, bytes, flaw }: SurvivorData): string {
  const warning = flaw === null ? '' : ` Warning: it was waiting for a repair, because ${flaw}.`;
  return `The new cluster begins from a copy of the MySQL data of ${node.identity.node}, which takes ${sizeText(bytes)}.${warning}`;
}

function retirementText(predecessor: Predecessor | null): string {
  if (predecessor === null)
    return 'The secret of the old cluster was not found, so the new cluster cannot shut down old nodes that return. A majority of them would accept writes (split brain). Give a node.yaml of the old cluster with --config.';
  const addresses = predecessor.members.map(
    ({ id, host, adminPort }) => `${id} (${addressText(host, adminPort)})`,
  );
  return `The new cluster will permanently shut down every old node that it reaches: ${addresses.join(', ')}. It leaves them running while they have a leader, unless you add --retire-serving. Keep them powered off: a majority that keeps running accepts writes (split brain).`;
}

function refused(message: string): BackupError {
  return new BackupError('RESTORE_REFUSED', message);
}
