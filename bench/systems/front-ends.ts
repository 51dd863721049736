import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BackgroundProcess } from '../background-process.ts';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { type SqlEndpoint, withSql } from '../sql.ts';
import { startGroupReplication } from './group-replication.ts';
import { startSingle } from './single.ts';
import type { RunningSystem, StartSystem } from './system.ts';

/** A proxy in front of MySQL. `node` is the minimal proxy in `limits/pass-through.ts`. */
export type FrontEnd = 'haproxy' | 'mysqlrouter' | 'node';

const sessionsMax = 4096;
const passThrough = fileURLToPath(new URL('../limits/pass-through.ts', import.meta.url));
const commands = { haproxy: haproxyCommand, mysqlrouter: routerCommand, node: nodeCommand };

/** One MySQL with a proxy in front. */
export function startBehind(turn: Turn, frontEnd: FrontEnd): Promise<RunningSystem> {
  return withFrontEnd(turn, startSingle, frontEnd);
}

/** Group Replication as it is deployed: applications reach its primary through MySQL Router. */
export function startGroupBehindRouter(turn: Turn): Promise<RunningSystem> {
  return withFrontEnd(turn, startGroupReplication, 'mysqlrouter');
}

/** Sends the load through the proxy. Tables are created directly on the server. */
async function withFrontEnd(
  turn: Turn,
  start: StartSystem,
  frontEnd: FrontEnd,
): Promise<RunningSystem> {
  await using started = new AsyncDisposableStack();
  const system = started.use(await start(turn));
  const port = turn.ports.frontEnd;
  const command = await commands[frontEnd](turn, system.primary);
  const logPath = join(turn.directory, `${frontEnd}.log`);
  const proxy = started.use(await BackgroundProcess.start(turn, { command, logPath, port }));
  const endpoint: SqlEndpoint = { ...system.primary, port };
  const parts = started.move();
  return {
    ...system,
    endpoints: [endpoint],
    leaderPids: [...system.leaderPids, proxy.pid],
    async check() {
      await system.check();
      await requireBehind(turn, frontEnd, { front: endpoint, behind: system.primary });
    },
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** Configures HAProxy as is usual for MySQL: TCP mode, one backend and long timeouts. */
async function haproxyCommand(turn: Turn, server: SqlEndpoint): Promise<readonly string[]> {
  const path = join(turn.directory, 'haproxy.cfg');
  const lines = [
    'global',
    `  maxconn ${sessionsMax}`,
    'defaults',
    '  mode tcp',
    '  timeout connect 5s',
    '  timeout client 1h',
    '  timeout server 1h',
    'frontend mysql',
    `  bind 127.0.0.1:${turn.ports.frontEnd}`,
    '  default_backend primary',
    'backend primary',
    `  server primary 127.0.0.1:${server.port}`,
  ];
  await writeFile(path, `${lines.join('\n')}\n`);
  return [...turn.tools.find('haproxy').command, '-db', '-f', path];
}

/**
 * Configures one static route without TLS. The Router's directories are given explicitly, because
 * it cannot derive them from its own path in an unpacked package.
 */
async function routerCommand(turn: Turn, server: SqlEndpoint): Promise<readonly string[]> {
  const directory = join(turn.directory, 'router');
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const path = join(directory, 'mysqlrouter.conf');
  const { command, tree } = turn.tools.find('mysqlrouter');
  const lines = [
    '[DEFAULT]',
    ...(tree === null ? [] : [`plugin_folder=${join(tree, 'usr/lib/mysqlrouter/plugin')}`]),
    ...['logging', 'runtime', 'data', 'config'].map((name) => `${name}_folder=${directory}`),
    `max_total_connections=${sessionsMax}`,
    '[logger]',
    'level=WARNING',
    'sinks=consolelog',
    '[routing:primary]',
    'bind_address=127.0.0.1',
    `bind_port=${turn.ports.frontEnd}`,
    `destinations=127.0.0.1:${server.port}`,
    'routing_strategy=first-available',
    'protocol=classic',
    'client_ssl_mode=PASSTHROUGH',
    `max_connections=${sessionsMax}`,
  ];
  await writeFile(path, `${lines.join('\n')}\n`);
  return [...command, '-c', path];
}

function nodeCommand(turn: Turn, server: SqlEndpoint): Promise<readonly string[]> {
  const ports = [turn.ports.frontEnd, server.port].map(String);
  return Promise.resolve([process.execPath, passThrough, ...ports]);
}

/** Checks that the proxy connects to the intended server. */
async function requireBehind(
  turn: Turn,
  frontEnd: FrontEnd,
  ends: { readonly front: SqlEndpoint; readonly behind: SqlEndpoint },
): Promise<void> {
  const port = await withSql(ends.front, turn.clock, async (query) => {
    const [row] = await query('SELECT @@port AS port');
    return Number(row?.['port']);
  });
  if (port === ends.behind.port) return;
  const message = `${frontEnd} leads to port ${port}, not ${ends.behind.port}`;
  throw new BenchError('BENCH_MISCONFIGURED', message);
}
