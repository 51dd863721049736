import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { dataDirectoryOf } from '../../mysql-bridge/replication/server/disk/data-directory.ts';
import { isSwitchedOn } from '../../mysql-bridge/replication/server/options/option-names.ts';
import {
  canGiveData,
  takersText,
} from '../../mysql-bridge/replication/snapshot/core/data-versions.ts';
import { removeRecipientServer } from '../../mysql-bridge/replication/snapshot/recipient-server.ts';
import { Throttle } from '../../mysql-bridge/replication/snapshot/throttle.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import {
  checkUnchanged,
  copyDataFiles,
  type DataFiles,
  fingerprintOf,
  linkDataFiles,
  listDataFiles,
} from './data-files.ts';
import { dataOptions } from './data-options.ts';
import {
  kindOf,
  readFirstPage,
  readOrigin,
  readPersisted,
  systemFilePath,
  whyUnfinished,
} from './directory-facts.ts';
import { adoptRefused } from './errors.ts';
import { encryptedText } from './objections.ts';
import { type PrivateServer, startPrivateServer } from './private-server.ts';
import { notePersisted } from './server-state.ts';
import type { AdoptingHost, PhysicalSource, SourceSurvey } from './source.ts';
import { surveyServer } from './survey-server.ts';

export interface AdoptedDirectory {
  readonly path: string;
  /** The files are moved, and not copied. */
  readonly isTakenOver: boolean;
}

const dictionary = 'mysql.ibd';
/** The server accepts that tables are missing, and purges nothing outside its directory. */
const withoutTables: readonly string[] = [
  '--skip-grant-tables',
  '--innodb-force-recovery=2',
  '--innodb-validate-tablespace-paths=OFF',
  '--upgrade=MINIMAL',
];

/** The data directory of a stopped server, a clone, or a prepared backup. */
export function directorySource(
  { path, isTakenOver }: AdoptedDirectory,
  host: AdoptingHost,
): PhysicalSource {
  const list = (): Promise<DataFiles> => listDataFiles(path, systemFilesOf(host));
  return {
    name: path,
    method: isTakenOver ? 'a move' : 'a copy',
    check: async (findings) => checkDirectory(await list(), host, findings),
    copy: async (target, { fingerprint }, onBytes) => {
      const files = await checkUnchanged(list(), fingerprint);
      const rate = host.mebibytesPerSecond ?? Number.POSITIVE_INFINITY;
      const throttle = new Throttle(host.clock, rate, new AbortController().signal);
      let copied = 0;
      if (isTakenOver)
        await linkDataFiles(files, target).catch((cause: unknown) => {
          const message = `--take-over needs files that this user may write, on the same mount as the node's data directory: ${messageOf(cause)}`;
          throw adoptRefused(message, cause);
        });
      else
        await copyDataFiles(files, target, async (bytes, isNew) => {
          copied += bytes;
          onBytes(copied);
          if (isNew) await throttle.took(bytes);
        });
      const origin = await readOrigin(path);
      await checkUnchanged(list(), fingerprint);
      return origin;
    },
    confirm: async ({ fingerprint }) => void (await checkUnchanged(list(), fingerprint)),
    systemZone: () => Promise.resolve(null),
  };
}

function systemFilesOf({ given }: AdoptingHost): readonly string[] {
  return (given['innodb_data_file_path'] ?? 'ibdata1').replaceAll(/:[^;]*/g, '').split(';');
}

