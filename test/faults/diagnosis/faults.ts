import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { assert } from '../../../base/assert.ts';
import type { ProblemCode } from '../../../cluster/status/problems.ts';
import { eventually } from '../../support/eventually.ts';
import { completeUntilMs, followWithBackup } from '../../support/following-backup.ts';
import { kill } from '../../support/processes.ts';
import { emptyDataFolder } from '../site/cluster-files.ts';
import type { RunningSite } from '../site/start-site.ts';
import type { LinkFault } from '../site.ts';

/** The table that a client writes to throughout the run. */
export const writesTable = 'diagnosis.writes';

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
  /** Does what the advice asks for in words, which no command of binraft can do. */
  repair(): Promise<unknown>;
}

export interface NamedFault {
  /** `binraft status` must report one of these. Empty: the node recovers before that is due. */
  readonly codes: readonly ProblemCode[];
  /** What the text of that problem must match. */
  readonly says?: RegExp;
  /** The node that was hit must stop leading while the fault lasts. */
  readonly movesLeader?: true;
  make(scene: Scene): Promise<MadeFault>;
}

export const namedFaults: Readonly<Record<string, NamedFault>> = {
  'dead-node': {
    codes: ['unreachable'],
    async make({ site, follower }) {
      const pid = site.sidecarPid(follower);
      // The stop keeps its supervisor from starting it again.
      const stopped = site.stop(follower);
      if (pid !== null) kill(pid, 'SIGKILL');
      await stopped;
      return { detail: `${follower} is killed`, repair: async () => site.revive(follower) };
    },
  },
  'hung-mysqld': {
    codes: [],
    async make({ site, leader }) {
      const pid = await serverPid(site, leader);
      kill(pid, 'SIGSTOP');
      const hasNoticed = async (): Promise<true | null> =>
        (await site.status(leader))?.mysql.role === 'primary' ? null : true;
      await eventually(hasNoticed, `${leader} gives up its MySQL`);
      const detail = `the MySQL of the leader ${leader} is frozen`;
      return { detail, repair: async () => kill(pid, 'SIGCONT') };
    },
  },
  'cut-link': {
    codes: ['link-cut'],
    make: ({ site, leader, follower }) =>
      cut(site, [lost(leader, follower), lost(follower, leader)]),
  },
  'one-way-cut': {
    codes: ['link-cut'],
    says: /^packets from/,
    make: ({ site, leader, follower }) => cut(site, [lost(leader, follower)]),
  },
  'slow-disk': {
    codes: ['slow-disk'],
    movesLeader: true,
    async make({ site, leader }) {
      const pids = [site.sidecarPid(leader), await serverPid(site, leader)];
      const delays = [
        '-e',
        'trace=fsync,fdatasync',
        '-e',
        'inject=fsync,fdatasync:delay_exit=300000',
      ];
      const attach = pids.flatMap((pid) => ['-p', String(pid)]);
      const tracer = spawn('strace', ['-f', ...delays, ...attach], { stdio: 'ignore' });
      await once(tracer, 'spawn');
      const detail = `each sync on the leader ${leader} takes 300 ms`;
      return { detail, repair: async () => tracer.kill('SIGTERM') };
    },
  },
  'full-disk': {
    codes: ['disk-full'],
    async make({ site: { disks }, follower }) {
      assert((await disks?.fill(follower, 'mysql')) === true, 'the disk is full');
      const detail = `the disk under the MySQL of ${follower} is full`;
      return { detail, repair: async () => await disks?.free(follower, 'mysql') };
    },
  },
  'deleted-directory': {
    codes: ['unreachable'],
    async make({ site, follower }) {
      // The node writes new files until it has noticed.
      await eventually(async () => emptyDataFolder(site.node(follower)) ?? true, 'it is empty');
      const hasExited = async (): Promise<true | null> => site.givenUp.includes(follower) || null;
      await eventually(hasExited, `${follower} exits`);
      const repair = async (): Promise<void> => {
        await site.stop(follower);
        emptyDataFolder(site.node(follower));
        site.revive(follower);
      };
      return { detail: `the data directory of ${follower} is deleted while it runs`, repair };
    },
  },
  'wrong-clock': {
    codes: ['wrong-clock'],
    async make({ site: { clocks }, follower }) {
      const isSet = await clocks?.set(follower, { offsetSeconds: 86_400, rate: 1 });
      assert(isSet === true, 'the clock is wrong');
      const detail = `the clock of ${follower} is a day ahead`;
      return { detail, repair: async () => await clocks?.reset(follower) };
    },
  },
  'lagging-replica': {
    codes: ['applier-waits', 'behind'],
    async make({ site, follower }) {
      const { host, readOnlyPort: port } = site.node(follower);
      const account = { user: site.appUser, password: site.appPassword };
      const reader = await createConnection({ host, port, ...account });
      reader.on('error', () => undefined);
      await reader.query(`LOCK TABLES ${writesTable} READ`);
      const detail = `a reader at the read-only port of ${follower} locks a table that is written to`;
      return { detail, repair: async () => reader.destroy() };
    },
  },
  'dead-backup': {
    codes: ['backup-late'],
    async make({ site, leader, out }) {
      const archive = join(out, 'backup');
      const followUntilCurrent = async (signal: NodeJS.Signals): Promise<void> => {
        const begunMs = Date.now();
        const backup = followWithBackup(archive, site.asking(leader));
        const isCurrent = async (): Promise<true | null> =>
          (await completeUntilMs(archive)) > begunMs || null;
        await eventually(isCurrent, 'the backup is current').finally(() => backup.kill(signal));
        await once(backup, 'exit');
      };
      await followUntilCurrent('SIGKILL');
      const detail = '`binraft backup --follow` is killed';
      return { detail, repair: () => followUntilCurrent('SIGINT') };
    },
  },
};

async function serverPid(site: RunningSite, id: string): Promise<number> {
  return await eventually(async () => (await site.status(id))?.mysql.pid ?? null, `${id} runs`);
}

function lost(from: string, to: string): LinkFault {
  return { from, to, traffic: 'everything', lostPermille: 1000, delayMs: 0 };
}

async function cut({ network }: RunningSite, links: readonly LinkFault[]): Promise<MadeFault> {
  await network.apply(links);
  const proofs = await network.prove();
  assert(
    proofs.every(({ confirmed }) => confirmed),
    'the link is cut',
  );
  const detail = `packets are lost ${links.map(({ from, to }) => `from ${from} to ${to}`).join(' and ')}`;
  return { detail, repair: () => network.apply([]) };
}
