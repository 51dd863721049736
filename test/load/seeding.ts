import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { deadlineScale } from '../support/deadline-scale.ts';
import { eventually } from '../support/eventually.ts';
import { LogFlood } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';

// A new member is seeded more slowly than the log grows, the log is short, the donor is killed, and
// the member is paused while it catches up. It must become a healthy voter with one snapshot.
// `node test/load/seeding.ts [--written 20]`

const { values } = parseArgs({
  options: {
    /** Both rates are in MiB per second. */
    seeded: { type: 'string', default: '5' },
    written: { type: 'string', default: '20' },
    /** Removes a follower first, which leaves a third more processor time to the others. */
    'from-two': { type: 'boolean', default: false },
    'base-port': { type: 'string', default: '16000' },
  },
});

/** A single session would mostly wait for syncs. */
const sessions = 4;
/** Longer than the other nodes need to poll the member and time out. */
const pauseMs = 5000 + 3000 * deadlineScale;
const snapshots = { everyLogMiB: 64, heldLogMiB: 32, mebibytesPerSecond: 200 };
await using nodes = await LoneNodes.prepared(Number(values['base-port']));
const founders = ['n1', 'n2', 'n3'];
for (const id of founders) {
  // Long ticks prevent elections while the processors are saturated.
  nodes.configure(id, { snapshots, timings: { tickMs: 200 } });
  nodes.start(id);
}
const primary = await eventually(async () => (await nodes.primaries())[0] ?? null, 'one leads');
const admin = ['--admin', nodes.adminAddress(primary)];
const removed = values['from-two'] ? founders.find((id) => id !== primary) : undefined;
const members = [...founders.filter((id) => id !== removed), 'n4'];
if (removed !== undefined) {
  await eventually(
    async () => (await runCommand(['remove', removed, ...admin])).status === 0 || null,
    `${removed} is removed`,
  );
  await nodes.stop(removed);
}
const flood = new LogFlood(() => nodes.connect(primary), Number(values.written), sessions);
await eventually(
  async () => (await nodes.status(primary)).raft.firstIndex > 1 || null,
  'the log is compacted',
);

nodes.editMembers('n4', members);
const slowly = { ...snapshots, mebibytesPerSecond: Number(values.seeded) };
nodes.configure('n4', { newcomer: true, snapshots: slowly, timings: { tickMs: 200 } });
nodes.start('n4');
await eventually(() => nodes.status('n4'), 'n4 answers');
const [begunMs, meter] = [performance.now(), flood.meter()];
const adding = mustSucceed([
  'add',
  'n4',
  '--host',
  `127.0.0.1:${nodes.ports('n4').raft}`,
  ...admin,
]);
const donor = await eventually(async () => {
  const { bytes = 0, donor: from = null } = (await nodes.status('n4')).snapshots?.fetching ?? {};
  return bytes > 2e7 ? from : null;
}, 'n4 has a part of a snapshot');
await nodes.stop(donor, 'SIGKILL');
nodes.start(donor);
await eventually(
  async () => nodes.outputOf('n4').includes('server-from-snapshot') || null,
  'seeded',
);
const seconds = (performance.now() - begunMs) / 1000;
const rate = meter();
const { pid } = await nodes.status('n4');
process.kill(pid, 'SIGSTOP');
await delay(pauseMs);
process.kill(pid, 'SIGCONT');
await flood.stop();
process.stdout.write(await adding);

await eventually(async () => {
  const statuses = await Promise.all(members.map((id) => nodes.status(id)));
  return (
    statuses.every(
      ({ mysql, raft }) =>
        mysql.health === 'ok' &&
        raft.memberKind === 'voter' &&
        mysql.appliedIndex === raft.commitIndex,
    ) || null
  );
}, 'all voters are healthy');
process.stdout.write(await mustSucceed(['check', ...admin]));
const attempts = nodes.outputOf('n4').split('server-from-snapshot').length - 1;
process.stdout.write(
  `seeded in ${seconds.toFixed(0)} s while ${rate} and ${donor} was killed; attempts: ${attempts}\n`,
);
assert(attempts === 1, 'one snapshot is enough');