async function checkDirectory(
  found: DataFiles,
  host: AdoptingHost,
  findings: FindingList,
): Promise<SourceSurvey | null> {
  const { root, files, links } = found;
  if (!files.some(({ path }) => path === dictionary))
    throw adoptRefused(
      `${root} has no ${dictionary}, so it is no data directory of MySQL 8 or newer`,
    );
  await checkStartable(found, host, findings);
  const isStartable = findings.missingCount === 0;
  for (const link of links)
    findings.refuse(`file ${link}`, 'it is a symbolic link; put what it leads to in its place');
  if (!isStartable) return null;
  const { version, pageBytes } = await readFirstPage(join(root, dictionary));
  const persisted = await readPersisted(root);
  const settings = new Map([...persisted, ...Object.entries(host.given)]);
  const filePath = systemFilePath(found);
  const assumed = {
    ...(filePath !== null && { innodb_data_file_path: filePath }),
    ...dataOptions(settings),
    innodb_page_size: String(pageBytes),
  };
  notePersisted(
    [...persisted.keys()].filter((name) => !(name in assumed)),
    findings,
  );
  await using closers = new AsyncDisposableStack();
  closers.defer(() => removeRecipientServer(host.scratch, host.clock));
  const started = await startOnDictionary(found, assumed, host).catch((cause: unknown) => {
    if (version === host.installation.version) throw cause;
    // Such a server cannot upgrade its system tables, which some releases need.
    const remedy = `give --mysqld with MySQL ${version}, which wrote these files; the nodes may run a later release`;
    throw adoptRefused(`${remedy}. ${messageOf(cause)}`, cause);
  });
  const { server } = closers.use(started);
  // This loads the accounts, and turns `partial_revokes` on if one of them needs it.
  await server.query('FLUSH PRIVILEGES');
  const variables = await server.variables();
  const known = {
    files: root,
    options: { ...assumed, lower_case_table_names: variables.get('lower_case_table_names') ?? '' },
    hasLiteralGrants: [variables, settings].some((one) =>
      isSwitchedOn(one.get('partial_revokes') ?? 'OFF'),
    ),
    ownAccounts: host.ownAccounts,
  };
  findings.note(
    "the source's my.cnf",
    'not read; if it sets innodb_ft_*, ngram_token_size, div_precision_increment, default_week_format or partial_revokes, give each with --mysql-option',
  );
  return {
    ...(await surveyServer(server, known, findings)),
    description: [`${root}, ${await kindOf(root)}, version ${version}`],
    bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
    fingerprint: fingerprintOf(found),
  };
}

async function checkStartable(
  { root, files }: DataFiles,
  host: AdoptingHost,
  findings: FindingList,
): Promise<void> {
  const unfinished = await whyUnfinished(root, await kindOf(root));
  if (unfinished !== null) findings.refuse(root, unfinished);
  const { version } = await readFirstPage(join(root, dictionary));
  if (!canGiveData(version, host.installation.version))
    findings.refuse(
      `version ${version}`,
      `this host has MySQL ${host.installation.version}; give --mysqld with ${takersText([version])}`,
    );
  for (const name of [dictionary, ...systemFilesOf(host).slice(0, 1), 'undo_001', 'undo_002']) {
    if (!files.some(({ path }) => path === name))
      findings.refuse(
        `file ${name}`,
        'it is missing; if the server keeps it outside the directory, copy it there',
      );
    else if ((await readFirstPage(join(root, name))).isEncrypted)
      findings.refuse(`file ${name}`, encryptedText);
  }
}

/** Starts a server on a copy of everything but the tables, which takes seconds at any size. */
async function startOnDictionary(
  found: DataFiles,
  assumed: MySqlOptions,
  { scratch: directory, installation, clock }: AdoptingHost,
): Promise<PrivateServer> {
  const files = found.files.filter(({ path }) => path === dictionary || !path.endsWith('.ibd'));
  const start = async (mode: string): Promise<PrivateServer> => {
    await removeRecipientServer(directory, clock);
    await copyDataFiles({ ...found, files }, dataDirectoryOf(directory), () => undefined);
    const options = { ...assumed, lower_case_table_names: mode };
    return await startPrivateServer({ directory, installation, options, clock }, withoutTables);
  };
  // Only the data dictionary knows this option, and a server with the wrong one says so.
  return await start('0').catch((thrown: unknown) =>
    messageOf(thrown).includes('lower_case_table_names') ? start('1') : Promise.reject(thrown),
  );
}
