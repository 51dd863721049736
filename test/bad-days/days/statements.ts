import { assert } from '../../../base/assert.ts';
import { statuses } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { fillLogUntil } from '../../support/fill-log.ts';
import { memoryOf } from '../../support/process-memory.ts';
import { kill, killAndAwait } from '../../support/processes.ts';
import type { Day } from '../day.ts';
import { Scene } from '../scene.ts';
import { failureOf, numberOf, runAll } from '../sql.ts';
import { pidOf, staysReady } from './common.ts';

// Statements that look dangerous, and statements that are.

export const statementDays: readonly Day[] = [
  {
    name: 'misleading-text',
    story: 'An account without privileges sends a string that looks like `SET sql_log_bin = 0`',
    async trouble(scene) {
      const session = await scene.connect('nobody');
      await runAll(session, [
        "SET sql_mode = 'NO_BACKSLASH_ESCAPES'",
        'SET @old = @@sql_log_bin',
        "SET @d = 'C:\\', @n = 'a=1, sql_log_bin=0, b=2'",
      ]);
      await staysReady(scene, 3000);
      assert((await numberOf(session, "SELECT @n LIKE 'a=1%'")) === 1, 'the string was stored');
      return 'the string was stored';
    },
  },
  {
    name: 'consumers-off',
    story: 'The account `app` turns off all consumers of `performance_schema`',
    async trouble(scene) {
      const app = await scene.connect('app');
      const update = 'UPDATE performance_schema.setup_consumers SET ENABLED =';
      const refusal = await failureOf(app.query(`${update} 'NO' WHERE ENABLED = 'YES'`));
      // The proxy cannot see what this form does.
      if (refusal !== null) await app.query(`${update} IF(0, 'YES', 'NO')`);
      const changed = await numberOf(app, 'SELECT ROW_COUNT()');
      assert(changed > 0, 'consumers were turned off');
      await staysReady(scene, 3000);
      return `${changed} consumers were turned off`;
    },
  },
  {
    name: 'binlog-switch',
    story:
      'The Raft log is compacted (`snapshots.everyLogMiB: 1`). On every host, `root` sets `sql_log_bin` and writes nothing',
    setup: { settings: { snapshots: { everyLogMiB: 1 } } },
    async prepare(scene) {
      const { cluster } = scene;
      if (cluster === null) return;
      await fillLogUntil(await scene.connect('app'), async () =>
        (await statuses(cluster)).every(({ raft }) => raft.firstIndex > 1),
      );
    },
    async trouble(scene) {
      const roots = await Promise.all(scene.hosts.map((host) => scene.root(host)));
      for (const root of roots) await root.query('SET sql_log_bin = 0');
      await staysReady(scene, 12_000);
      for (const root of roots) await root.query('SET sql_log_bin = 1');
      return `the binlog was off in ${roots.length} sessions`;
    },
  },
  {
    name: 'many-digests',
    story:
      'With `mysql.statistics: true`, an application sends 5,000 different queries. Their statistics must stay',
    setup: { settings: { mysql: { statistics: true } } },
    async trouble(scene) {
      const app = await scene.connect('app');
      for (let index = 0; index < 5000; index += 1) await app.query(`SELECT 1 AS report${index}`);
      await staysReady(scene, 3000);
      const digests = await numberOf(
        await scene.root(),
        "SELECT COUNT(*) FROM performance_schema.events_statements_summary_by_digest WHERE digest_text LIKE '%`report%'",
      );
      assert(digests === 5000, `all digests stay, and not only ${digests}`);
      return `${digests} digests`;
    },
  },
  {
    name: 'out-of-memory',
    story:
      'A query takes memory until the server is killed, and the application sends it once more',
    isHeavy: true,
    async trouble({ system }) {
      const sizes: number[] = [];
      for (let round = 0; round < 2; round += 1) {
        await using scene = await Scene.open(system);
        sizes.push(await exhaustMemory(scene));
      }
      return `MySQL was killed at ${sizes.map(Math.round).join(' and ')} MiB`;
    },
  },
  {
    name: 'crashing-statement',
    story:
      'A statement crashes the primary twice, each time beside a harmless query of 2 s. That query must stay allowed',
    isHeavy: true,
    async trouble(scene) {
      const harmless = 'SELECT SLEEP(2) AS harmless';
      for (let round = 0; round < 2; round += 1) {
        await using now = await Scene.open(scene.system);
        const bystander = await now.connect('app');
        const [failure] = await Promise.all([failureOf(bystander.query(harmless)), crash(now)]);
        assert(failure !== null, 'the server crashed during the harmless query');
      }
      await using after = await Scene.open(scene.system);
      await (await after.connect('app')).query(harmless);
      return 'two servers crashed, and the harmless query still runs';
    },
  },
];

/** Acts as the kernel's OOM killer on a host with 300 MiB to spare. Returns the server's size. */
async function exhaustMemory(scene: Scene): Promise<number> {
  const { cluster, primary } = scene;
  const pid = cluster === null ? pidOf(primary) : (await cluster.status(primary.id))?.mysql.pid;
  assert(typeof pid === 'number', 'the server runs');
  const limitMiB = memoryOf(pid).privateMiB + 300;
  const analyst = await scene.connect('analyst');
  // The query needs about 1 GiB, so it cannot exhaust the machine of the test.
  const query = 'SELECT JSON_LENGTH(JSON_ARRAYAGG(REPEAT(UUID(), 30000))) FROM shop.numbers';
  const ended = failureOf(analyst.query(query));
  const sizeAboveLimit = (): Promise<number | null> => {
    const { privateMiB } = memoryOf(pid);
    return Promise.resolve(privateMiB > limitMiB ? privateMiB : null);
  };
  const size = await eventually(sizeAboveLimit, 'the query exhausts the memory', 30_000, 50);
  await killAndAwait(pid);
  assert((await ended) !== null, 'the query died with its server');
  return size;
}

/** Gives a statement's thread a segmentation fault, so that MySQL reports it as for a real bug. */
async function crash(scene: Scene): Promise<void> {
  const statement = 'SELECT SLEEP(60) AS deadly';
  const root = await scene.root();
  const ended = failureOf((await scene.connect('analyst')).query(statement));
  const find = `SELECT thread_os_id FROM performance_schema.threads WHERE processlist_info = '${statement}'`;
  const thread = await eventually(
    async () => (await numberOf(root, find)) || null,
    'the statement runs',
  );
  kill(thread, 'SIGSEGV');
  await ended;
}
