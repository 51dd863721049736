import { expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { trustedMs } from '../../mysql-bridge/replication/role/server-monitor.ts';
import { DumpClient } from '../../mysql-bridge/server/client/dump-client.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { kill } from '../support/processes.ts';
import { clock, until } from './source-support.ts';

// The expiry of the proxy's permissions rests on this delay in MySQL (HAZARDS H2). `test:full` runs
// the file on each supported series. A slow machine can only make the delay longer.

const marginMs = 1000;

/** A semisync replica that neither reads nor acknowledges, like a stalled node. */
async function stalledDump({ account, server }: TestMySql): Promise<DumpClient> {
  const dump = await DumpClient.open({
    endpoint: { kind: 'unix', path: server.socketPath },
    account,
    serverId: 9001,
    replicaUuid: 'aaaaaaaa-0000-0000-0000-000000000001',
    heartbeatPeriodMs: 1000,
    isSemisync: true,
    loginTimeoutMs: 60_000,
    clock,
  });
  dump.start(new GtidSet().encode(), { onPieces: () => undefined, onEnd: () => undefined });
  dump.pause();
  return dump;
}

test.for([
  ['SIGTERM', 1, 'OK'],
  ['SIGQUIT', 1, 'OK'],
  ['SIGTERM', 4_000_000, expect.any(String)],
] as const)(
  'after %s, MySQL refuses a renewal long before it releases a waiting commit of %d bytes',
  async ([signal, bytes, outcome]) => {
    // A large commit fills the dump's socket. This option must not end the dump then.
    await using mysql = await startTestMySql({
      tuning: { extraOptions: { net_write_timeout: '1' } },
    });
    const { account, installation, server } = mysql;
    const { adminPort, pid } = server;
    if (pid === null) throw new Error('the server does not run');
    const { version } = installation;
    await using admin = await MySqlAdmin.connect({ adminPort, account, version, clock });
    const writer = await mysql.connect();
    await writer.query(`SET GLOBAL read_only = OFF; SET sql_log_bin = OFF; CREATE DATABASE d;
      CREATE TABLE d.t (v LONGTEXT); SET sql_log_bin = ON`);
    await using _dump = await stalledDump(mysql);
    const answered = writer
      .query(`INSERT INTO d.t VALUES (REPEAT('x', ${bytes}))`)
      .then(() => 'OK', messageOf);
    await until(async () => {
      const { clients, waitingSessions } = await admin.semisyncStatus();
      return clients === 1 && waitingSessions === 1;
    });
    expect(await admin.waitsForAcks()).toBe(true);

    let renewedMs = clock.monotonicMs();
    // Further signals must not cut MySQL's sleep short.
    const stopSignals = clock.every(100, () => kill(pid, signal));
    const stopRenewals = clock.every(10, () => {
      const askedMs = clock.monotonicMs();
      admin.waitsForAcks().then(
        (waits) => {
          if (waits) renewedMs = askedMs;
        },
        () => undefined,
      );
    });
    const answer = await answered.finally(stopSignals).finally(stopRenewals);

    expect(answer).toEqual(outcome);
    expect(clock.monotonicMs() - renewedMs).toBeGreaterThan(trustedMs + marginMs);
  },
);
