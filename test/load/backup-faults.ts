import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { fillLog } from '../support/fill-log.ts';
import {
  behindMsMax,
  completeUntilMs,
  followWithBackup,
  promisedUntil,
} from '../support/following-backup.ts';
import { killAndAwait } from '../support/processes.ts';
import { mustSucceed } from '../support/run-command.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { verify } from '../support/verify.ts';
import { createWritesTable, Workload } from '../support/workload.ts';

// A backup follows a cluster through transfers and kills, its own too. Then all nodes are destroyed
// under load, and what is restored must hold every write up to the time that the backup names.
// `node test/load/backup-faults.ts [--faults 100] [--timing]`

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: '100' },
    /** For an idle machine: the backup may lack only the last two seconds. */
    timing: { type: 'boolean', default: false },
    'base-port': { type: 'string', default: '16000' },
  },
});

const faults = ['transfer', 'sidecar', 'transfer', 'mysqld', 'transfer', 'both', 'backup'] as const;
const table = 'kept.writes';
const basePort = Number(values['base-port']);

using scratch = temporaryDirectory();
const backupDirectory = join(scratch.path, 'archive');
await using cluster = await BinraftCluster.start({
  basePort,
  settings: 'snapshots: { everyLogMiB: 16, everyHours: 0.02, kept: 1 }',
});
await createWritesTable(cluster, table);
const ports = cluster.nodes.map(({ readWritePort }) => readWritePort);
const login = { user: 'app', password: cluster.appPassword };
await using writers = new Workload({ ports, ...login, writers: 4, table });
let backup = follow();
process.once('exit', () => backup.kill('SIGKILL'));

for (let done = 0; done < Number(values.faults); done += 1) {
  const fault = faults[done % faults.length] ?? 'transfer';
  // Transactions of several fragments are on their way, and may be cut off.
  const filling = fill().catch(() => undefined);
  await writers.progress(50);
  if (fault === 'backup') {
    await killAndAwait(backup.pid ?? 0);
    backup = follow();
  } else await eventually(() => strikeLeader(cluster, fault).then(() => true), fault);
  await filling;
  await allNodesBack(cluster);
  process.stderr.write(`${done + 1}/${values.faults} ${fault}\n`);
}

const healedMs = Date.now();
await eventually(
  async () => (await completeUntilMs(backupDirectory)) > healedMs || null,
  'the backup has all that was written during the faults',
);
await delay(10_000 + Math.random() * behindMsMax);
const destroyedMs = Date.now();
await cluster.killEverything();
const history = await writers.stop();
await killAndAwait(backup.pid ?? 0);
const untilMs = await completeUntilMs(backupDirectory);

process.stdout.write(await mustSucceed(['backup', 'verify', backupDirectory]));
const directory = join(scratch.path, 'new');
const into = ['--cluster', '--into', directory, '--port', String(basePort + 50)];
await mustSucceed(['restore', backupDirectory, ...into]);
await using restored = await BinraftCluster.start({ basePort, directory, isFirstStart: true });
const { acked, rows, violations } = await verify(restored, table, [
  promisedUntil(history, untilMs),
]);
const behindMs = destroyedMs - untilMs;
process.stdout.write(
  `${history.count('acked')} writes acknowledged, ${acked} of them promised, ${rows} restored; ` +
    `the backup was ${behindMs} ms behind\n`,
);
assert(violations.length === 0, violations.join('\n'));
assert(acked > 0, 'the backup promises no write');
if (values.timing) assert(behindMs <= behindMsMax, `the backup lacks more than ${behindMsMax} ms`);

function follow(): ChildProcess {
  return followWithBackup(
    backupDirectory,
    ['--admin', String(cluster.nodes[0]?.adminPort)],
    'inherit',
  );
}

async function fill(): Promise<void> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await fillLog(app, 4);
}
