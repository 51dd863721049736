import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { sizeText } from '../../base/size-text.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { dataDirectoryOf, freeBytesOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import type { Tablespace } from '../../mysql-bridge/server/disk/missing-tablespaces.ts';
import { readSpaceId } from '../../mysql-bridge/server/disk/tablespace-files.ts';
import { isSwitchedOn } from '../../mysql-bridge/server/options/option-names.ts';
import { removeTemporaryServer } from '../../mysql-bridge/server/process/temporary-server.ts';
import type { FindingList } from '../import/core/findings.ts';
import { isSystemSchema } from '../import/core/statement-target.ts';
import type { OldServer } from '../import/old-server.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import { bytesOf, copyDataFiles, fingerprintOf, isInPlace } from './data-files.ts';
import { dataOptions } from './data-options.ts';
import { type DirectoryFacts, dictionary } from './directory-facts.ts';
import { adoptRefused } from './errors.ts';
import { readFirstPage } from './innodb-state.ts';
import { refuseMissing } from './objections.ts';
import { type PrivateServer, startPrivateServer } from './private-server.ts';
import { checkBuild } from './server-build.ts';
import { notePersisted } from './server-state.ts';
import type { AdoptingHost, SourceSurvey } from './source.ts';
import { surveyServer } from './survey-server.ts';

// Examines a directory through a server on a copy of everything but its tables.

const withoutTables: readonly string[] = [
  '--skip-grant-tables',
  '--innodb-validate-tablespace-paths=OFF',
  '--upgrade=MINIMAL',
  '--log-error-verbosity=3',
];
/** At both levels the server accepts missing tables, and purges nothing outside its directory. */
const forcedRecovery = { withUndo: 2, withoutUndo: 5 } as const;
/** InnoDB reports prepared inserts and prepared updates with these two notes. */
const foundPrepared = /\[MY-0130(?:29|31)\]/;
/** A forced recovery fails this assertion when it rolls back a prepared one that does both. */
const preparedAssertion = 'n_prepared_trx > 0';

interface DictionaryServer extends PrivateServer {
  /** Whether InnoDB had transactions that were prepared, and not yet committed. */
  readonly hadPrepared: boolean;
}

export async function surveyDirectory(
  facts: DirectoryFacts,
  host: AdoptingHost & { readonly isTakenOver: boolean },
  findings: FindingList,
): Promise<SourceSurvey> {
  const { kind, version, persisted, settings, found } = facts;
  const { pageBytes } = await readFirstPage(join(found.root, dictionary));
  const assumed = { ...dataOptions(settings), innodb_page_size: String(pageBytes) };
  notePersisted(
    [...persisted.keys()].filter((name) => !(name in assumed)),
    findings,
  );
  await using closers = new AsyncDisposableStack();
  closers.defer(() => removeTemporaryServer(host.scratch, host.clock));
  const { server, hadPrepared } = closers.use(await startOnDictionary(facts, assumed, host));
  // This loads the accounts, and turns `partial_revokes` on if one of them needs it.
  await server.query('FLUSH PRIVILEGES');
  await checkBuild(await isOfPercona(server), host.installation, findings);
  const variables = await server.variables();
  const zone = persisted.get('time_zone');
  const known = {
    options: { ...assumed, lower_case_table_names: variables.get('lower_case_table_names') ?? '' },
    settings: new Map([...settings, ...(zone ? [['default_time_zone', zone] as const] : [])]),
    hasLiteralGrants: [variables, settings].some((one) =>
      isSwitchedOn(one.get('partial_revokes') ?? 'OFF'),
    ),
  };
  const { tablespaces, ...survey } = await surveyServer(server, { ...host, ...known }, findings);
  const strays = await compareFiles(facts, { tablespaces, schemas: survey.schemas }, findings);
  await checkUndoFiles(server, facts, findings);
  checkBinlog(facts, hadPrepared, findings);
  findings.note(
    "the source's my.cnf",
    'not read; if it sets default_time_zone, sql_mode, lc_time_names, innodb_ft_*, ngram_token_size, div_precision_increment, default_week_format or partial_revokes, give each with --mysql-option',
  );
  const files = found.files.filter(({ path }) => !strays.includes(path));
  const moved = host.isTakenOver ? files.filter((file) => isInPlace(found, file)) : [];
  const upstream = await server.query('SELECT Uuid AS uuid FROM mysql.slave_master_info');
  return {
    ...survey,
    zone: zone === 'SYSTEM' ? undefined : zone,
    description: [`${found.root}, ${kind}, version ${version}`],
    bytes: bytesOf(files),
    movedBytes: bytesOf(moved),
    fingerprint: fingerprintOf(found),
    strays,
    upstream: upstream.map(({ uuid }) => String(uuid)),
  };
}

