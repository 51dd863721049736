import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { sessionOptions, wireText } from '../../cli/import/cluster-connection.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { SqlRow } from '../../mysql-bridge/server/connection/sql-session.ts';
import { collectGarbage } from '../support/live-memory.ts';
import { startTestMySql, testAccount } from '../support/mysql-server.ts';

const asked = 200;
const soon = { timeoutMs: 10_000 };

test('a long-lived connection does not retain its results in memory', async () => {
  await using mysql = await startTestMySql();
  const endpoint = { kind: 'socket', path: mysql.server.socketPath } as const;
  const connection = new SqlConnection({ ...testAccount, endpoint }, new SystemClock());
  const answers: WeakRef<readonly SqlRow[]>[] = [];
  for (let time = 0; time < asked; time += 1) {
    answers.push(new WeakRef(await connection.query("SHOW STATUS LIKE 'Uptime%'", soon)));
  }
  // A weak reference keeps its target until the end of the current event-loop turn.
  await connection.query('DO 1', soon);
  collectGarbage();
  const kept = answers.filter((answer) => answer.deref() !== undefined).length;
  connection.close();

  expect(kept).toBeLessThan(asked / 10);
});

test("a session of an import sends its bytes unchanged, whatever its statements' text says", async () => {
  await using mysql = await startTestMySql();
  const login = { ...testAccount, socketPath: mysql.server.socketPath };
  await using session = await createConnection({ ...login, ...sessionOptions('bytes') });
  const probe = wireText(Buffer.from("SELECT HEX(_binary'é') AS sent"));
  for (const sql of [
    'SET NAMES utf8mb4',
    "DO 'SET NAMES'",
    'SET NAMES gbk',
    'SET character_set_client = dec8',
  ]) {
    await session.query(sql);
    expect((await session.query(probe))[0], sql).toEqual([{ sent: 'C3A9' }]);
  }
});
