import { setTimeout as delay } from 'node:timers/promises';
import { aborted } from '../../../base/aborted.ts';
import { assert } from '../../../base/assert.ts';
import { SeededRandom } from '../../../base/random.ts';
import type { ClientConfig, FromClient, ToClient, WorkloadShare } from './client-config.ts';
import type { ClientWorkload } from './client-workload.ts';
import { OperationLog } from './operation-log.ts';
import { pause, RatePacer } from './rate.ts';
import { Tally } from './recorder.ts';
import { type ClientResources, openSession, runSession } from './sessions.ts';
import { UniqueNumbers } from './unique-numbers.ts';

const reportEveryMs = 500;
/** An operation that is still open this long after the stop has an unknown outcome. */
const graceMs = 10_000;

const stopped = new AbortController();
const tally = new Tally();

/** Makes this process a client that `ClientSlot` controls. It exits when its parent is gone. */
export function runClient(known: readonly ClientWorkload[]): void {
  process.on('message', (message: ToClient) => {
    if (message.kind === 'stop') stopped.abort();
    else void run(message.config, known);
  });
  process.on('disconnect', () => process.exit(1));
  // A service manager signals all processes at once. The parent then stops its clients.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined);
}

async function run(config: ClientConfig, known: readonly ClientWorkload[]): Promise<void> {
  const reports = setInterval(report, reportEveryMs);
  const log = new OperationLog(config.logFile, BigInt(config.originNanos));
  const host: ClientResources = {
    site: config.site,
    log,
    tally,
    processNumbers: new UniqueNumbers(config.client, config.life),
    elements: new UniqueNumbers(config.client, config.life),
    plannedSeconds: config.plannedMs / 1000,
  };
  const random = new SeededRandom((config.seed * 31 + config.client) * 31 + config.life);
  const running = config.workloads.map((share) => {
    const workload = known.find(({ name }) => name === share.name);
    assert(workload !== undefined, `the client program knows the workload ${share.name}`);
    return runWorkload(host, workload, share, randomFrom(random));
  });
  await Promise.race([Promise.all(running), aborted(stopped.signal).then(() => delay(graceMs))]);
  clearInterval(reports);
  report();
  process.exit(0);
}

async function runWorkload(
  host: ClientResources,
  { sessions }: ClientWorkload,
  share: WorkloadShare,
  random: SeededRandom,
): Promise<void> {
  const { signal } = stopped;
  // If all workloads took their turns together, the time between turns would look like a pause.
  await pause(random.below(0, 1000) / Math.max(1, share.ratePerSecond), signal);
  const pacer = new RatePacer(share.ratePerSecond, signal);
  const running = sessions
    .filter(({ port }) => host.site.endpoints[port].length > 0)
    .flatMap((kind) =>
      Array.from({ length: kind.count }, () => {
        const given = { random: randomFrom(random), ratePerSecond: share.totalPerSecond };
        return runSession(openSession(host, kind, given), kind, { pacer, signal });
      }),
    );
  await Promise.all(running);
}

function randomFrom(parent: SeededRandom): SeededRandom {
  return new SeededRandom(parent.below(0, 2 ** 32));
}

function report(): void {
  const message: FromClient = { counts: tally.counts };
  process.send?.(message);
}