/** A commit that was under way at the end of a backup is only prepared in InnoDB. */
function checkBinlog(
  { kind, binlog, origin }: DirectoryFacts,
  hadPrepared: boolean,
  findings: FindingList,
): void {
  if (binlog !== null || kind === 'a clone') return;
  const elsewhere = 'if it is in another directory, give --mysql-option log_bin=PATH';
  if (origin.position === null)
    findings.note("the source's binlog", `not found, so following needs GTIDs; ${elsewhere}`);
  else if (hadPrepared)
    findings.refuse(
      `file ${origin.position.file}`,
      `it is needed to recover the transactions that were committing during the backup, but is missing, cut off or encrypted; copy it from the source, or ${elsewhere}. If it is encrypted, start a MySQL with the keyring on the backup, and shut it down cleanly`,
    );
}

/**
 * Refuses tables without a file. Returns the files and directories that belong to no table or
 * schema: on the first node alone, they would stand in the way of a table or schema of that name.
 */
async function compareFiles(
  { kind, found }: DirectoryFacts,
  known: { readonly tablespaces: readonly Tablespace[]; readonly schemas: readonly string[] },
  findings: FindingList,
): Promise<readonly string[]> {
  const spaces = new Map<string, number | null>();
  for (const { path, from } of found.files)
    if (path.endsWith('.ibd') && path !== dictionary) spaces.set(path, await readSpaceId(from));
  const present = new Set(spaces.values());
  refuseMissing(
    known.tablespaces.filter(({ space }) => !present.has(space)),
    findings,
  );
  // The redo log of a clone may need files that its data dictionary does not list yet.
  if (kind === 'a clone') return [];
  const wanted = new Set<number | null>(known.tablespaces.map(({ space }) => space));
  const files = [...spaces].filter(([, space]) => !wanted.has(space)).map(([path]) => path);
  for (const path of files) findings.note(`file ${path}`, 'left out, because no table uses it');
  const used = new Set([
    ...known.schemas,
    ...found.files.filter(({ path }) => !files.includes(path)).map(({ path }) => dirname(path)),
  ]);
  // MySQL encodes the other characters of a schema's name with an at sign.
  const isStray = (name: string): boolean =>
    /^[\w-]+$/.test(name) && !used.has(name) && !isSystemSchema(name);
  return [...files, ...found.directories.filter(isStray)];
}

/** MySQL starts without such a file, and could then not roll back the transactions in it. */
async function checkUndoFiles(
  server: OldServer,
  { found }: DirectoryFacts,
  findings: FindingList,
): Promise<void> {
  const rows = await server.query(
    "SELECT path AS path FROM information_schema.innodb_datafiles WHERE path LIKE '%.ibu'",
  );
  for (const { path } of rows)
    if (!found.files.some((file) => file.path === basename(String(path))))
      findings.refuse(
        `file ${path}`,
        'it is missing; if the server keeps it in another directory, give --mysql-option innodb_directories=DIRECTORY',
      );
}

/** Percona Server has this table in its data dictionary, where no account may read it. */
async function isOfPercona(server: OldServer): Promise<boolean> {
  return await server.query('SELECT 1 FROM mysql.compression_dictionary LIMIT 0').then(
    () => true,
    (thrown: Error) => errorNumber(thrown.cause) !== ErrorNumber.noSuchTable,
  );
}

async function startOnDictionary(
  { found, version }: DirectoryFacts,
  assumed: MySqlOptions,
  { scratch: directory, installation, clock }: AdoptingHost,
): Promise<DictionaryServer> {
  const files = found.files.filter(
    ({ path }) => path === dictionary || !/\.(?:ibd|CSV|MYD)$/.test(path),
  );
  const [needed, free] = [bytesOf(files), await freeBytesOf(directory)];
  if (free < needed)
    throw adoptRefused(
      `the check needs ${sizeText(needed)} in ${dirname(directory)} for a copy of the system tablespace and the logs, but ${sizeText(free)} is free`,
    );
  const startAt = async (level: number, mode: string): Promise<PrivateServer> => {
    await removeTemporaryServer(directory, clock);
    await copyDataFiles({ ...found, files }, dataDirectoryOf(directory), () => undefined);
    const options = { ...assumed, lower_case_table_names: mode };
    const flags = [...withoutTables, `--innodb-force-recovery=${level}`];
    return await startPrivateServer({ directory, installation, options, clock }, flags);
  };
  const start = async (mode: string): Promise<DictionaryServer> => {
    try {
      const started = await startAt(forcedRecovery.withUndo, mode);
      return {
        ...started,
        hadPrepared: foundPrepared.test(await readFile(started.logPath, 'utf8')),
      };
    } catch (thrown) {
      if (!messageOf(thrown).includes(preparedAssertion)) throw thrown;
      // This server sees no XA transaction. The recovery of the whole copy looks for them again.
      return { ...(await startAt(forcedRecovery.withoutUndo, mode)), hadPrepared: true };
    }
  };
  // Only the data dictionary knows this option, and a server with the wrong one says so.
  return await start('0')
    .catch((thrown: unknown) =>
      messageOf(thrown).includes('lower_case_table_names') ? start('1') : Promise.reject(thrown),
    )
    .catch((cause: unknown) => {
      if (version === installation.version) throw cause;
      // Such a server cannot upgrade its system tables, which some releases need.
      const remedy = `give --mysqld with MySQL ${version}, which wrote these files; the nodes may run a later release`;
      throw adoptRefused(`${remedy}. ${messageOf(cause)}`, cause);
    });
}
