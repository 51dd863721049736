import { randomBytes } from 'node:crypto';
import { mkdtempDisposable, readFile, rm } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { silentLogger } from '../../../base/logger.ts';
import { defaultTuning } from '../config/server-config.ts';
import { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { pathExists } from '../machine.ts';
import type { MySqlInstallation } from '../mysql-server.ts';
import { MysqldProcess } from '../process/mysqld-process.ts';
import { chosenOptions, plainName, spelledName } from './option-names.ts';

type Options = Readonly<Record<string, string>>;

const notStarting = 'a new MySQL server does not start';
const startTimeoutMs = scaledDeadline(120_000);
const account = { user: 'binraft', password: randomBytes(24).toString('base64url') };
const smallBufferPoolBytes = 32 * 1024 * 1024;

/**
 * These arguments follow the user's options and override them. The trial runs beside the node's
 * real server, so it must not take as much memory and disk, nor touch that server's files.
 */
const besideRealServer: readonly string[] = [
  `--innodb-buffer-pool-size=${smallBufferPoolBytes}`,
  '--loose-innodb-redo-log-capacity=32M',
  '--loose-innodb-log-file-size=16M',
  '--innodb-dedicated-server=OFF',
  '--innodb-temp-data-file-path=ibtmp1:12M:autoextend',
  '--innodb-buffer-pool-filename=ib_buffer_pool',
  '--general-log-file=general.log',
  '--slow-query-log-file=slow.log',
];

/** A starting server deletes the files in this directory, so the trial leaves the option out. */
const temporaryTables = 'innodb_temp_tablespaces_dir';

interface TrialContext {
  readonly installation: MySqlInstallation;
  readonly clock: Clock;
  /** Where the server's directory is made. */
  readonly parent?: string;
  /** See `MysqldOptions.addressKey`. */
  readonly addressKey?: string | undefined;
  readonly signal?: AbortSignal;
  /** Queries the server while it runs. */
  readonly inspect?: (run: (sql: string) => Promise<readonly SqlRow[]>) => Promise<void>;
}

export interface OptionTrial {
  /** Why the server did not start, with the options to blame; null when it started. */
  readonly fault: string | null;
  /** What mysqld said about values that it replaced with others. */
  readonly warnings: readonly string[];
}

/**
 * Initializes and starts an empty server with the user's options in a temporary directory, as a
 * rebuild would. `mysqld --validate-config` would be cheaper, but it knows no options of InnoDB or
 * plugins, and looks up no character set, time zone or file.
 */
export async function tryOptions(options: Options, context: TrialContext): Promise<OptionTrial> {
  await using directory = await trialDirectory(context);
  const { fault, warnings } = await startIn(directory.path, options, context);
  return { fault, warnings };
}

/**
 * mysqld stops at its first objection, so this starts the same server again without the options to
 * blame, and yields each result. Unknown options, of which an old my.cnf has many, take one start.
 */
export async function* tryAllOptions(
  options: Options,
  context: TrialContext,
): AsyncGenerator<OptionTrial> {
  await using directory = await trialDirectory(context);
  const left = new Map(Object.entries(options));
  for (let count = Infinity; left.size < count;) {
    count = left.size;
    const { fault, warnings } = await startIn(directory.path, Object.fromEntries(left), context);
    yield { fault, warnings };
    if (fault === null) return;
    for (const [name, value] of left) if (fault.includes(` ${name} = ${value}`)) left.delete(name);
    if (left.size === 0) return;
    if (!fault.includes('unknown variable')) continue;
    for (const name of await unknownOptions(directory.path, left, context)) {
      const option = `${name} = ${left.get(name)}`;
      yield { fault: `${notStarting} with option ${option}: unknown variable`, warnings: [] };
      left.delete(name);
    }
  }
}

/** With the prefix `loose_`, mysqld warns of every unknown option instead of stopping at one. */
async function unknownOptions(
  directory: string,
  options: ReadonlyMap<string, string>,
  context: TrialContext,
): Promise<readonly string[]> {
  const strict = [...options].filter(([name]) => !spelledName(name).startsWith('loose_'));
  const loose = Object.fromEntries(strict.map(([name, value]) => [`loose_${name}`, value]));
  const { log } = await startIn(directory, loose, context);
  return strict
    .map(([name]) => name)
    .filter((name) => log.includes(`unknown variable 'loose_${spelledName(name)}=`));
}

function trialDirectory({ parent = tmpdir() }: TrialContext): ReturnType<typeof mkdtempDisposable> {
  return mkdtempDisposable(join(parent, 'binraft-trial-'));
}

/** Starts and kills a server, whose data the first call initializes. */
async function startIn(
  directory: string,
  extraOptions: Options,
  { installation, clock, signal, addressKey, inspect }: TrialContext,
): Promise<OptionTrial & { readonly log: string }> {
  const tried = Object.fromEntries(
    Object.entries(extraOptions).filter(([name]) => plainName(name) !== temporaryTables),
  );
  const named = chosenOptions(extraOptions).get(temporaryTables);
  if (named !== undefined && !(isAbsolute(named) && (await pathExists(named)))) {
    const fault = `option ${temporaryTables} = ${named} is not the absolute path of an existing directory`;
    return { fault, warnings: [], log: '' };
  }
  const [port = 0, adminPort = 0] = await freePorts(2);
  const server = new MysqldProcess({
    installation: {
      ...installation,
      mysqldOptions: [...installation.mysqldOptions, ...besideRealServer],
    },
    directory,
    port,
    adminPort,
    serverId: 1,
    addressKey,
    account,
    tuning: { ...defaultTuning, bufferPoolBytes: smallBufferPoolBytes, extraOptions: tried },
    startTimeoutMs,
    clock,
    logger: silentLogger,
  });
  const endpoint = { kind: 'socket', path: server.socketPath } as const;
  const connection = new SqlConnection({ ...account, endpoint }, clock);
  let fault: string | null = null;
  try {
    await rm(server.errorLogPath, { force: true });
    await server.prepare();
    signal?.throwIfAborted();
    await server.start();
    await inspect?.((sql) => connection.query(sql, { timeoutMs: startTimeoutMs }));
  } catch (thrown) {
    fault = faultOf(messageOf(thrown), extraOptions);
  } finally {
    connection.close();
    await server.kill();
  }
  const log = await readFile(server.errorLogPath, 'utf8').catch(() => '');
  return { fault, log, warnings: fault === null ? replacedValues(log, extraOptions) : [] };
}

function replacedValues(log: string, extraOptions: Options): readonly string[] {
  const names = Object.keys(extraOptions).map(plainName);
  const found = [...log.matchAll(/option '([\w-]+)': .*/g)]
    .filter(([, name = '']) => names.includes(plainName(name)))
    .map(([line]) => line);
  return [...new Set(found)];
}

/** Blames the options that mysqld mentions by name or by value, and all if it mentions none. */
function faultOf(message: string, extraOptions: Options): string {
  // The node's own objections name the setting already.
  if (/^(?:option |mysql\.)/.test(message)) return message;
  const errors = [...message.matchAll(/\[ERROR\](?: \[[\w-]+\])* (.*)/g)]
    .map(([, text = '']) => text)
    .filter((text) => text !== 'Aborting');
  const reason = errors.length === 0 ? message : errors.join(' ');
  const all = Object.entries(extraOptions);
  const words = (reason.match(/[\w-]+(?:\.[\w-]+)?/g) ?? []).map(plainName);
  const mentioned = all.filter(
    ([name, value]) => words.includes(plainName(name)) || reason.includes(`'${value}'`),
  );
  const blamed = (mentioned.length === 0 ? all : mentioned).map((pair) => pair.join(' = '));
  const options = blamed.length === 0 ? '' : ` with option ${blamed.join(', ')}`;
  return `${notStarting}${options}: ${reason}`;
}

async function freePorts(count: number): Promise<readonly number[]> {
  const listeners = Array.from({ length: count }, () => createServer());
  const ports: number[] = [];
  for (const listener of listeners) {
    await new Promise<void>((resolve, reject) => {
      listener.once('error', reject).listen(0, '127.0.0.1', resolve);
    });
    ports.push((listener.address() as AddressInfo).port);
  }
  for (const listener of listeners) await new Promise((resolve) => listener.close(resolve));
  return ports;
}
