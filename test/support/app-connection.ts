import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { BinraftCluster } from './binraft-cluster.ts';
import { anyTls } from './cluster-settings.ts';
import { eventually } from './eventually.ts';

/** The proxy itself gives up sooner, when there is no primary. */
const connectTimeoutMs = 120_000;

/**
 * A session of the account `app` that ends with its scope. Errors of an idle session surface at the
 * next statement.
 */
export async function connectApp(
  cluster: { readonly appPassword: string; readonly requiresTls?: boolean },
  port: number,
): Promise<Connection & AsyncDisposable> {
  const connection = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'app',
    password: cluster.appPassword,
    connectTimeout: connectTimeoutMs,
    multipleStatements: true,
    ...(cluster.requiresTls && anyTls),
  });
  connection.on('error', () => undefined);
  return Object.assign(connection, {
    [Symbol.asyncDispose]: () => {
      connection.destroy();
      return Promise.resolve();
    },
  });
}

/** A session of the administrator at the leader. */
export async function connectAdministrator(cluster: BinraftCluster): Promise<Connection> {
  return await createConnection({
    host: '127.0.0.1',
    port: (await cluster.leader()).ports.readWrite,
    user: 'administrator',
    password: readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim(),
    connectTimeout: connectTimeoutMs,
    ...(cluster.requiresTls && anyTls),
  });
}

/** Runs idempotent statements on one primary. They are all retried if the leader changes. */
export async function runAsApp(
  cluster: BinraftCluster,
  statements: readonly string[],
): Promise<void> {
  await eventually(
    async () => {
      await using session = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
      for (const sql of statements) await session.query(sql);
      return true;
    },
    `a primary ran ${statements.join('; ')}`,
  );
}
