import { existsSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { chosenOptions } from '../../mysql-bridge/server/options/option-names.ts';
import { removeTemporaryServer } from '../../mysql-bridge/server/process/temporary-server.ts';
import { acquireDirectoryLock } from '../../node/directory/directory-lock.ts';
import { dataPath } from '../../node/directory/layout.ts';
import type { OldServerAddress } from '../import/old-server.ts';
import { ImportReport } from '../import/report.ts';
import { type Founder, foundedLines, founderIn, readFounder } from '../restore/found-cluster.ts';
import { addOptionsTo, type MySqlOptions } from '../restore/restore-options.ts';
import { asTyped } from '../text/own-command.ts';
import type { Terminal } from '../text/terminal.ts';
import { Adoption, type AdoptionParts, type AdoptionResult } from './adoption.ts';
import { type AdoptionState, readAdoption } from './adoption-state.ts';
import { missingSteps } from './backup-steps.ts';
import { checkAdoption, neededOptions } from './check-adoption.ts';
import { withoutDefaults } from './data-options.ts';
import { checkApart, checkDestination, ownAccountNames, readOwnAccounts } from './destination.ts';
import { type AdoptedDirectory, directorySource } from './directory-source.ts';
import { AdoptError, adoptRefused } from './errors.ts';
import { liveSource } from './live-source.ts';
import type { AdoptingHost } from './source.ts';

export interface AdoptRequest
  extends Pick<AdoptingHost, 'given' | 'ignoredSettings' | 'mebibytesPerSecond'> {
  readonly from: OldServerAddress | AdoptedDirectory;
  /** The directory with the first node's `node.yaml`, or a new one for `binraft up`. */
  readonly into: string;
  readonly isCheck: boolean;
}

export interface AdoptShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** `configured` is `mysql.mysqld` of `node.yaml`, or empty. */
  findMySql(configured: string): Promise<MySqlInstallation>;
}

type Parts = Omit<AdoptionParts, 'config' | 'own' | 'configure'>;

/** Each object has to be fixed at the source, so the user needs all their names. */
const objectionNamesMax = 1000;

/** `binraft adopt`: checks the source, and founds a cluster on its files. */
export async function runAdopt(request: AdoptRequest, shell: AdoptShell): Promise<void> {
  const { from, into } = request;
  const { terminal, clock } = shell;
  const config = readFounder(into)?.config ?? null;
  if ('path' in from) checkApart(from.path, into, config);
  await using closers = new AsyncDisposableStack();
  const directory = config?.dataDirectory ?? into;
  for (const path of [into, directory]) closers.use(ensureDirectory(path));
  const lock = await acquireDirectoryLock(into, 'adopt', `another binraft adopt uses ${into}`);
  closers.defer(() => void lock.close());
  const scratch = join(directory, 'adopt.tmp');
  await removeTemporaryServer(scratch, clock);
  const installation = await shell.findMySql(config?.mysql.mysqld ?? '');
  const host = {
    ...{ ...request, installation, scratch, clock },
    ownAccounts: ownAccountNames(config),
    clusterOptions: chosenOptions({ ...config?.mysql.options, ...request.given }),
  };
  const source = 'path' in from ? directorySource(from, host) : liveSource(from, host);
  const parts = { source, host, terminal, report: new ImportReport(terminal, objectionNamesMax) };
  const isTakenOver = 'path' in from && from.isTakenOver;
  const wanted = { source: source.name, isTakenOver, mysqlVersion: installation.version };
  const earlier = config && (await readAdoption(config.dataDirectory));
  checkDestination(into, earlier, wanted);
  const resumed = earlier?.next.step === 'copy' ? null : earlier;
  if (resumed !== null) terminal.line(`An earlier run has fetched the files of ${source.name}.`);
  else if ('path' in from) await refuseUnreadyBackup(from.path);
  const survey = resumed?.survey ?? (await checkAdoption(parts, { config, directory }));
  if (request.isCheck) return terminal.line('The check is complete. Nothing was changed.');
  const state: AdoptionState = resumed ?? { ...wanted, survey, next: { step: 'copy' } };
  await adopt(request, parts, {
    state,
    keepsFiles: resumed !== null || continuesCopy(earlier, state),
  });
}

/** The check explains a directory that cannot be read. */
async function refuseUnreadyBackup(path: string): Promise<void> {
  const steps = await missingSteps(path).catch(() => null);
  if (steps !== null) throw adoptRefused(`${path} cannot be adopted yet: ${steps}`);
}

/** Disposal removes a new directory again if a check or a refusal has left it empty. */
function ensureDirectory(path: string): AsyncDisposable | null {
  const isNew = !existsSync(path);
  makeDirectory(path);
  return isNew ? { [Symbol.asyncDispose]: () => rmdir(path).catch(() => undefined) } : null;
}

/** The links of a take-over must never pass for copies. */
function continuesCopy(
  earlier: AdoptionState | null,
  { survey, isTakenOver }: AdoptionState,
): boolean {
  if (earlier === null || earlier.isTakenOver || isTakenOver) return false;
  return survey.fingerprint !== null && survey.fingerprint === earlier.survey.fingerprint;
}

async function adopt(
  { from, into, given }: AdoptRequest,
  parts: Parts,
  { state, keepsFiles }: { readonly state: AdoptionState; readonly keepsFiles: boolean },
): Promise<void> {
  const founder = readFounder(into) ?? founderIn(into, '');
  const { dataDirectory } = founder.config;
  const own = readOwnAccounts(founder.config);
  makeDirectory(dataDirectory);
  if (!keepsFiles) await rm(dataPath(dataDirectory, 'restoring'), { recursive: true, force: true });
  const { survey } = state;
  const options = withoutDefaults({ ...survey.taken?.options, ...neededOptions(given, survey) });
  const configure = (): void => {
    for (const file of founder.configFiles) addOptionsTo(file, options);
  };
  const result = await new Adoption(
    { ...parts, config: founder.config, own, configure },
    state,
  ).run();
  conclude(
    result,
    { founder, options, server: 'path' in from ? 'USER@HOST:PORT' : state.source },
    parts,
  );
}

function conclude(
  { position, missing }: AdoptionResult,
  {
    founder,
    options,
    server,
  }: { readonly founder: Founder; readonly options: MySqlOptions; readonly server: string },
  { host, report, terminal }: Parts,
): void {
  const place = position?.file ? `${position.file}:${position.position}` : position?.gtids;
  report.field('Position', place ?? 'unknown, so the source cannot be followed');
  terminal.line(foundedLines(founder, options, host.installation).join('\n'));
  if (position !== null)
    terminal.line(
      `Then, to bring the source's later writes: ${asTyped('binraft import')} ${server} --follow`,
    );
  if (missing.length === 0) return;
  report.findings(missing, 'Not adopted');
  const path = dataPath(founder.config.dataDirectory, 'notAdopted');
  const message = `the cluster has all tables, but lacks what is listed above. Correct the statements in ${path}, and run them as the administrator`;
  throw new AdoptError('ADOPT_INCOMPLETE', message);
}
