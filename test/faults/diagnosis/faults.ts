import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { assert } from '../../../base/assert.ts';
import { messageOf } from '../../../base/errors.ts';
import type { FaultyLink } from '../../../cli/fault-test/nemesis/site.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import type { ProblemCode } from '../../../node/cluster/status/problems.ts';
import { loadTable } from '../../monitoring/steady-load.ts';
import { eventually } from '../../support/eventually.ts';
import { completeUntilMs, followWithBackup } from '../../support/following-backup.ts';
import { kill } from '../../support/processes.ts';
import { emptyDataDirectory } from '../site/cluster-files.ts';
import type { RunningSite } from '../site/start-site.ts';

/** A healthy cluster, just before a fault. */
export interface Scene {
  readonly site: RunningSite;
  readonly leader: string;
  readonly follower: string;
  /** A directory that is removed with the run. */
  readonly out: string;
}

/** A fault that is in effect. */
export interface MadeFault {
  readonly detail: string;
  /** Resolves with what the cluster did by itself, and rejects if it should have done more. */
  readonly reaction?: Promise<string>;
  /** A prefix for the suggested command, so that the fault affects that command too. */
  readonly launcher?: readonly string[];
  /** Removes a cause that no command can remove, such as a firewall rule. */
  readonly removeCause?: () => Promise<unknown>;
}

export interface NamedFault {
  /** The problem whose command is run; null if the cluster needs no help. */
  readonly code: ProblemCode | null;
  /** What `binraft status` and the page must say on every node that runs. */
  readonly says: RegExp;
  /** These alerts must fire. */
  readonly alerts: readonly string[];
  /** What the suggested command must print, if it only shows the cause. */
  readonly commandShows?: RegExp;
  readonly stopsNodes?: true;
  readonly stopsWrites?: true;
  make(scene: Scene): Promise<MadeFault>;
}

const handOverMsMax = 30_000;
/** A node notices the loss of its leader within a second, and keeps its sessions for 15 more. */
const sessionErrorMsMax = 20_000;
const syncs = 'fsync,fdatasync';

export const namedFaults: Readonly<Record<string, NamedFault>> = {
  'dead-node': {
    code: 'unreachable',
    says: /does not answer: connect ECONNREFUSED/,
    alerts: ['BinraftNodeDown', 'BinraftNoFailureToSpare'],
    stopsNodes: true,
    async make({ site, leader }) {
      await killNode(site, leader);
      return { detail: `the leader ${leader} is killed` };
    },
  },
  'hung-mysqld': {
    code: null,
    says: /MySQL failed \d+ s ago.{0,60}: mysqld did not answer/,
    alerts: ['BinraftMySQLCrashed'],
    async make({ site, leader }) {
      kill(await serverPid(site, leader), 'SIGSTOP');
      return {
        detail: `the MySQL of the leader ${leader} is frozen`,
        reaction: move(site, leader),
      };
    },
  },
  'cut-link': {
    code: 'link-cut',
    says: /cannot connect to each other, in either direction/,
    alerts: ['BinraftNoFailureToSpare', 'BinraftProblem'],
    commandShows: /to n\d +failed +silent/,
    make: (scene) =>
      cut(scene, [lost(scene.leader, scene.follower), lost(scene.follower, scene.leader)]),
  },
  'one-way-cut': {
    code: 'link-cut',
    says: /packets from n\d do not reach n\d; packets in the other direction arrive/i,
    alerts: ['BinraftNoFailureToSpare', 'BinraftProblem'],
    commandShows: /to n\d +failed +silent/,
    make: (scene) => cut(scene, [lost(scene.leader, scene.follower)]),
  },
  'slow-disk': {
    code: 'slow-disk',
    says: /disk is slow: a sync takes \d{3} ms, compared with/,
    alerts: ['BinraftLogDiskSlow', 'BinraftProblem'],
    commandShows: /disk sync +(?:warning|failed) +3\d\d/,
    async make({ site, leader }) {
      // The node writes its log with O_DSYNC, so each of these writes is a sync too.
      const tracers = [
        [...delaying(`${syncs},pwrite64,pwritev,pwritev2`), '-p', String(site.nodePid(leader))],
        [...delaying(syncs), '-p', String(await serverPid(site, leader))],
      ].map((args) => spawn('strace', args, { stdio: 'ignore' }));
      await Promise.all(tracers.map((tracer) => once(tracer, 'spawn')));
      return {
        detail: `each sync on the leader ${leader} takes 300 ms`,
        reaction: move(site, leader),
        launcher: ['strace', '--seccomp-bpf', ...delaying(syncs)],
        async removeCause() {
          const role = (await site.status(leader))?.raft.role;
          for (const tracer of tracers) tracer.kill('SIGTERM');
          assert(role === 'follower', `${leader} does not lead again while it is slow`);
        },
      };
    },
  },
  'full-disk': {
    code: 'disk-full',
    says: /the disk is full/,
    alerts: ['BinraftMySQLDown', 'BinraftDiskSpaceLow'],
    commandShows: /100% \S+\/mysql$/m,
    async make({ site: { disks }, follower }) {
      assert((await disks?.fill(follower, 'mysql')) === true, 'the disk is full');
      const detail = `the disk under the MySQL of ${follower} is full`;
      return { detail, removeCause: async () => await disks?.free(follower, 'mysql') };
    },
  },
  'deleted-directory': {
    code: 'unreachable',
    says: /exited with DATA_MISSING/,
    alerts: ['BinraftNodeDown', 'BinraftNoFailureToSpare'],
    stopsNodes: true,
    async make({ site, follower }) {
      // The node writes new files until it has noticed.
      await eventually(async () => emptyDataDirectory(site.node(follower)) ?? true, 'it is empty');
      return { detail: `the data directory of ${follower} is deleted while it runs` };
    },
  },
  'wrong-clock': {
    code: 'wrong-clock',
    says: /clock is 24 h ahead of the clock of n\d/,
    alerts: ['BinraftProblem'],
    async make({ site: { clocks }, follower }) {
      const isSet = await clocks?.set(follower, { offsetSeconds: 86_400, rate: 1 });
      assert(isSet === true, 'the clock is wrong');
      const detail = `the clock of ${follower} is a day ahead`;
      return { detail, removeCause: async () => await clocks?.reset(follower) };
    },
  },
  'lagging-replica': {
    code: 'behind',
    says: /s behind the primary: a session of app \(connection \d+\) holds/,
    alerts: ['BinraftReplicaLag'],
    commandShows: /read-only +app/,
    async make({ site, follower }) {
      const reader = await connect(site, follower, 'readOnlyPort');
      await reader.query(`LOCK TABLES ${loadTable} READ`);
      const detail = `a session at the read-only port of ${follower} locks a table that is written to`;
      return { detail, removeCause: async () => reader.destroy() };
    },
  },
  'dead-backup': {
    code: 'backup-late',
    says: /s behind: its process on \S+ has stopped/,
    alerts: ['BinraftBackupLate'],
    async make({ site, leader, out }) {
      const backupDirectory = join(out, 'backup');
      const begunMs = Date.now();
      const backup = followWithBackup(backupDirectory, site.asking(leader));
      const isCurrent = async (): Promise<true | null> =>
        (await completeUntilMs(backupDirectory)) > begunMs || null;
      await eventually(isCurrent, 'the backup is current').finally(() => backup.kill('SIGKILL'));
      return { detail: '`binraft backup --follow` is killed' };
    },
  },
  'lost-majority': {
    code: 'unreachable',
    says: /only 1 of 3 voting nodes answers.*recover \S+ --plan/,
    alerts: ['BinraftWritesDown', 'BinraftNodeDown'],
    stopsNodes: true,
    stopsWrites: true,
    async make({ site, leader, follower }) {
      await Promise.all([leader, follower].map((id) => killNode(site, id)));
      return { detail: `the leader ${leader} and ${follower} are killed` };
    },
  },
};

