import { stat } from 'node:fs/promises';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { isOutOfReach } from '../../proxy/core/login/client-place.ts';
import type { Terminal } from '../text/terminal.ts';
import { readClusterAccounts } from './cluster-accounts.ts';
import { ClusterSession, type ImportTarget } from './cluster-session.ts';
import { compareTables } from './compare-tables.ts';
import { DumpCopy, lookThrough } from './copy.ts';
import {
  type AccountStep,
  comingAccounts,
  hostFindings,
  judgeAccounts,
  type OldAccount,
} from './core/accounts.ts';
import type { OldPlace } from './core/change-reader.ts';
import { findingLines, type ImportFinding } from './core/findings.ts';
import { DumpJudge, type JudgeOptions } from './core/judge.ts';
import { quoteName } from './core/quote-name.ts';
import { Resumption } from './core/resumption.ts';
import { openDumpFolder } from './dump-folder.ts';
import { dumpAtPlace, dumpBytes, dumpServer, readDumpFile } from './dump-source.ts';
import { ImportError } from './errors.ts';
import { type FollowOptions, followServer } from './follow.ts';
import { type FinishedCopy, ImportNotes } from './import-notes.ts';
import { OldServer, type OldServerAddress } from './old-server.ts';
import { importProgress } from './progress.ts';
import { addressesOf } from './target.ts';

export interface ImportOptions {
  /** A server, or the path of a dump. */
  readonly from: OldServerAddress | string;
  /** Those to bring; empty: all, and accounts. */
  readonly schemas: readonly string[];
  /** Only look, and write nothing. */
  readonly isCheck: boolean;
  /** Bring the rest when something cannot come. */
  readonly isForced: boolean;
  /** Go on with what the old server does after the copy, until it takes no more writes. */
  readonly isFollowing: boolean;
}

export interface ImportShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly target: ImportTarget;
  findMySql(): Promise<MySqlInstallation>;
}

/** They hide the waits of each other for the quorum. */
const rowSessions = 4;
/** No statement waits for a quorum round behind the rows of others. Keys are sorted in memory. */
const rowGreeting = [
  'SET @binraft_confirm_once = 1',
  '/*!80027 SET innodb_ddl_buffer_size = 67108864 */',
];
/** From here on it takes less time to make the keys of a table at the end. */
const largeBytes = 8 * 1024 * 1024;

/** Where the data comes from, seen the same way whether it is a server or a file. */
interface Source {
  readonly name: string;
  readonly accounts: readonly OldAccount[];
  /** Of a file its bytes, of a server its estimate of rows. */
  readonly size: { readonly unit: 'bytes' | 'rows'; readonly total: number };
  /** Bytes of each table, if they are known before its rows are read. */
  readonly tables: ReadonlyMap<string, number>;
  /** `onPlace` is told from where to follow, if somebody does. */
  read(
    part: 'definitions' | 'everything',
    onPlace?: (place: OldPlace) => void,
  ): AsyncIterable<Uint8Array>;
  /** Null: nobody follows. */
  readonly followed:
    | (Pick<FollowOptions, 'server' | 'installation'> & { readonly id: string })
    | null;
}

/** What the look at a source has found out for its copy. */
interface CopyPlan {
  readonly source: Source;
  readonly look: DumpJudge;
  readonly judgeOptions: JudgeOptions;
  readonly accounts: { readonly names: readonly string[]; readonly steps: readonly AccountStep[] };
  readonly notes: ImportNotes;
  readonly session: ClusterSession;
}

