import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { basename } from 'node:path';
import { codeOf, messageOf } from '../../base/errors.ts';
import { dataDirectoryOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import { removeTemporaryServer } from '../../mysql-bridge/server/process/temporary-server.ts';
import { canGiveData, takersText } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import { Throttle } from '../../mysql-bridge/storage/snapshot/throttle.ts';
import type { FindingList } from '../import/core/findings.ts';
import {
  copyDataFiles,
  type DataFiles,
  fingerprintOf,
  linkDataFiles,
  undoName,
} from './data-files.ts';
import {
  type DirectoryFacts,
  dictionary,
  readDirectory,
  whyUnfinished,
} from './directory-facts.ts';
import { adoptRefused } from './errors.ts';
import { readFirstPage } from './innodb-state.ts';
import { encryptedText } from './objections.ts';
import type { AdoptingHost, PhysicalSource, SourceSurvey } from './source.ts';
import { copyBinlog } from './source-binlog.ts';
import { surveyDirectory } from './survey-directory.ts';

export interface AdoptedDirectory {
  readonly path: string;
  /** The files are moved, and not copied. */
  readonly isTakenOver: boolean;
}

/** The data directory of a stopped server, a clone, or a prepared backup. */
export function directorySource(directory: AdoptedDirectory, host: AdoptingHost): PhysicalSource {
  const { path, isTakenOver } = directory;
  const confirm = async ({ fingerprint }: SourceSurvey): Promise<DirectoryFacts> => {
    const facts = await readDirectory(path, host.given);
    if (fingerprintOf(facts.found) === fingerprint && (await whyUnfinished(facts)) === null)
      return facts;
    throw adoptRefused(
      `the files in ${path} have changed since the check, or a server runs on them; keep their server stopped, and run the same command again`,
    );
  };
  return {
    name: path,
    method: isTakenOver ? 'a move' : 'a copy',
    check: (findings) =>
      checkDirectory(directory, host, findings).catch((thrown: unknown) => {
        throw codeOf(thrown) === 'EACCES' ? accessDenied(directory, thrown) : thrown;
      }),
    rehearse: async (survey) => {
      if (!isTakenOver) return;
      const { found } = await confirm(survey);
      await using closers = new AsyncDisposableStack();
      closers.defer(() => removeTemporaryServer(host.scratch, host.clock));
      await link(directory, withoutStrays(found, survey), dataDirectoryOf(host.scratch));
    },
    settings: async () => {
      const { persisted } = await readDirectory(path, host.given);
      return { source: persisted, chosen: new Set(persisted.keys()) };
    },
    copy: async (target, survey, onBytes) => {
      const facts = await confirm(survey);
      const files = withoutStrays(facts.found, survey);
      const rate = host.mebibytesPerSecond ?? Number.POSITIVE_INFINITY;
      const throttle = new Throttle(host.clock, rate, new AbortController().signal);
      let copied = 0;
      if (isTakenOver) await link(directory, files, target);
      await copyDataFiles(files, target, async (bytes, isNew) => {
        copied += bytes;
        onBytes(copied);
        if (isNew) await throttle.took(bytes);
      });
      if (facts.binlog?.isInUse) await copyBinlog(facts.binlog, target);
      return (await confirm(survey)).origin;
    },
    confirm: async (survey) => void (await confirm(survey)),
    systemZone: () => Promise.resolve(null),
  };
}

function withoutStrays(found: DataFiles, { strays = [] }: SourceSurvey): DataFiles {
  const left = new Set(strays);
  return {
    ...found,
    directories: found.directories.filter((path) => !left.has(path)),
    files: found.files.filter(({ path }) => !left.has(path)),
  };
}

async function link(directory: AdoptedDirectory, files: DataFiles, target: string): Promise<void> {
  await linkDataFiles(files, target).catch((cause: unknown) => {
    if (['EACCES', 'EPERM'].includes(codeOf(cause) ?? '')) throw accessDenied(directory, cause);
    const message = `--take-over needs the files on the same mount as the node's data directory (${messageOf(cause)}); move one of the two, or leave the option out`;
    throw adoptRefused(message, cause);
  });
}

/** Only the user `mysql` may read the files of a usual server. */
function accessDenied({ path, isTakenOver }: AdoptedDirectory, cause: unknown): Error {
  const username = ownUserName();
  const command = isTakenOver ? `chown -R ${username}` : `setfacl -R -m u:${username}:rX`;
  const message = `${username} may not ${isTakenOver ? 'move' : 'read'} the files (${messageOf(cause)}); run sudo ${command} ${path}, and the same for the source's other directories`;
  return adoptRefused(message, cause);
}

/** The user of a container may have only a number. */
function ownUserName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.geteuid?.());
  }
}

async function checkDirectory(
  { path, isTakenOver }: AdoptedDirectory,
  host: AdoptingHost,
  findings: FindingList,
): Promise<SourceSurvey | null> {
  const facts = await readDirectory(path, host.given);
  const { found, version } = facts;
  for (const { from } of found.files) await access(from, constants.R_OK);
  const unfinished = await whyUnfinished(facts);
  if (unfinished !== null) findings.refuse(path, unfinished);
  if (!canGiveData(version, host.installation.version))
    findings.refuse(
      `version ${version}`,
      `this host has MySQL ${host.installation.version}; give --mysqld with ${takersText([version])}`,
    );
  await checkSystemFiles(facts, findings);
  const isStartable = findings.missingCount === 0;
  for (const name of found.links)
    findings.refuse(`file ${name}`, 'it is a symbolic link; put what it leads to in its place');
  return isStartable ? await surveyDirectory(facts, { ...host, isTakenOver }, findings) : null;
}

async function checkSystemFiles(
  { layout, found }: DirectoryFacts,
  findings: FindingList,
): Promise<void> {
  const options = new Map([
    ...layout.systemFiles.map((file) => [basename(file), 'innodb_data_home_dir'] as const),
    ...['undo_001', 'undo_002'].map((name) => [name, 'innodb_undo_directory'] as const),
  ]);
  for (const [name, option] of options)
    if (!found.files.some(({ path }) => path === name))
      findings.refuse(
        `file ${name}`,
        `it is missing; if the server keeps it in another directory, give --mysql-option ${option}=DIRECTORY`,
      );
  for (const { path, from } of found.files)
    if ((path === dictionary || undoName.test(path)) && (await readFirstPage(from)).isEncrypted)
      findings.refuse(`file ${path}`, encryptedText);
}
