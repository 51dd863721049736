import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { Connection } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { silentLogger } from '../../base/logger.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { defaultProxyLimits } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { LinkRelay } from './link-relay.ts';
import { scalarOf, startAppServer } from './proxy-support.ts';
import { clock } from './source-support.ts';

/** The follower learns of a connection that the leader has closed, as it would by a reset. */
function reconnect([near, far]: readonly Socket[]): void {
  if (near === undefined || far === undefined) throw new Error('nothing was relayed');
  far.once('close', () => near.destroy());
  if (far.destroyed) near.destroy();
  else near.pipe(far).pipe(near);
}

test('the sessions of a lost follower end early only if others wait for their locks', async () => {
  await using server = await startAppServer(1);
  const { account, installation } = server;
  const access = { adminPort: server.server.adminPort, account, version: installation.version };
  await using admin = await MySqlAdmin.connect({ ...access, clock });
  const reasons: unknown[] = [];
  await using relay = await LinkRelay.start(server, {
    limits: { ...defaultProxyLimits, linkSilenceMs: 25_000 },
    readHoldings: () => admin.readHoldings(),
    logger: {
      ...silentLogger,
      warn: (event, fields) => {
        if (event === 'forwarded-session-silent') reasons.push(fields?.['reason']);
      },
    },
  });
  const rival = await relay.leading.connect();
  await rival.query(`CREATE TABLE app.t (id INT PRIMARY KEY, n INT);
    INSERT INTO app.t VALUES (1, 0), (2, 0), (3, 0)`);
  const links: (readonly Socket[])[] = [];
  const forward = async (sql: string): Promise<Connection> => {
    const session = await relay.connect();
    await session.query(sql);
    links.push(relay.latest);
    return session;
  };
  const lock = (id: number): string => `BEGIN; UPDATE app.t SET n = 1 WHERE id = ${id}`;
  const [idle, committing, unwanted] = [
    await forward(lock(1)),
    await forward(lock(2)),
    await forward(lock(3)),
  ];
  const named = await forward("DO GET_LOCK('job', 0)");
  const queued = await forward('DO 0');
  const queuedAnswer = queued.query('UPDATE app.t SET n = n + 10 WHERE id = 3');
  const waits = 'SELECT COUNT(*) FROM performance_schema.data_lock_waits';
  await expect.poll(() => scalarOf(rival, waits), { timeout: 60_000 }).toBe(1);

  for (const socket of links.flat()) socket.unpipe();
  const readWrite = { kind: 'local', port: server.server.port } as const;
  relay.leading.proxy.setView({ readWrite, readOnly: readWrite, silentNodes: [nodeId('n2')] });
  const answers = Promise.all([
    once(idle, 'error').then(messageOf),
    committing.query('COMMIT').catch(messageOf),
    once(named, 'error').then(messageOf),
  ]);

  expect(await scalarOf(rival, 'SELECT n FROM app.t WHERE id = 1 FOR UPDATE')).toBe(0);
  expect(await scalarOf(rival, 'SELECT n FROM app.t WHERE id = 2 FOR UPDATE')).toBe(0);
  expect(await scalarOf(rival, "SELECT GET_LOCK('job', 600)")).toBe(1);
  for (const link of links) reconnect(link);

  expect(await answers).toEqual([
    expect.stringContaining('PROXY_TRANSACTION_ROLLED_BACK'),
    expect.stringContaining('PROXY_OUTCOME_UNKNOWN'),
    expect.stringContaining('Connection lost'),
  ]);
  await unwanted.query('COMMIT');
  await queuedAnswer;
  expect(await scalarOf(rival, 'SELECT GROUP_CONCAT(n ORDER BY id) FROM app.t')).toBe('0,0,11');
  expect(reasons).toEqual(Array(3).fill('others wait for its locks'));
});
