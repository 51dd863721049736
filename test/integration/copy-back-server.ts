import { vi } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { type CopyBackShell, copyBack } from '../../cli/restore/copy-back.ts';
import type { CopyBackRequest } from '../../cli/restore/swap-attempt.ts';
import { driverOptions, type SwapSession, swapSessionOn } from '../../cli/restore/swap-session.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';

// Two plain servers for `copyBack`: one is the restored server, and one stands for the cluster.

/** Runs any number of statements. The rows of the last one come as arrays. */
export type RunOnServer = (sql: string) => Promise<unknown[][]>;

export interface CopyBackChanges extends Partial<CopyBackRequest> {
  /** Runs before each statement in the cluster, and again with `hasRun` after it. */
  readonly watch?: (sql: string, hasRun: boolean) => Promise<void> | void;
  readonly shell?: Partial<CopyBackShell>;
}

export interface CopyBackServers extends AsyncDisposable {
  readonly past: RunOnServer;
  readonly now: RunOnServer;
  /** Gives both servers only the schema `shop`, as this SQL makes it. */
  reset(sql: string): Promise<void>;
  /** Returns what was printed. The tables are in `shop`, unless they name a schema. */
  copy(tables: readonly string[], changes?: CopyBackChanges): Promise<string>;
  shell(changes?: CopyBackChanges): CopyBackShell;
  /** The rows and definitions of all tables and triggers in `shop`. */
  state(run: RunOnServer): Promise<unknown>;
  /** The schemas besides the server's own. */
  schemas(): Promise<readonly string[]>;
}

export async function startCopyBackServers(): Promise<CopyBackServers> {
  const [source, target] = await Promise.all([startTestMySql(), startTestMySql()]);
  const [past, now] = await Promise.all([writable(source), writable(target)]);
  const restored = await sessionOn(source);
  const shell = ({ watch, shell: own }: CopyBackChanges = {}): CopyBackShell => ({
    terminal: { hasColours: false, line: vi.fn(), progress: vi.fn() },
    clock: new SystemClock(),
    signal: new AbortController().signal,
    async connect() {
      const session = await sessionOn(target);
      const ask: SwapSession['ask'] = async (sql) => {
        await watch?.(sql, false);
        const rows = await session.ask(sql);
        await watch?.(sql, true);
        return rows;
      };
      return { ...session, ask };
    },
    ...own,
  });
  return {
    past,
    now,
    shell,
    state,
    schemas: () => schemasOf(now),
    async reset(sql) {
      await Promise.all(
        [past, now].map(async (run) => {
          const drops = (await schemasOf(run)).map((schema) => `DROP DATABASE ${schema};`);
          await run(`SET foreign_key_checks = OFF, time_zone = DEFAULT; ${drops.join('')}
            SET foreign_key_checks = ON; CREATE DATABASE shop; USE shop; ${sql}`);
        }),
      );
    },
    async copy(names, changes = {}) {
      const used = shell(changes);
      const request: CopyBackRequest = {
        tables: names.map((text) => {
          const [name = '', schema = 'shop'] = text.split('.').toReversed();
          return { schema, name };
        }),
        isLowerCase: false,
        restored: { ask: restored.ask, login: loginOf(source) },
        point: 'then',
        readLaterLog: () => Promise.resolve(true),
        mistake: null,
        consent: () => Promise.resolve(false),
        ...changes,
      };
      await copyBack(request, used);
      return vi.mocked(used.terminal.line).mock.calls.join('\n');
    },
    async [Symbol.asyncDispose]() {
      restored[Symbol.dispose]();
      await Promise.all([source, target].map((one) => one[Symbol.asyncDispose]()));
    },
  };
}

function loginOf({ account, server }: TestMySql): CopyBackRequest['restored']['login'] {
  return { ...account, socketPath: server.socketPath };
}

async function sessionOn(mysql: TestMySql): Promise<SwapSession> {
  return await swapSessionOn(await createConnection({ ...driverOptions, ...loginOf(mysql) }));
}

async function writable(mysql: TestMySql): Promise<RunOnServer> {
  const connection = await mysql.connect();
  await connection.query(`SET GLOBAL super_read_only = OFF, read_only = OFF,
    rpl_semi_sync_source_enabled = OFF, sync_binlog = 0, innodb_flush_log_at_trx_commit = 0`);
  return async (sql) => {
    const query = { sql: `DO 0; ${sql}`, rowsAsArray: true, dateStrings: true };
    const last = ((await connection.query(query))[0] as unknown[]).at(-1);
    return Array.isArray(last) ? last : [];
  };
}

async function schemasOf(run: RunOnServer): Promise<readonly string[]> {
  const rows = await run(`SELECT SCHEMA_NAME FROM information_schema.SCHEMATA
    WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`);
  return rows.flat().map(String).toSorted();
}

async function state(run: RunOnServer): Promise<unknown> {
  const names = (await run('SHOW TABLES FROM shop')).flat();
  const tables = await Array.fromAsync(names, async (name) => [
    String(await run(`SHOW CREATE TABLE shop.\`${name}\``)).replace(/ AUTO_INCREMENT=\d+/, ''),
    await run(`CHECKSUM TABLE shop.\`${name}\``),
  ]);
  const triggers = await run(`SELECT TRIGGER_NAME, EVENT_OBJECT_TABLE, ACTION_ORDER, SQL_MODE,
    TRIM(';' FROM ACTION_STATEMENT) FROM information_schema.TRIGGERS
    WHERE TRIGGER_SCHEMA = 'shop' ORDER BY 1`);
  return { tables, triggers };
}
