import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { newAuthority } from '../../base/x509.ts';
import { joined } from '../../cli/setup/kept-settings.ts';
import { defaultTuning } from '../../mysql-bridge/server/config/server-config.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { ReleasedProgram } from '../../test/support/released-program.ts';
import { lastRelease } from '../core/last-release.ts';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { type SqlEndpoint, withSql } from '../sql.ts';
import { writeClientFiles } from '../tls-files.ts';
import { addAccounts } from './many-accounts.ts';
import { type RunningSystem, requireGlobals } from './system.ts';

export interface BinraftOptions {
  readonly nodes: number;
  readonly reads: 'read-index' | 'lease';
  /** The `main.ts` of another release. */
  readonly main?: string;
  /** YAML that is added to each `node.yaml`. */
  readonly settings?: string;
  /** The number of further accounts, which no load uses. */
  readonly accounts?: number;
}

/** With these, each commit waits for the Raft log, which is what makes it durable. */
const primarySettings: Readonly<Record<string, string>> = {
  rpl_semi_sync_source_enabled: 'ON',
  rpl_semi_sync_source_wait_point: 'AFTER_SYNC',
};

/**
 * A cluster as a user starts it, `binraft up`, with nothing set but its ports and how reads are
 * confirmed.
 */
export async function startBinraft(turn: Turn, options: BinraftOptions): Promise<RunningSystem> {
  const cluster = await startCluster(turn, options);
  try {
    if (options.accounts !== undefined) await addAccounts(turn, cluster, options.accounts);
    const leader = await unlessAborted(turn.signal, cluster.leader());
    const app = { user: 'app', password: cluster.appPassword };
    const all = await unlessAborted(turn.signal, cluster.settled());
    const others = all.filter(({ node }) => node !== leader.node);
    const primary: SqlEndpoint = { ...app, port: leader.ports.readWrite };
    const readers = others.map(({ ports }): SqlEndpoint => ({ ...app, port: ports.readOnly }));
    const [first = primary, ...rest] = readers;
    const leaderPids = [leader.mysql.pid, leader.pid];
    return {
      endpoints: [primary],
      routes: {
        forwarded: {
          endpoints: [{ ...app, port: (others[0] ?? leader).ports.readWrite }],
          hostPids: leaderPids,
          serverPids: [leader.mysql.pid],
        },
        'follower reads': {
          endpoints: [first, ...rest],
          hostPids: others.flatMap(({ pid, mysql }) => [mysql.pid ?? [], pid].flat()),
          serverPids: others.flatMap(({ mysql }) => mysql.pid ?? []),
        },
      },
      primary,
      writeClientFiles: async (target) =>
        await writeClientFiles(target, {
          server: await readFile(join(cluster.directory, 'ca.pem'), 'utf8'),
          client: newAuthority('benchmark'),
        }),
      followers: others.map(({ ports }): SqlEndpoint => ({ ...app, port: ports.mysql })),
      leaderPids,
      nodePids: all.map(({ pid }) => pid),
      check: async () => {
        await check({ turn, cluster, options, leader: leader.node, primary });
        await requireReplicas(turn, readers);
      },
      [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
    };
  } catch (thrown) {
    await cluster[Symbol.asyncDispose]();
    throw thrown;
  }
}

/** Three nodes with their defaults. */
export function startThreeNodes(turn: Turn): Promise<RunningSystem> {
  return startBinraft(turn, { nodes: 3, reads: 'read-index' });
}

/** Three nodes of the last release, taken from the history of this checkout. */
export async function startLastRelease(turn: Turn): Promise<RunningSystem> {
  await using started = new AsyncDisposableStack();
  const { main } = started.use(new ReleasedProgram(lastRelease.commit));
  const system = started.use(await startBinraft(turn, { nodes: 3, reads: 'read-index', main }));
  const kept = started.move();
  return { ...system, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** Starts the cluster's processes. Its directory is removed at the end of the turn. */
export async function startCluster(turn: Turn, options: BinraftOptions): Promise<BinraftCluster> {
  try {
    return await BinraftCluster.start({
      nodeCount: options.nodes,
      basePort: turn.ports.binraftBase,
      directory: join(turn.directory, 'cluster'),
      launcher: turn.launcher,
      signal: turn.signal,
      args: ['--reads', options.reads],
      // The peers run with `defaultTuning`, and all systems must collect the same statistics.
      settings: stringify(
        joined(parse(options.settings ?? '{}'), {
          mysql: { statistics: defaultTuning.performanceSchema },
        }),
      ),
      ...(options.main !== undefined && { main: options.main }),
    });
  } catch (cause) {
    turn.signal.throwIfAborted();
    throw new BenchError('BENCH_START_FAILED', `binraft up: ${String(cause)}`, { cause });
  }
}

/** Each read-only port leads to a read-only server, and no two to the same one. */
async function requireReplicas(turn: Turn, readers: readonly SqlEndpoint[]): Promise<void> {
  const servers = await Promise.all(
    readers.map((reader) =>
      withSql(reader, turn.clock, async (query) => {
        await requireGlobals('read-only port', query, 'VARIABLES', { super_read_only: 'ON' });
        const [row] = await query('SELECT @@server_uuid AS uuid');
        return String(row?.['uuid']);
      }),
    ),
  );
  if (new Set(servers).size === servers.length) return;
  const message = 'two read-only ports lead to the same server';
  throw new BenchError('BENCH_MISCONFIGURED', message);
}

async function check(parts: {
  readonly turn: Turn;
  readonly cluster: BinraftCluster;
  readonly options: BinraftOptions;
  readonly leader: string;
  readonly primary: SqlEndpoint;
}): Promise<void> {
  const { turn, cluster, options, leader, primary } = parts;
  const { nodes } = await cluster.status();
  const roles = nodes.map((member) =>
    member.kind === 'reached' ? `${member.id} ${member.status.mysql.role}` : `${member.id} gone`,
  );
  const wanted = cluster.nodes.map(({ id }) => `${id} ${id === leader ? 'primary' : 'replica'}`);
  if (roles.join() !== wanted.join() || wanted.length !== options.nodes) {
    const message = `cluster: ${roles.join(', ')}; it began as ${wanted.join(', ')}`;
    const warnings = await Promise.all(cluster.nodes.map(firstWarnings));
    throw new BenchError('BENCH_MISCONFIGURED', [message, ...warnings.flat()].join('\n'));
  }
  for (const { id, directory } of cluster.nodes) {
    const config = await readFile(join(directory, 'node.yaml'), 'utf8');
    if (config.includes(`reads: ${options.reads}\n`)) continue;
    throw new BenchError('BENCH_MISCONFIGURED', `${id} does not confirm reads by ${options.reads}`);
  }
  await withSql(primary, turn.clock, async (query) => {
    await requireGlobals('binraft primary', query, 'VARIABLES', primarySettings);
    await requireGlobals('binraft primary', query, 'STATUS', { Rpl_semi_sync_source_no_tx: '0' });
  });
}

/** The log is deleted with the turn, so an error must carry the lines that explain it. */
async function firstWarnings({ directory }: { readonly directory: string }): Promise<string[]> {
  const log = await readFile(join(directory, 'node.log'), 'utf8').catch(() => '');
  return log.match(/^(?!\{"level":"info").+/gm)?.slice(0, 5) ?? [];
}
