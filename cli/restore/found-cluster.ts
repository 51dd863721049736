import { existsSync, readdirSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { replaceFile, syncDirectory } from '../../base/durable-files.ts';
import { silentLogger } from '../../base/logger.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { stateFile } from '../../base/state-file.ts';
import { openLevelLogStore } from '../../log-store/level-log-store.ts';
import type { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { encodeCheckpoint } from '../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import { emptyRecord } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import { syncAndVerifyFiles } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type { ManifestHead } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import {
  decodeManifest,
  encodeManifest,
  manifestName,
} from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import {
  dataDirectoryOf,
  rootPasswordName,
} from '../../mysql-bridge/server/disk/data-directory.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { encodeLogStarts, logStartOf } from '../../mysql-bridge/storage/snapshot/log-start.ts';
import { incomingDirectoryOf } from '../../mysql-bridge/storage/snapshot/server-directory.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { optionsText, seriesOf } from '../../node/backup/server-settings.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { isWitness } from '../../node/config/own-member.ts';
import { claimDataDirectory, isClaimed } from '../../node/directory/data-directory.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { listedMembers } from '../../node/wiring/raft-wiring.ts';
import type { Member } from '../../raft/core/membership.ts';
import { isWithoutState } from '../../raft/core/membership.ts';
import { type EntryId, logIndex, nodeId, term } from '../../raft/core/types.ts';
import { originOfFounding } from '../../raft/origin/log-origin.ts';
import { writeOriginRecord } from '../../raft/origin/origin-file.ts';
import {
  defaultBasePort,
  makeClusterDirectory,
  planLocalCluster,
  writeLocalCluster,
} from '../setup/local-cluster.ts';
import { asTyped } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import { refuseSecondFounding } from './one-founding.ts';
import type { RestoreShell, RestoreSource } from './restoration.ts';
import { restore } from './restoration.ts';
import type { MySqlOptions } from './restore-options.ts';
import { addOptionsTo, mergedOptions, withOptionsOf } from './restore-options.ts';
import { isServerOwnFile } from './survivor-data.ts';

/** The first node of a new cluster. */
export interface Founder {
  readonly config: NodeConfig;
  /** Tells the user how to start the cluster. */
  readonly command: string;
  /** The `node.yaml` files of the new cluster on this host, the first node's first. */
  readonly configFiles: readonly [string, ...string[]];
}

const startIndexStep = 1_000_000_000;

/**
 * Gives the data of `source` to the first node of a new cluster: the one whose `node.yaml` is in
 * `into`, or that of a new directory for `binraft up`. The other nodes begin as learners, and are
 * seeded from it.
 */
export async function foundCluster(
  source: RestoreSource,
  { into, port }: { readonly into: string; readonly port: number },
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  const founder = founderIn(into, source.clusterId);
  const { config, configFiles } = founder;
  const options = withOptionsOf(configFiles[0], source.options);
  await refuseSecondFounding(config);
  const installation = await restoreFounder(
    { ...source, options },
    { config, configFiles, port },
    shell,
    signal,
  );
  const lines = foundedLines(founder, mergedOptions(options), installation);
  shell.terminal.line([...passwordNotes(config), ...lines].join('\n'));
}

/** Tells the user what the new cluster needs, and how to start it. */
export function foundedLines(
  founder: Founder,
  options: MySqlOptions,
  installation: MySqlInstallation,
): readonly string[] {
  const { config, command } = founder;
  const done = `${config.node} of the new cluster ${config.clusterId} has the data, and seeds the others. ${command}`;
  const { origin, version } = installation;
  const series = `The nodes need MySQL ${seriesOf(version)} too: set mysql.mysqld in each node.yaml, or give --mysqld to binraft up.`;
  return [...optionNotes(founder, options), ...(origin === 'option' ? [series] : []), done];
}

/** Fills the data directory of the first node. `configFiles` get the options of the data. */
export async function restoreFounder(
  source: RestoreSource,
  {
    config,
    configFiles,
    port,
  }: {
    readonly config: NodeConfig;
    readonly configFiles: readonly string[];
    readonly port: number;
  },
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<MySqlInstallation> {
  const directory = dataPath(config.dataDirectory, 'restoring');
  const restored = await restore(source, { directory, port }, shell, signal);
  await restored[Symbol.asyncDispose]();
  if ((await restored.ended).status !== 0)
    throw new BackupError(
      'RESTORE_INCOMPLETE',
      'MySQL did not shut down cleanly; run the same command again to continue',
    );

  for (const file of configFiles) addOptionsTo(file, mergedOptions(source.options));
  const { installation, reached: gtids } = restored;
  const oldIndex = source.logFrom(1).status.lastIndex;
  await installFounder(
    config,
    { mysqlVersion: installation.version, gtids, oldIndex },
    shell.clock,
  );
  return installation;
}

/** Gives the node a log, and the stopped server in `restoring`. It can be repeated. */
export async function installFounder(
  config: NodeConfig,
  data: {
    readonly mysqlVersion: string;
    readonly gtids: GtidSet;
    readonly oldIndex: number;
    /** The files are durable and their pages are intact, so they are not read again. */
    readonly isVerified?: boolean;
  },
  clock: Clock,
): Promise<void> {
  const { clusterId, dataDirectory, node } = config;
  const directory = dataPath(dataDirectory, 'restoring');
  for (const name of ['log', 'snapshots'] as const)
    await rm(dataPath(dataDirectory, name), { recursive: true, force: true });
  await using store = await openLevelLogStore({
    directory: dataPath(dataDirectory, 'log'),
    clusterId,
    nodeId: nodeId(node),
    logger: silentLogger,
  });
  const incoming = listedMembers(config).map((member): Member => {
    if (member.id === node) return { ...member, address: null, disk: store.disk.id };
    return {
      ...member,
      address: null,
      kind: 'learner',
      promotion: isWithoutState(member) ? 'witness' : 'voter',
    };
  });
  const start = startAfter(data.oldIndex);
  const membership = { index: start.index, membership: { incoming, outgoing: [] } };
  const empty = emptyRecord(4);
  const head: ManifestHead = {
    version: 2,
    ...start,
    membership,
    mysqlVersion: data.mysqlVersion,
    takenBy: node,
    takenAt: new Date(clock.wallMs()).toISOString(),
    ledger: encodeCheckpoint({
      ...empty,
      settled: { ...empty.settled, ...start },
      committed: data.gtids,
    }),
  };
  await moveToIncoming(
    directory,
    incomingDirectoryOf(dataPath(dataDirectory, 'mysql')),
    head,
    data.isVerified,
  );
  await replaceFile(dataPath(dataDirectory, 'logStarts'), encodeLogStarts([logStartOf(head)]));
  await writeOriginRecord(stateFile(dataPath(dataDirectory, 'origin')), {
    disk: store.disk.id,
    origin: originOfFounding(membership.membership),
    foreignPeers: [],
  });
  const hardState = { term: start.term, votedFor: null };
  await store.write({
    hardState,
    truncateFrom: null,
    snapshot: { last: start, membership },
    entries: [],
  });
  await rm(directory, { recursive: true, force: true });
  await renewPasswordFiles(config, clock);
  // The other nodes clone this one, also if some member of the new cluster never starts.
  claimDataDirectory(dataDirectory, { clusterId, node });
  await syncDirectory(dataDirectory);
}

/**
 * The new log begins far beyond the end of the old one, which the lost nodes may have continued.
 * The binlog port names its files after log indexes, so it refuses a position in the old log
 * instead of serving other transactions from there.
 */
function startAfter(oldIndex: number): EntryId {
  const index = (Math.round(oldIndex / startIndexStep) + 1) * startIndexStep;
  return { index: logIndex(index), term: term(1) };
}

/**
 * A primary applies no file that is older than the account's password, and the hosts may have been
 * prepared long ago. A file that cannot be changed, such as a Kubernetes Secret, stays as it is.
 */
async function renewPasswordFiles({ accounts }: NodeConfig, clock: Clock): Promise<void> {
  const now = new Date(clock.wallMs());
  for (const account of [accounts.app, accounts.administrator, accounts.binlog])
    if (account !== null) await utimes(account.passwordFile, now, now).catch(() => undefined);
}

function passwordNotes({ accounts }: NodeConfig): readonly string[] {
  return [accounts.app, accounts.administrator].flatMap((account) =>
    account === null
      ? []
      : `The password of ${account.user} becomes the one in ${shortPath(account.passwordFile)}, unless it has had that one before. To keep the old password, write it into that file before the first start.`,
  );
}

function optionNotes({ config, configFiles }: Founder, options: MySqlOptions): readonly string[] {
  if (Object.keys(options).length === 0) return [];
  const files = configFiles.map(shortPath).join(', ');
  const notes = [`mysql.options in ${files} now has: ${optionsText({ options })}.`];
  if (configFiles.length < config.members.length)
    notes.push('Add the same options to node.yaml on every other host before you start it.');
  return notes;
}

/** Rejects with RESTORE_FOLDER_TAKEN unless that node is of another cluster, and has never run. */
export function founderIn(into: string, oldClusterId: string): Founder {
  const founder = readFounder(into);
  if (founder === null) {
    if (existsSync(into) && readdirSync(into).length > 0)
      throw taken(`${into} is not empty, and has no node.yaml`);
    const options = {
      directory: into,
      nodeCount: null,
      appPassword: null,
      basePort: defaultBasePort,
      mysqld: '',
      reads: 'read-index',
      tickMs: null,
    } as const;
    makeClusterDirectory(into);
    writeLocalCluster(planLocalCluster(options), options);
    return founderIn(into, oldClusterId);
  }
  const { config } = founder;
  const [path] = founder.configFiles;
  if (config.clusterId === oldClusterId)
    throw taken(`${path} is of the old cluster, whose nodes must stay out`);
  if (isClaimed(config.dataDirectory)) throw taken(`${config.node} of ${path} has run already`);
  if (isWitness(config) || config.newcomer)
    throw taken(`${config.node} is a witness or a newcomer`);
  return founder;
}

/** Null if the directory has no `node.yaml`, neither of a host nor of `binraft up`. */
export function readFounder(into: string): Founder | null {
  const isHost = existsSync(join(into, 'node.yaml'));
  const path = isHost ? join(into, 'node.yaml') : join(into, 'n1', 'node.yaml');
  if (!existsSync(path)) return null;
  const config = readNodeConfig(path);
  const command = isHost
    ? `Start the node of each host: ${asTyped('binraft node')}`
    : `Start it: ${asTyped('binraft up')} --data-dir ${quoteForShell(shortPath(into))}`;
  const others = isHost ? [] : config.members.filter(({ id }) => id !== config.node);
  const otherFiles = others.map(({ id }) => join(into, id, 'node.yaml')).filter(existsSync);
  return { config, command, configFiles: [path, ...otherFiles] };
}

/** The data is moved to where a clone arrives, and the node's first start moves it into place. */
async function moveToIncoming(
  server: string,
  destination: string,
  head: ManifestHead,
  isVerified = false,
): Promise<void> {
  const data = join(destination, 'data');
  if (existsSync(dataDirectoryOf(server))) {
    await rm(destination, { recursive: true, force: true });
    await mkdir(destination, { recursive: true, mode: 0o700 });
    await rename(dataDirectoryOf(server), data);
  }
  for (const entry of await readdir(data, { withFileTypes: true }))
    if (isServerOwnFile(entry)) await rm(join(data, entry.name));
  const manifest = join(destination, manifestName);
  const rootPassword = existsSync(manifest)
    ? decodeManifest(await readFile(manifest, 'utf8')).rootPassword
    : await readFile(join(server, rootPasswordName), 'utf8');
  const note = {
    ...head,
    reachesAtMost: head.index,
    rootPassword,
    files: isVerified ? [] : await syncAndVerifyFiles(data, () => undefined),
  };
  await replaceFile(manifest, encodeManifest(note));
  for (const path of [data, destination, dirname(destination)]) await syncDirectory(path);
}

function taken(reason: string): BackupError {
  return new BackupError(
    'RESTORE_FOLDER_TAKEN',
    `${reason}: give a new directory, or one that \`binraft init\` has just made`,
  );
}
