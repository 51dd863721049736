import { expect, test } from 'vitest';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import {
  applied,
  follow,
  makeWritable,
  scalar,
  startPrimary,
  startSource,
} from './source-support.ts';

/** Its last byte is above 127. */
const serverId = 0x1234_56f0;

async function nextOf(mysql: TestMySql): Promise<bigint> {
  return BigInt(await scalar(await mysql.connect(), 'SELECT CAST(UUID_SHORT() AS CHAR)'));
}

test('UUID_SHORT() fits a signed BIGINT, whatever id the server has and logs', async () => {
  await using primary = await startPrimary(serverId);
  await using replica = await startTestMySql({ serverId: serverId + 1 });
  await using source = await startSource(primary);
  const writer = await primary.connect();

  await writer.query(`CREATE DATABASE d; CREATE TABLE d.t (id BIGINT PRIMARY KEY);
    INSERT INTO d.t VALUES (UUID_SHORT())`);

  const [events] = await writer.query('SHOW BINLOG EVENTS');
  expect(events).toContainEqual(
    expect.objectContaining({ Event_type: 'Xid', Server_id: serverId }),
  );
  await source.append(primary);
  await makeWritable(replica);
  await follow(replica, source.port);
  await applied(replica, source);
  expect(await scalar(await replica.connect(), 'SELECT @@server_id')).toBe(String(serverId + 1));
});

test('a server has no client in the second of its start, so a restart at once repeats no value', async () => {
  await using mysql = await startTestMySql({ serverId });
  let previous = 0n;

  for (let round = 0; round < 3; round += 1) {
    const readyAt = BigInt(Math.floor(Date.now() / 1000));
    const value = await nextOf(mysql);

    expect((value >> 24n) & 0xffff_ffffn).toBeLessThan(readyAt);
    expect(value).toBeGreaterThan(previous);
    previous = value;
    await mysql.server.kill();
    await mysql.server.start();
  }
});
