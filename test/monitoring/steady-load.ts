import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';

interface LoadTarget {
  readonly nodes: readonly { readonly host?: string; readonly readWritePort: number }[];
  readonly appPassword: string;
}

export const loadTable = 'shop.orders';

export interface SteadyLoad extends Disposable {
  /** The longest time without a commit since the last call. */
  takeLongestPauseMs(): number;
}

/**
 * Starts one session on each node that inserts rows at a varying pace, and reconnects. After each
 * insert, it runs the `queries`.
 */
export function steadyLoad(
  { nodes, appPassword }: LoadTarget,
  pauseMs: number,
  queries: readonly string[] = [],
): SteadyLoad {
  let isRunning = true;
  let lastCommitMs = performance.now();
  let longestPauseMs = 0;
  const recordPause = (): void => {
    longestPauseMs = Math.max(longestPauseMs, performance.now() - lastCommitMs);
    lastCommitMs = performance.now();
  };
  const write = async (host: string, port: number): Promise<void> => {
    const session = await createConnection({ host, port, user: 'app', password: appPassword });
    session.on('error', () => undefined);
    try {
      await session.query('CREATE DATABASE IF NOT EXISTS shop');
      await session.query(`CREATE TABLE IF NOT EXISTS ${loadTable} (id SERIAL, cents INT)`);
      while (isRunning) {
        await session.query(`INSERT INTO ${loadTable} (cents) VALUES (1999)`);
        recordPause();
        for (const sql of queries) await session.query(sql);
        await delay(pauseMs * (1 + 0.3 * Math.sin(Date.now() / 9000)));
      }
    } finally {
      session.destroy();
    }
  };
  for (const { host = '127.0.0.1', readWritePort } of nodes) {
    void (async () => {
      while (isRunning) await write(host, readWritePort).catch(() => delay(500));
    })();
  }
  return {
    takeLongestPauseMs() {
      recordPause();
      const taken = longestPauseMs;
      longestPauseMs = 0;
      return taken;
    },
    [Symbol.dispose]: () => {
      isRunning = false;
    },
  };
}
