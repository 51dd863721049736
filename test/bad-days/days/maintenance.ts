import { randomUUID } from 'node:crypto';
import { copyFileSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import { replaceFileSync } from '../../../base/durable-files.ts';
import { eventually, until } from '../../support/eventually.ts';
import { runMySqlClient } from '../../support/mysql-client.ts';
import { kill } from '../../support/processes.ts';
import { runCommand } from '../../support/run-command.ts';
import type { Day } from '../day.ts';
import type { Scene } from '../scene.ts';
import { failureOf, numberOf, runAll } from '../sql.ts';
import { certificateFiles, makeCertificate } from '../systems/certificate.ts';
import { createBigTable, onCluster, pidOf, startBusyWriters, staysReady } from './common.ts';

// Backups, planned stops, and changes of certificates.

export const maintenanceDays: readonly Day[] = [
  {
    name: 'backup-lock',
    story:
      'On every server, `LOCK INSTANCE FOR BACKUP` is held for 17 s, and 300 different prepared statements run',
    async trouble(scene) {
      const roots = await Promise.all(scene.hosts.map((host) => scene.root(host)));
      for (const root of roots) await root.query('LOCK INSTANCE FOR BACKUP');
      for (const host of scene.hosts) {
        const port = host === scene.primary ? 'readWrite' : 'readOnly';
        const session = await scene.connect('analyst', { host, port });
        for (let index = 0; index < 300; index += 1)
          await session.execute(`SELECT ? AS c${index}`, [1]);
      }
      await staysReady(scene, 17_000);
      for (const root of roots) await root.query('UNLOCK INSTANCE');
      return `${roots.length} sessions kept their locks`;
    },
  },
  {
    name: 'locked-replica',
    story:
      'A backup holds `FLUSH TABLES WITH READ LOCK` on one replica for 9 s, beside 16 more writers ([Percona XtraDB Cluster][pxc])',
    trouble: onCluster(async (scene) => {
      await startBusyWriters(scene, 100);
      const backup = await scene.root(scene.farReplica);
      await backup.query('FLUSH TABLES WITH READ LOCK');
      await delay(9000);
      const count = 'SELECT COUNT(*) FROM shop.orders';
      const behind = (await numberOf(await scene.root(), count)) - (await numberOf(backup, count));
      assert(behind > 10, 'the lock holds up replication');
      return `the replica lacked ${behind} orders`;
    }),
  },
  {
    name: 'dump-and-switchover',
    story:
      'A switchover is requested while `mysqldump --single-transaction` reads from the primary. The switchover must be refused, and the dump must complete',
    prepare: (scene) => createBigTable(scene, 1),
    async trouble(scene) {
      const { cluster, primary, nearReplica } = scene;
      // The dump crawls for as long as this lock is held. MySQL would ask only once for a
      // constant name.
      const brake = await scene.root();
      await brake.query("DO GET_LOCK('slow', 0)");
      const dump = runMySqlClient('mysqldump', [
        ...[`--host=${primary.address}`, `--port=${primary.ports.readWrite}`],
        ...['--user=administrator', `--password=${scene.passwordOf('administrator')}`],
        ...['--single-transaction', '--set-gtid-purged=OFF'],
        ...["--where=IS_FREE_LOCK(IF(id < 0, '', 'slow')) OR SLEEP(0.1) = 0", 'day', 'big'],
      ]);
      await untilSleeping(scene);
      const transfer = cluster && (await runCommand(cluster.transferTo(nearReplica.id)));
      const answer = transfer?.output.trim() ?? 'no switchover';
      assert(cluster === null || /ADMIN_TRANSFER_FAILED/.test(answer), answer);
      brake.destroy();
      const { status, output } = await dump;
      assert(status === 0 && output.includes('(999,'), `the dump completes: ${output.slice(-200)}`);
      return answer;
    },
  },
  {
    name: 'stop-during-event',
    story:
      'The primary gets `SIGTERM` and starts again, while a scheduled event updates a row for 100 s',
    pauseMsMax: 4000,
    prepare: (scene) => createBigTable(scene, 1),
    async trouble(scene) {
      const idle = await scene.connect('app', { host: scene.nearReplica });
      await runAll(idle, [
        'CREATE EVENT day.slow ON SCHEDULE AT NOW() DO UPDATE day.big SET n = SLEEP(100) WHERE id = 1',
      ]);
      await untilSleeping(scene);
      const pid = pidOf(scene.primary);
      kill(pid, 'SIGTERM');
      await until(() => scene.primary.servicePid() !== pid, 'the primary has stopped');
      const failure = await failureOf(idle.query('DO 1'));
      assert(failure === null || scene.cluster === null, `an idle session moves: ${failure}`);
      return `process ${pid} stopped during the event`;
    },
  },
  {
    name: 'stop-during-transactions',
    story:
      'The primary gets `SIGTERM` and starts again, while a transaction of 4.5 s begins twice a second',
    pauseMsMax: 4000,
    async trouble(scene) {
      const transactions: Promise<unknown>[] = [];
      const beginAnother = async (): Promise<void> => {
        const session = scene.connect('app', { host: scene.nearReplica });
        const statements = ['BEGIN', 'DO SLEEP(4.5)', 'COMMIT'];
        transactions.push(failureOf(session.then((one) => runAll(one, statements))));
        await delay(500);
      };
      while (transactions.length < 4) await beginAnother();
      const pid = pidOf(scene.primary);
      kill(pid, 'SIGTERM');
      while (scene.primary.servicePid() === pid) {
        assert(transactions.length < 120, 'the primary stops within a minute');
        await beginAnother();
      }
      await Promise.all(transactions);
      return `process ${pid} stopped beside ${transactions.length} transactions`;
    },
  },
  {
    name: 'new-cluster-secret',
    story:
      '[The cluster secret is changed](../operating/passwords.md#change-the-cluster-secret), and with it the certificates between the nodes',
    trouble: onCluster(async (scene, { directory, nodes }) => {
      const authorities = (): string[] =>
        nodes.map((node) => readFileSync(join(node.directory, 'ca.pem'), 'utf8'));
      const step = async (change: () => void): Promise<void> => {
        const before = authorities();
        change();
        await until(
          () => authorities().every((pem) => !before.includes(pem)),
          'all nodes have a new ca.pem',
        );
        await staysReady(scene, 3000);
      };
      const secret = join(directory, 'cluster.secret');
      await step(() => {
        copyFileSync(secret, `${secret}.old`);
        replaceFileSync(secret, `${randomUUID()}\n`);
      });
      await step(() => rmSync(`${secret}.old`));
      return 'all nodes added the new authority, and dropped the old one';
    }),
  },
  {
    name: 'new-certificate',
    story: 'Your own certificate (`tls`) is renewed, and the new key arrives 3 s before it',
    setup: { hasOwnCertificate: true },
    async trouble(scene) {
      const current = certificateFiles(scene.system.directory);
      const renewed = await makeCertificate(scene.system.directory, 'renewed');
      const ca = readFileSync(renewed.certificateFile, 'utf8');
      renameSync(renewed.keyFile, current.keyFile);
      await staysReady(scene, 3000);
      renameSync(renewed.certificateFile, current.certificateFile);
      if (scene.cluster === null) await (await scene.root()).query('ALTER INSTANCE RELOAD TLS');
      for (const host of scene.hosts) await scene.reconnect('app', { host, ssl: { ca } });
      return 'a client that trusts only the new certificate gets in on every host';
    },
  },
];

async function untilSleeping(scene: Scene): Promise<void> {
  const root = await scene.root();
  const count = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User sleep'";
  await eventually(
    async () => (await numberOf(root, count)) || null,
    'the slow statement runs',
    20_000,
  );
}
