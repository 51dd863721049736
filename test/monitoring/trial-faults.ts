import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';
import { emptyDataFolder } from '../faults/site/cluster-files.ts';
import type { RunningSite } from '../faults/site/start-site.ts';
import { kill } from '../support/processes.ts';

// The faults of alerts-trial.ts. Each strikes the follower `victim`, and returns its repair.

export interface TrialPlace {
  readonly site: RunningSite;
  readonly leader: string;
  readonly victim: string;
  readonly backupFolder: string;
}

type Repair = () => unknown;

export interface TrialFault {
  /** These alerts must fire; others may. */
  readonly alerts: readonly string[];
  strike(place: TrialPlace): Promise<Repair> | Repair;
}

export const trialFaults: Readonly<Record<string, TrialFault>> = {
  'dead-node': {
    alerts: ['BinraftNodeDown', 'BinraftNoFailureToSpare'],
    async strike({ site, victim }) {
      await site.stop(victim);
      return () => site.revive(victim);
    },
  },
  'lost-majority': {
    alerts: ['BinraftWritesDown'],
    async strike({ site, leader, victim }) {
      for (const id of [victim, leader]) await site.stop(id);
      return () => [victim, leader].map((id) => site.revive(id));
    },
  },
  // The node restarts a mysqld that hangs, which needs no alert. So each new one hangs too.
  'hung-mysqld': {
    alerts: ['BinraftMySQLDown'],
    strike: ({ site, victim }) =>
      repeatedly(async () => {
        const pid = (await site.status(victim))?.mysql.pid ?? null;
        if (pid !== null) kill(pid, 'SIGSTOP');
        await delay(200);
        return () => pid !== null && kill(pid, 'SIGCONT');
      }),
  },
  'cut-link': {
    alerts: ['BinraftProblem'],
    strike: ({ site, leader, victim }) => cut(site, [leader, victim], [victim, leader]),
  },
  'one-way-cut': {
    alerts: ['BinraftProblem'],
    strike: ({ site, leader, victim }) => cut(site, [leader, victim]),
  },
  'slow-disk': {
    alerts: ['BinraftLogDiskSlow'],
    strike: ({ site, victim }) =>
      repeatedly(async () => {
        await site.disks?.freeze(victim, 'log');
        await delay(500);
        await site.disks?.thaw(victim, 'log');
        return () => undefined;
      }),
  },
  'full-disk': {
    alerts: ['BinraftProblem'],
    async strike({ site, victim }) {
      await site.disks?.fill(victim, 'mysql');
      return () => site.disks?.free(victim, 'mysql');
    },
  },
  'deleted-directory': {
    alerts: ['BinraftNodeDown'],
    strike({ site, victim }) {
      rmSync(`${site.node(victim).directory}/log/level`, { recursive: true });
      return async () => {
        await site.stop(victim);
        emptyDataFolder(site.node(victim));
        site.revive(victim);
      };
    },
  },
  'wrong-clock': {
    alerts: ['BinraftProblem'],
    async strike({ site, victim }) {
      await site.clocks?.set(victim, { offsetSeconds: 86_400, rate: 1 });
      return () => site.clocks?.reset(victim);
    },
  },
  'lagging-replica': {
    alerts: ['BinraftReplicaLag'],
    async strike({ site, victim }) {
      const { host, readOnlyPort: port } = site.node(victim);
      const session = await createConnection({
        host,
        port,
        user: 'app',
        password: site.appPassword,
      });
      session.on('error', () => undefined);
      await session.query('LOCK TABLES shop.orders READ');
      return () => session.destroy();
    },
  },
  'dead-backup': {
    alerts: ['BinraftBackupLate'],
    strike({ backupFolder }) {
      renameSync(backupFolder, `${backupFolder}.away`);
      writeFileSync(backupFolder, '');
      return () => {
        rmSync(backupFolder);
        renameSync(`${backupFolder}.away`, backupFolder);
      };
    },
  },
};

async function cut(site: RunningSite, ...links: (readonly [string, string])[]): Promise<Repair> {
  const lost = { traffic: 'everything', lostPermille: 1000, delayMs: 0 } as const;
  await site.network.apply(links.map(([from, to]) => ({ ...lost, from, to })));
  return () => site.network.apply([]);
}

/** Repeats `step` until the repair, which then undoes the last step. */
function repeatedly(step: () => Promise<Repair>): Repair {
  let isOver = false;
  const running = (async () => {
    for (;;) {
      const undo = await step();
      if (isOver) return undo();
    }
  })();
  return () => {
    isOver = true;
    return running;
  };
}
