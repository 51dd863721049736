import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createPool, type Pool, type RowDataPacket } from 'mysql2/promise';
import { eventually } from '../support/eventually.ts';
import type { Answer, Site, ToolLogin } from './checks.ts';
import type { Answers } from './matrix.ts';
import { changeAsSpirit } from './spirit-way.ts';

// A tool changes a table while an application writes to it, and the primary goes away in the middle
// of its copy. Each transaction writes the same to a twin: in the end both must be equal.

const run = promisify(execFile);
const host = '127.0.0.1';
const rowCount = 1000;
const runMsMax = 300_000;

export interface SchemaTool {
  /** This is also the name of its program, unless the tool is imitated. */
  readonly name: string;
  readonly isPlayed?: boolean;
  readonly debian?: readonly string[];
  /** The table that it fills. */
  readonly copy: string;
  /** The clean-up that a user runs after an interrupted attempt. */
  readonly tidying: readonly string[];
  change(login: ToolLogin): Promise<unknown>;
}

const alteration = 'ADD note INT';
const change = `--alter=${alteration}`;
const runProgram = (name: string, args: readonly string[]) =>
  run(name, args, { timeout: runMsMax });

export const schemaTools: readonly SchemaTool[] = [
  {
    name: 'pt-online-schema-change',
    debian: ['percona-toolkit'],
    copy: '_t_new',
    tidying: ['del', 'ins', 'upd'].map(
      (kind) => `DROP TRIGGER IF EXISTS changed.pt_osc_changed_t_${kind}`,
    ),
    change: ({ port, user, password }) =>
      runProgram('pt-online-schema-change', [
        ...[change, '--execute', '--recursion-method=none', '--no-version-check'],
        ...['--chunk-size=20', '--sleep=0.05', '--set-vars=explain_format=TRADITIONAL'],
        `h=${host},P=${port},u=${user},p=${password},D=changed,t=t`,
      ]),
  },
  {
    // gh-ost has no package, so it is tested only if it is on the PATH.
    name: 'gh-ost',
    copy: '_t_gho',
    tidying: [],
    change: ({ binlogPort, user, password }) =>
      runProgram('gh-ost', [
        ...[change, '--execute', '--allow-on-master', '--assume-rbr', '--database=changed'],
        ...['--table=t', '--chunk-size=20', '--nice-ratio=3', '--initially-drop-socket-file'],
        ...[`--host=${host}`, `--port=${binlogPort}`, `--user=${user}`, `--password=${password}`],
      ]),
  },
  {
    name: 'spirit',
    isPlayed: true,
    copy: '_t_new',
    tidying: [],
    change: (login) => changeAsSpirit(login, alteration),
  },
];

/** Null when it is not installed. */
export async function toolVersion({ isPlayed, name }: SchemaTool): Promise<string | null> {
  if (isPlayed) return 'played';
  const printed = await run(name, ['--version']).catch(() => null);
  return printed && (/\d+(?:\.\d+)+/.exec(printed.stdout)?.[0] ?? 'unknown');
}

export async function askTool(tool: SchemaTool, site: Site): Promise<Answers> {
  return {
    transfer: [await changeDuring(tool, site, () => site.interrupt())],
    kill: [await changeDuring(tool, site, (port) => site.kill(port))],
  };
}

async function changeDuring(
  tool: SchemaTool,
  site: Site,
  strike: (spared: number) => Promise<void>,
): Promise<Answer> {
  const rows = Array.from({ length: rowCount }, (_, id) => `(${id}, 0)`).join(', ');
  await site.administer([
    ...['DROP DATABASE IF EXISTS changed', 'CREATE DATABASE changed'],
    ...['t', 'twin'].flatMap((table) => [
      `CREATE TABLE changed.${table} (id INT PRIMARY KEY, n INT)`,
      `INSERT INTO changed.${table} VALUES ${rows}`,
    ]),
    // A table whose statistics say that it is empty would be copied in one statement.
    'ANALYZE TABLE changed.t',
  ]);
  const login = await site.toolLogin();
  const { port, user, password } = login;
  const pool = createPool({
    host,
    port,
    user,
    password,
    database: 'changed',
    allowPublicKeyRetrieval: true,
  });
  const ask = async (sql: string) => (await pool.query<RowDataPacket[]>(sql))[0];
  const runTool = (): Promise<string | null> => tool.change(login).then(() => null, String);
  const ending = new AbortController();
  const writing = keepWriting(pool, ending.signal);
  try {
    let isOver = false;
    const first = runTool().finally(() => {
      isOver = true;
    });
    const countCopied = async () => (await ask(`SELECT id FROM ${tool.copy} WHERE n = 0`)).length;
    const copied = await eventually(
      async () => (isOver ? 0 : (await countCopied()) || null),
      `${tool.name} copies`,
    );
    // The manual recommends these tools because they commit a few rows at a time.
    if (copied > rowCount / 2)
      return {
        statement: change,
        text: (await first) ?? `${copied} rows in its first commit`,
        isRight: false,
      };
    if (isOver)
      return { statement: change, text: (await first) ?? 'done too early', isRight: false };
    await strike(port);
    const hasEndedEarly = (await first) !== null;
    if (hasEndedEarly)
      await site.administer([...tool.tidying, `DROP TABLE IF EXISTS changed.${tool.copy}`]);
    const failure = hasEndedEarly ? await runTool() : null;
    ending.abort();
    const written = await writing;
    const statement = `${written} transactions beside ${hasEndedEarly ? 'two runs' : 'one run'}`;
    if (failure !== null) return { statement, text: failure, isRight: false };
    const changed = await ask('SELECT id, n, note FROM t ORDER BY id');
    const twin = await ask('SELECT id, n, NULL AS note FROM twin ORDER BY id');
    const isRight = written > 0 && JSON.stringify(changed) === JSON.stringify(twin);
    return { statement, text: isRight ? 'equal' : 'not equal', isRight };
  } finally {
    ending.abort();
    await pool.end();
  }
}

/** Returns the number of acknowledged transactions. */
async function keepWriting(pool: Pool, signal: AbortSignal): Promise<number> {
  let written = 0;
  while (!signal.aborted) {
    const id = (written * 37) % rowCount;
    const changes = ['t', 'twin'].flatMap((table) => [
      `INSERT INTO ${table} (id, n) VALUES (${id}, 1) ON DUPLICATE KEY UPDATE n = n + 1`,
      `DELETE FROM ${table} WHERE id = ${id + 1}`,
    ]);
    const connection = await eventually(() => pool.getConnection(), 'a primary serves');
    try {
      for (const sql of ['DO SLEEP(0.05)', 'BEGIN', ...changes, 'COMMIT'])
        await connection.query(sql);
      written += 1;
      connection.release();
    } catch {
      connection.destroy();
    }
  }
  return written;
}
