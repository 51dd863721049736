import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';

interface LoadTarget {
  readonly nodes: readonly { readonly host?: string; readonly readWritePort: number }[];
  readonly appPassword: string;
}

/** Starts one session on each node that inserts rows at a varying pace, and reconnects. */
export function steadyLoad({ nodes, appPassword }: LoadTarget, pauseMs: number): Disposable {
  let isRunning = true;
  const write = async (host: string, port: number): Promise<void> => {
    const session = await createConnection({ host, port, user: 'app', password: appPassword });
    session.on('error', () => undefined);
    try {
      await session.query('CREATE DATABASE IF NOT EXISTS shop');
      await session.query('CREATE TABLE IF NOT EXISTS shop.orders (id SERIAL, cents INT)');
      while (isRunning) {
        await session.query('INSERT INTO shop.orders (cents) VALUES (1999)');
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
    [Symbol.dispose]: () => {
      isRunning = false;
    },
  };
}
