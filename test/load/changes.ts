import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { localPorts } from '../../cli/setup/local-cluster.ts';
import { GrpcClient } from '../node/changes/grpc-client.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { descendantsOf } from '../support/processes.ts';
import { mustSucceed } from '../support/run-command.ts';

// One very large transaction, on one node, for a consumer that stalls in the middle of it. It
// checks that all rows arrive, that the gRPC service stays below 256 MiB, that compaction keeps the
// log for a named consumer, and what another consumer is told when the log is gone.
//
//   node test/load/changes.ts [--mebibytes 1024]

const { values } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '1024' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const rows = Number(values.mebibytes) * 256;
const basePort = Number(values['base-port']);
const memoryMiBMax = 256;
const print = (text: string): unknown => process.stdout.write(`${text}\n`);

await using cluster = await BinraftCluster.start({
  basePort,
  nodeCount: 1,
  isPatient: true,
  settings: 'snapshots: { everyLogMiB: 1, kept: 1, mebibytesPerSecond: 1000 }',
});
const { pid, ports } = await cluster.leader();
await using app = await connectApp(cluster, ports.readWrite);
using client = new GrpcClient(cluster.directory, localPorts(basePort, 1).grpc);

await app.query(
  `CREATE DATABASE shop; USE shop; CREATE TABLE notes (id INT PRIMARY KEY, body TEXT)`,
);
const early = await cursorNow('');
await app.query("INSERT INTO notes VALUES (-1, REPEAT('x', 4096))");
const after = await cursorNow('large');
await eventually(async () => {
  const { snapshots } = await cluster.nodeStatus('n1');
  return snapshots?.readers[0] ?? null;
}, 'the node knows the consumer');
await app.query(`SET cte_max_recursion_depth = ${rows}; INSERT INTO notes
  WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${rows})
  SELECT n, REPEAT(SHA2(n, 256), 64) FROM numbers`);
print(`committed ${rows} rows of 4 KiB in one transaction`);

// A node takes no snapshot by itself while its tables are larger than its log.
await mustSucceed(['snapshot', '--admin', String(ports.admin)]);
await eventually(async () => {
  const { raft, snapshots } = await cluster.nodeStatus('n1');
  return (snapshots?.logHold?.by === 'consumer large' && raft.firstIndex > 1) || null;
}, 'the log is compacted up to the named consumer');
const refusal = await Array.fromAsync(client.follow({ after: early, endWhenCaughtUp: true })).then(
  () => 'it was served',
  messageOf,
);
print(`an earlier cursor without a name: ${refusal}`);

let seen = 0;
for await (const { events } of client.follow({ after, name: 'large', endWhenCaughtUp: true })) {
  if (seen === 0 && events.length > 0) await delay(10_000);
  seen += events.length;
}
const service = descendantsOf(pid).find((one) =>
  readFileSync(`/proc/${one}/cmdline`, 'utf8').includes('service-process'),
);
const status = readFileSync(`/proc/${service}/status`, 'utf8');
const peakMiB = Math.round(Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024);
print(`the named consumer got ${seen} rows; the service took at most ${peakMiB} MiB`);
const hasPassed = seen === rows && peakMiB <= memoryMiBMax && refusal.includes('CURSOR_EXPIRED');
process.exitCode = hasPassed ? 0 : 1;

async function cursorNow(name: string): Promise<string> {
  const batches = await Array.fromAsync(client.follow({ name, endWhenCaughtUp: true }));
  return batches.at(-1)?.cursor ?? '';
}