/** The options of strace that make each of these system calls take 300 ms. */
function delaying(calls: string): string[] {
  return [
    '-f',
    '-o',
    '/dev/null',
    '-e',
    `trace=${calls}`,
    '-e',
    `inject=${calls}:delay_exit=300000`,
  ];
}

async function killNode(site: RunningSite, id: string): Promise<void> {
  const pid = site.nodePid(id);
  if (pid !== null) kill(pid, 'SIGKILL');
  // This keeps its supervisor from starting it again.
  await site.stop(id);
}

async function serverPid(site: RunningSite, id: string): Promise<number> {
  return await eventually(async () => (await site.status(id))?.mysql.pid ?? null, `${id} runs`);
}

async function connect(
  site: RunningSite,
  id: string,
  port: 'readOnlyPort' | 'readWritePort',
): Promise<Connection> {
  const node = site.node(id);
  const account = { user: site.appUser, password: site.appPassword };
  const session = await createConnection({ host: node.host, port: node[port], ...account });
  session.on('error', () => undefined);
  return session;
}

async function move(site: RunningSite, former: string): Promise<string> {
  const begunMs = performance.now();
  const others = site.nodes.filter(({ id }) => id !== former);
  const primary = await eventually(
    async () => {
      const statuses = await Promise.all(others.map(({ id }) => site.status(id)));
      return statuses.find((status) => status?.proxy.isGateOpen)?.node ?? null;
    },
    'another node is the primary',
    handOverMsMax,
  );
  return `${primary} is the primary after ${secondsSince(begunMs)}`;
}

function lost(from: string, to: string): FaultyLink {
  return { from, to, traffic: 'everything', lostPermille: 1000, delayMs: 0 };
}

async function cut({ site, follower }: Scene, links: readonly FaultyLink[]): Promise<MadeFault> {
  const session = await connect(site, follower, 'readWritePort');
  await site.network.apply(links);
  const directions = links.map(({ from, to }) => `from ${from} to ${to}`).join(' and ');
  return {
    detail: `packets are lost ${directions}`,
    reaction: errorOf(session, follower),
    removeCause: () => site.network.apply([]),
  };
}

/** A session at a node that has lost the leader must not hang. */
async function errorOf(session: Connection, id: string): Promise<string> {
  const begunMs = performance.now();
  const error = await session
    .query({ sql: 'SELECT 1', timeout: sessionErrorMsMax })
    .then(() => 'no error', messageOf)
    .finally(() => session.destroy());
  const [code] = /PROXY_\w+/.exec(error) ?? [];
  assert(code !== undefined, `a session at ${id} gets an error that says why, not: ${error}`);
  return `a session at ${id} gets ${code} after ${secondsSince(begunMs)}`;
}

export function secondsSince(monotonicMs: number): string {
  return `${Math.round((performance.now() - monotonicMs) / 1000)} s`;
}