/** `binraft import`: looks, says what comes how, copies, and says what is missing. */
export async function runImport(options: ImportOptions, shell: ImportShell): Promise<void> {
  if (options.isFollowing && typeof options.from === 'string') {
    const message =
      'a dump cannot be followed: name its server as USER@HOST:PORT, or leave out --follow';
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  using server = typeof options.from === 'string' ? null : await OldServer.open(options.from);
  const source =
    server === null
      ? await fileSource(String(options.from))
      : await serverSource(server, options, await shell.findMySql());
  const session = new ClusterSession(shell.target, shell.clock);
  try {
    await session.open();
    await importFrom(source, session, { options, shell });
  } finally {
    session.close();
  }
}

async function fileSource(path: string): Promise<Source> {
  const found = await stat(path).catch(() => null);
  if (found === null || !(found.isFile() || found.isDirectory())) {
    const message = `there is no file ${path}; a server is written as USER@HOST:PORT`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  const { bytes, read } = found.isDirectory()
    ? await openDumpFolder(path)
    : { bytes: dumpBytes(path, found.size), read: () => readDumpFile(path) };
  return {
    name: path,
    accounts: [],
    tables: new Map(),
    size: { unit: 'bytes', total: bytes },
    read,
    followed: null,
  };
}

async function serverSource(
  server: OldServer,
  { schemas: wanted, isFollowing }: ImportOptions,
  installation: MySqlInstallation,
): Promise<Source> {
  if (isFollowing) await server.checkBinlog();
  const schemas = wanted.length > 0 ? wanted : await server.schemas();
  const { rows, tables } = await server.sizes(schemas);
  return {
    name: `${server.name}, ${server.version}`,
    accounts: wanted.length > 0 ? [] : await server.accounts(),
    tables,
    size: { unit: 'rows', total: rows },
    read: (part, onPlace) => {
      const dump = { server, installation, schemas, hasRows: part === 'everything' };
      return isFollowing && onPlace ? dumpAtPlace(dump, onPlace) : dumpServer(dump);
    },
    followed: isFollowing
      ? { server, installation, id: JSON.stringify([await server.uuid(), wanted]) }
      : null,
  };
}

async function importFrom(
  source: Source,
  session: ClusterSession,
  { options, shell }: { readonly options: ImportOptions; readonly shell: ImportShell },
): Promise<void> {
  const { terminal, clock } = shell;
  const notes = new ImportNotes(session);
  await notes.read();
  const cluster = await readClusterAccounts(session, notes.accounts);
  const coming = comingAccounts(source.accounts, cluster.existing).map(({ name }) => name);
  const judgeOptions = {
    only: options.schemas,
    definers: new Set([...cluster.owners, ...coming]),
  };
  const look = new DumpJudge(judgeOptions);
  const looking = importProgress(terminal, clock, { ...source.size, label: 'looking' });
  await lookThrough({ chunks: source.read('definitions'), judge: look, onProgress: looking });
  const accounts = judgeAccounts(source.accounts, cluster);
  const addresses = await addressesOf(shell.target);
  const hosts = hostFindings(coming, (host) => isOutOfReach(host, addresses));
  const findings = [...look.findings, ...accounts.findings, ...hosts];
  const schemas = [...look.schemas];
  if (schemas.length === 0 && findings.every(({ kind }) => kind !== 'missing'))
    throw new ImportError('IMPORT_SOURCE_FAILED', `${source.name} has nothing to bring`);
  tell(terminal, `${source.name} has ${schemas.join(', ') || 'nothing to bring'}`, findings);
  const earlier = await followedEarlier(source, notes);
  if (earlier === null) await notes.checkRoom(schemas);
  refuseMissing(findings, options);
  if (options.isCheck) return;

  const plan = {
    source,
    look,
    judgeOptions,
    notes,
    session,
    accounts: { ...accounts, names: coming },
  };
  if (earlier !== null) terminal.line('The copy is there: following goes on where it was');
  const copy = earlier ?? (await copyAll(plan, shell));
  const judge = new DumpJudge(judgeOptions);
  for (const finding of copy.missing) judge.refuse(finding, finding.why);
  const { from, rows } = copy;
  if (source.followed === null || from === null) await notes.end();
  else {
    await notes.beginFollowing(source.followed.id, copy);
    await follow(
      { ...source.followed, judge, session, notes, from, clock, terminal },
      { schemas, shell },
    );
  }
  report(terminal, { rows, schemas, findings: judge.findings, accounts: coming.length });
}

/** Null unless an interrupted import has followed this source to a place that it still has. */
async function followedEarlier(
  { followed }: Source,
  notes: ImportNotes,
): Promise<FinishedCopy | null> {
  if (followed === null) return null;
  const copy = await notes.followedCopy(followed.id);
  return copy?.from && (await followed.server.hasPlace(copy.from)) ? copy : null;
}

/** Goes on with an interrupted copy, if the source still says the same. */
async function copyAll(plan: CopyPlan, shell: ImportShell): Promise<FinishedCopy> {
  const schemas = [...plan.look.schemas];
  const noted = await plan.notes.copiedPieces(schemas);
  if (noted.length > 0) {
    const rows = noted.reduce((sum, piece) => sum + piece.rows, 0);
    shell.terminal.line(`An earlier import has brought ${counted(rows, 'row')}: the copy goes on`);
    const resumed = await copyOnce(plan, new Resumption(noted), shell);
    if (resumed !== null) return resumed;
    shell.terminal.line('The source has changed meanwhile: the copy begins anew');
  }
  await plan.notes.clear(schemas);
  const copy = await copyOnce(plan, new Resumption([]), shell);
  assert(copy !== null, 'a copy from the start differs from no notes');
  return copy;
}

/** Null: the source is not the one that `resumption` has notes of. */
async function copyOnce(
  { source, look, judgeOptions, accounts, notes, session }: CopyPlan,
  resumption: Resumption,
  { terminal, clock, target }: ImportShell,
): Promise<FinishedCopy | null> {
  await notes.beginCopy([...look.schemas], accounts.names);
  const large = [...source.tables, ...look.rowBytes].filter(([, bytes]) => bytes > largeBytes);
  const judge = new DumpJudge({ ...judgeOptions, large: new Set(large.map(([name]) => name)) });
  const sessions = Array.from({ length: rowSessions }, () => new ClusterSession(target, clock));
  try {
    await Promise.all(sessions.map((one) => one.greet(rowGreeting)));
    for (const name of look.unmadeSchemas)
      await session.run(`CREATE DATABASE IF NOT EXISTS ${quoteName(name)}`);
    const onProgress = importProgress(terminal, clock, { ...source.size, label: 'copying' });
    let from: OldPlace | null = null;
    const chunks = source.read('everything', (place) => {
      from = place;
    });
    const parts = { chunks, judge, sessions, notes, resumption, onProgress };
    const rows = await new DumpCopy(parts).run();
    if (rows === null) return null;
    const findings = [...judge.findings, ...(await makeAccounts(session, accounts.steps))];
    return { rows, from, missing: findings.filter(({ kind }) => kind === 'missing') };
  } finally {
    for (const one of sessions) one.close();
  }
}

/** Until the old server takes no more writes; then both are compared. */
async function follow(
  options: FollowOptions,
  { schemas, shell }: { readonly schemas: readonly string[]; readonly shell: ImportShell },
): Promise<void> {
  const { terminal, target } = shell;
  await followServer(options);
  await options.notes.end();
  // What applications write from now on is no part of the comparison.
  const snapshot = new ClusterSession(target, shell.clock);
  try {
    await snapshot.run('START TRANSACTION WITH CONSISTENT SNAPSHOT');
    const address = addressText(target.host, target.port);
    terminal.line(`Everything is in the cluster: applications can connect to ${address} now`);
    const sides = {
      old: (sql: string) => options.server.query(sql),
      cluster: (sql: string) => snapshot.run(sql),
    };
    const different: string[] = [];
    let count = 0;
    for await (const { name, isEqual } of compareTables(schemas, sides)) {
      count += 1;
      if (!isEqual) different.push(name);
    }
    if (different.length > 0) {
      const message = `these tables differ from those at the old server: ${different.join(', ')}`;
      throw new ImportError('IMPORT_INCOMPLETE', message);
    }
    terminal.line(`${count} tables are equal at both`);
  } finally {
    snapshot.close();
  }
}

function tell(terminal: Terminal, headline: string, findings: readonly ImportFinding[]): void {
  terminal.line(headline);
  const missing = findingLines(findings, 'missing');
  const notes = findingLines(findings, 'note');
  if (notes.length > 0) terminal.line(`To know:\n${indented(notes)}`);
  if (missing.length > 0) terminal.line(`Cannot come:\n${indented(missing)}`);
}

function indented(lines: readonly string[]): string {
  return lines.map((line) => `  ${line}`).join('\n');
}

function refuseMissing(findings: readonly ImportFinding[], { isForced }: ImportOptions): void {
  const { length } = findings.filter(({ kind }) => kind === 'missing');
  if (length === 0 || isForced) return;
  const message = `${length} things cannot come, and nothing was written; --force brings the rest`;
  throw new ImportError('IMPORT_INCOMPLETE', message);
}

/** Answers those that the cluster refused. */
async function makeAccounts(
  session: ClusterSession,
  steps: readonly AccountStep[],
): Promise<readonly ImportFinding[]> {
  const missing: ImportFinding[] = [];
  for (const { what, sql } of steps) {
    try {
      await session.run(sql);
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      missing.push({ kind: 'missing', what, why: messageOf(thrown) });
    }
  }
  return missing;
}

function report(
  terminal: Terminal,
  done: {
    readonly rows: number;
    readonly schemas: readonly string[];
    readonly accounts: number;
    readonly findings: readonly ImportFinding[];
  },
): void {
  const notes = findingLines(done.findings, 'note');
  if (notes.length > 0) terminal.line(`To know:\n${indented(notes)}`);
  const missing = findingLines(done.findings, 'missing');
  const [rows, schemas, accounts] = [
    counted(done.rows, 'row'),
    counted(done.schemas.length, 'schema'),
    counted(done.accounts, 'account'),
  ];
  const counts = `${rows} in ${schemas}, ${accounts}`;
  if (missing.length === 0) {
    terminal.line(`All is there: ${counts}`);
    return;
  }
  terminal.line(`There: ${counts}\nMissing:\n${indented(missing)}`);
  throw new ImportError('IMPORT_INCOMPLETE', 'what is listed above is not in the cluster');
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}
