import { SystemClock } from '../../base/clock.ts';
import { LatencyRecorder } from '../../base/latency-recorder.ts';
import type { ConsumerReport, ConsumerTask } from './consumer.ts';

// A consumer of changes in a process of its own. It reads either binraft's gRPC stream or a binlog,
// and decodes every row to an object. Its parent sends a number of rows, and gets a report when
// that many have arrived.

const task: ConsumerTask = JSON.parse(process.argv[2] ?? '');
const clock = new SystemClock();
const delays = new LatencyRecorder();
let begunMs = 0;
let rows = 0;
let awaitedRows: number | null = null;

process.on('disconnect', () => process.exit());
process.on('message', (count: number) => {
  awaitedRows = count;
  reportIfDue();
});
await (task.kind === 'binraft' ? followGrpc(task) : followBinlog(task));

function take(row: object): void {
  const sentMs = 'sent_ms' in row ? row.sent_ms : null;
  if (typeof sentMs === 'number') delays.add(clock.monotonicMs() - sentMs);
  rows += 1;
  reportIfDue();
}

function reportIfDue(): void {
  if (awaitedRows === null || rows < awaitedRows || begunMs === 0) return;
  awaitedRows = null;
  const elapsedMs = clock.monotonicMs() - begunMs;
  process.send?.({ elapsedMs, delays: delays.distribution } satisfies ConsumerReport);
}

async function followGrpc({
  directory,
  port,
  groupRows,
  after,
}: Extract<ConsumerTask, { readonly kind: 'binraft' }>): Promise<void> {
  const { GrpcClient } = await import('../../test/node/changes/grpc-client.ts');
  const client = new GrpcClient(directory, port);
  // The node starts its service at the first call.
  await client.status();
  begunMs = clock.monotonicMs();
  for await (const { events } of client.follow({ after, groupRows })) {
    for (const event of events) for (const row of event.rows ?? [event.after ?? {}]) take(row);
    reportIfDue();
  }
}

async function followBinlog({
  endpoint,
  after,
}: Extract<ConsumerTask, { readonly kind: 'zongji' }>): Promise<void> {
  const { default: ZongJi } = await import('@vlasky/zongji');
  const client = new ZongJi({ ...endpoint, host: '127.0.0.1' });
  client.on('ready', () => {
    begunMs = clock.monotonicMs();
  });
  client.on('binlog', (event) => {
    if ('rows' in event) for (const row of event.rows) take(row);
  });
  client.start({ gtidSet: after, serverId: 4711, includeEvents: ['tablemap', 'writerows'] });
}
