import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import type { Day } from '../day.ts';
import { failureOf, numberOf, runAll } from '../sql.ts';
import { seconds } from '../verdict.ts';
import { createBigTable, inParallel, insertBigRows, startBusyWriters } from './common.ts';

// Applications that ask for too much at once.

export const loadDays: readonly Day[] = [
  {
    name: 'connection-storm',
    story: 'For 5 s, 100 clients connect, run one query and disconnect, as fast as they can',
    isHeavy: true,
    async trouble(scene) {
      const end = AbortSignal.timeout(5000);
      const visit = async (): Promise<void> => {
        const session = await scene.connect('analyst');
        await session.query('SELECT 1');
        await session.end();
      };
      const failures: (string | null)[] = [];
      await inParallel(100, async () => {
        while (!end.aborted) failures.push(await failureOf(visit()));
      });
      const served = failures.filter((failure) => failure === null).length;
      assert(served >= 100, 'the storm reaches the server');
      return `${served} of ${failures.length} connections were served`;
    },
  },
  {
    name: 'write-burst',
    story: 'For 5 s, 16 sessions write as fast as they can ([MOCO][moco])',
    isHeavy: true,
    async trouble(scene) {
      const commits = await startBusyWriters(scene, 0);
      await delay(5000);
      assert(commits() >= 500, 'the burst reaches the server');
      return `${commits()} commits`;
    },
  },
  {
    name: 'migration-under-load',
    story:
      'A table of 100,000 rows is copied by `ALTER TABLE`, while 16 sessions keep scanning it ([GitHub, 2012][github-2012])',
    isHeavy: true,
    prepare: (scene) => createBigTable(scene, 100),
    async trouble(scene) {
      const end = AbortSignal.timeout(5000);
      let scans = 0;
      const scanning = inParallel(16, async () => {
        const session = await scene.connect('app');
        for (; !end.aborted; scans += 1)
          await session.query('SELECT SUM(CRC32(body)) FROM day.big');
      });
      const alter = 'ALTER TABLE day.big MODIFY n BIGINT, ADD INDEX (n), ALGORITHM = COPY';
      await Promise.all([scanning, scene.connect('app').then((app) => app.query(alter))]);
      return `the table was copied beside ${scans} scans`;
    },
  },
  {
    name: 'huge-rollback',
    story: 'A transaction inserts 500,000 rows, and is rolled back',
    isHeavy: true,
    prepare: (scene) => createBigTable(scene, 0),
    async trouble(scene) {
      const app = await scene.connect('app');
      await app.query('BEGIN');
      await insertBigRows(app, 500);
      const rows = await numberOf(app, 'SELECT ROW_COUNT()');
      const startMs = performance.now();
      await app.query('ROLLBACK');
      assert(rows === 500_000, 'the rows were inserted');
      return `the rollback took ${seconds(performance.now() - startMs)}`;
    },
  },
  {
    name: 'huge-commit',
    story: 'The same transaction, of 100 MB, is committed',
    allowances: [
      {
        clients: ['writers', 'transactions', 'rivals'],
        pauseMs: 8000,
        reason: 'other commits wait until it is replicated',
        // All nodes apply one sequence of commits, so none may overtake an earlier one.
        isByDesign: true,
      },
    ],
    isHeavy: true,
    prepare: (scene) => createBigTable(scene, 0),
    async trouble(scene) {
      const app = await scene.connect('app');
      await app.query('BEGIN');
      await insertBigRows(app, 500);
      const startMs = performance.now();
      await app.query('COMMIT');
      const tookMs = performance.now() - startMs;
      const rows = await numberOf(app, 'SELECT COUNT(*) FROM day.big');
      assert(rows === 500_000, 'the rows were committed');
      return `the commit took ${seconds(tookMs)}`;
    },
  },
  {
    name: 'abandoned-statements',
    story:
      'With at most 60 sessions, clients wait for a row lock, give up and reconnect 240 times. The administrator must still get in',
    setup: { settings: { proxy: { sessionsMax: 60 } }, plainOptions: ['--max-connections=60'] },
    prepare: (scene) => createBigTable(scene, 1),
    async trouble(scene) {
      const update = 'UPDATE day.big SET n = n + 1 WHERE id = 1';
      const holder = await scene.connect('administrator');
      await runAll(holder, ['GRANT SELECT, UPDATE ON day.* TO analyst', 'BEGIN', update]);
      let abandoned = 0;
      const giveUp = async (): Promise<void> => {
        const session = await scene.connect('analyst');
        const failure = await failureOf(session.query({ sql: update, timeout: 200 }));
        if (failure?.includes('timeout')) abandoned += 1;
        session.destroy();
      };
      for (let round = 0; round < 12; round += 1)
        await Promise.all([inParallel(20, () => failureOf(giveUp())), delay(300)]);
      assert(abandoned >= 30, 'statements were abandoned');
      const refusal = await failureOf(scene.connect('administrator'));
      // On a plain server, any login that is under way takes the one spare connection.
      assert(refusal === null || scene.cluster === null, `the administrator gets in: ${refusal}`);
      return `${abandoned} statements were abandoned`;
    },
  },
];
