import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import {
  allNodesServe,
  allowAdoption,
  askCluster,
  setUpOneNode,
  untilPrinted,
  Workplace,
} from '../support/adopting.ts';
import { startAgedServer } from '../support/aged-server.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { runAt } from '../support/followed-source.ts';
import { OrderWriters } from '../support/order-writers.ts';
import { holdCommit, takePhysicalBackup } from '../support/physical-backup.ts';
import { replicate, startSource } from '../support/source-server.ts';
import type { StockMySql } from '../support/stock-mysql.ts';

// An old server under writes is adopted from physical backups: its own, and one of its replica.

vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.4'));
const basePort = basePortOf('cutover') + 45;
const place = new Workplace();
const into = place.path('cluster');
const writers = new OrderWriters();
const options = ['--innodb-redo-log-capacity=256M', '--plugin-load=semisync_source.so'];
/** The row whose commit is in the binlog of the backup, and only prepared in InnoDB. */
const underWay = -1;
let source: StockMySql;
let from: string;

beforeAll(async () => {
  source = await startAgedServer({ options });
  from = await allowAdoption(source);
  writers.start(source.port, source.port);
  await writers.more();
  let release = (): Promise<void> => Promise.resolve();
  const afterRotation = async () => {
    await writers.more();
    // The other writers would get ahead of that commit.
    await writers.stop();
    release = await holdCommit(
      source,
      `INSERT INTO shop.orders VALUES (${underWay})`,
      "UPDATE shop.redundant SET note = 'under way' WHERE id = 1",
    );
  };
  await takePhysicalBackup(source, place.path('backup/data'), afterRotation);
  await release();
  writers.start(source.port, source.port);
});

afterAll(async () => {
  void writers.stop();
  await source?.[Symbol.asyncDispose]();
  place[Symbol.dispose]();
});

function start(nodeCount: number): Promise<BinraftCluster> {
  return BinraftCluster.start({
    basePort,
    directory: into,
    nodeCount,
    isPatient: true,
    isFirstStart: true,
  });
}

function asking(cluster: BinraftCluster, ...args: readonly string[]): readonly string[] {
  return [...args, '--admin', `127.0.0.1:${cluster.node('n1').adminPort}`];
}

/** A transaction that is skipped or applied twice makes the comparison or the following fail. */
async function follow(cluster: BinraftCluster): Promise<ReturnType<Workplace['start']>> {
  const following = place.start(asking(cluster, 'import', from, '--follow', '--until-cutover'));
  await untilPrinted(following, /the checksums|Differences:\n./);
  expect(following.output).toContain('the checksums of 11 of 11 tables equal');
  return following;
}

test('a backup has the rows of a plain MySQL on its files, with the commits that were under way', async () => {
  setUpOneNode(into, basePort);
  await place.run(['adopt', place.path('backup/data'), '--into', into]);
  await using cluster = await start(1);
  const rows = await askCluster(cluster, 'TABLE shop.orders');
  // The plain server must find the binlog of the backup, and not that of the source.
  cpSync(place.path('backup'), place.path('plain'), { recursive: true });
  writeFileSync(place.path('plain/data/old-bin.index'), './old-bin.000002\n');
  await using plain = await startSource({
    series: '8.4',
    files: place.path('plain'),
    options: ['--mysql-native-password=ON', '--log-bin=old-bin'],
  });
  expect(rows).toEqual(await runAt(plain, 'TABLE shop.orders'));
  expect(rows).toContainEqual({ id: underWay });
  (await follow(cluster)).child.kill('SIGKILL');
});

test('that commit also counts if the source closed the binlog before it was copied', async () => {
  const path = place.path('backup/data/old-bin.000002');
  const inUseFlag = 21;
  writeFileSync(path, readFileSync(path).fill(0, inUseFlag, inUseFlag + 1));
  setUpOneNode(into, basePort);
  await place.run(['adopt', place.path('backup/data'), '--into', into], 'converting');
  await using adopted = await startSource({
    series: '8.4',
    files: join(into, 'n1/restoring'),
    options: ['--skip-grant-tables'],
  });
  expect(await runAt(adopted, 'TABLE shop.orders')).toContainEqual({ id: underWay });
});

test('without its binlog, that backup is refused', async () => {
  rmSync(place.path('backup/data/old-bin.000002'));
  setUpOneNode(into, basePort);
  expect(await place.run(['adopt', place.path('backup/data'), '--into', into], 1)).toMatch(
    /file old-bin.000002: it is needed to recover the transactions.*changed nothing/s,
  );
});

test("a replica's backup gets two more nodes, follows the primary, cuts over and moves back", async () => {
  {
    await using replica = await startAgedServer({ options });
    await replicate(replica, source);
    const [own] = await runAt(source, 'SELECT @@gtid_executed AS gtids');
    await runAt(replica, `DO WAIT_FOR_EXECUTED_GTID_SET('${own?.['gtids']}')`);
    await takePhysicalBackup(replica, place.path('of-replica'));
  }
  rmSync(into, { recursive: true, force: true });
  await place.run(['adopt', place.path('of-replica'), '--into', into, '--take-over']);
  await using cluster = await start(3);
  await allNodesServe(cluster);
  const following = await follow(cluster);
  writers.start(...cluster.nodes.map((node) => node.readWritePort));

  await place.run(asking(cluster, 'cutover', '--timeout', '120'));

  expect(await following.ended, following.output).toBe(0);
  await writers.more();
  expect(await writers.lost((sql) => askCluster(cluster, sql))).toEqual([]);
  await place.run(asking(cluster, 'cutover', '--back', '--timeout', '120'));
  await writers.more();
  await writers.stop();
  expect(await writers.lost((sql) => runAt(source, sql))).toEqual([]);
});
