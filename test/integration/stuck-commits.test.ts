import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { healthyReplica } from '../mysql-bridge/consistency/repair/repair-peers.ts';
import { eventually } from '../support/eventually.ts';
import { hangThread } from '../support/hang-thread.ts';
import { RealBridge } from './real-bridge.ts';

const isRoot = process.getuid?.() === 0;
const dumpThread = "PROCESSLIST_COMMAND = 'Binlog Dump GTID'";

let node: RealBridge;
let session: Connection;

beforeAll(async () => {
  node = await RealBridge.primary();
  session = await node.mysql.connect();
  await node.committing(async () => {
    await session.query('CREATE DATABASE d');
    await session.query('CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY)');
  });
});

afterAll(() => node[Symbol.asyncDispose]());

function obstacle(): Promise<string> {
  return eventually(async () => node.bridge.status.writeObstacle, 'writes are reported to wait');
}

async function commitsGoOn(inserted: Promise<void>): Promise<void> {
  await node.committing(() => inserted);
  await eventually(async () => node.bridge.status.writeObstacle === null || null, 'writes go on');
}

async function hang(condition: string): Promise<Disposable> {
  const [[thread]] = await session.query<RowDataPacket[]>(
    `SELECT THREAD_OS_ID AS id FROM performance_schema.threads WHERE ${condition}`,
  );
  return await hangThread(Number(thread?.['id']));
}

test('commits that wait for a majority are reported, and are not a fault of the server', async () => {
  const inserted = node.insert(1);

  expect(await obstacle()).toContain('commits wait for the other nodes');
  expect(node.bridge.status.condition.isUnwell).toBe(false);
  await commitsGoOn(inserted);
});

test('writes that wait for the global read lock are reported, and are not a fault', async () => {
  await session.query('FLUSH TABLES WITH READ LOCK');
  const inserted = node.insert(1);

  expect(await obstacle()).toContain('a lock that a session holds');
  expect(node.bridge.status.condition.isUnwell).toBe(false);
  await session.query('UNLOCK TABLES');
  await commitsGoOn(inserted);
});

test('a commit that computes for a long time is reported, and is not a fault', async () => {
  const seen = new Set<boolean>();
  const stop = node.clock.every(50, () => seen.add(node.bridge.status.condition.isUnwell));

  // A full-text index reads the words of new rows during the commit.
  await node.committing(async () => {
    await session.query(
      'CREATE TABLE d.texts (id SERIAL PRIMARY KEY, body LONGTEXT, FULLTEXT (body) WITH PARSER ngram)',
    );
    let said: string | null = null;
    void obstacle().then((text) => {
      said = text;
    });
    const row = "(REPEAT('binraft', 100000))";
    for (let rows = 16; said === null && rows <= 512; rows *= 2)
      await session.query(`INSERT INTO d.texts (body) VALUES ${new Array(rows).fill(row).join()}`);
    expect(said).toContain('busy with a large commit');
  });
  stop();

  expect([...seen]).toEqual([false]);
  await commitsGoOn(node.insert(1));
});

test.skipIf(!isRoot)('commits count as stuck while MySQL reads no acknowledgements', async () => {
  using hung = await hang("NAME LIKE '%Ack_receiver'");
  const inserted = node.committing(() => node.insert(1));

  expect(await obstacle()).toContain('makes no progress');
  expect(node.bridge.status.condition.isUnwell).toBe(true);
  hung[Symbol.dispose]();
  await commitsGoOn(inserted);
});

test.skipIf(!isRoot)('a primary whose dump thread hangs gives way to a healthy node', async () => {
  node.others = [{ id: 'n2', server: healthyReplica }];
  using _hung = await hang(dumpThread);

  await expect(node.committing(() => node.insert(1))).rejects.toThrow();

  expect(node.closed).toEqual(['commits wait inside mysqld, which makes no progress']);
});
