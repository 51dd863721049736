import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { eventually } from '../../support/eventually.ts';
import type { FaultSite } from '../site.ts';

// A consumer that falls behind by more than `snapshots.heldLogMiB` loses its place for good, and
// how fast it reads depends on the machine. So a flood of the log waits for it. A flood does not
// wait for a backup, which must recover by itself.

const stepMiB = 16;
/** The rest of the limit is left for the workloads. */
const floodShare = 3 / 4;

/** Returns a function that a flood awaits before each MiB that it writes. */
export function consumerPace(site: FaultSite): () => Promise<void> {
  const stepsAheadMax = Math.floor((floodShare * site.heldLogMiB) / stepMiB);
  /** The commit index at the start of each step. */
  const stepIndexes: number[] = [];
  const beginStep = async (): Promise<void> => {
    const running = await statusesOf(site);
    stepIndexes.push(Math.max(0, ...running.map(({ raft }) => raft.commitIndex)));
    const index = stepIndexes.at(-stepsAheadMax) ?? 0;
    await eventually(
      async () => (await statusesOf(site)).every((one) => !holdsLogBefore(one, index)) || null,
      `the consumer has read entry ${index}`,
    );
  };
  let writtenMiB = 0;
  let step = Promise.resolve();
  return () => {
    if (writtenMiB % stepMiB === 0) step = step.then(beginStep);
    writtenMiB += 1;
    return step;
  };
}

async function statusesOf(site: FaultSite): Promise<readonly NodeStatus[]> {
  const all = await Promise.all(site.nodes.map(({ id }) => site.status(id)));
  return all.filter((status) => status !== null);
}

/** A consumer whose entries are compacted already holds nothing. */
function holdsLogBefore({ raft, snapshots }: NodeStatus, index: number): boolean {
  const consumers = (snapshots?.readers ?? []).filter(({ name }) => name.startsWith('consumer '));
  return consumers.some((one) => raft.firstIndex - 1 <= one.index && one.index < index);
}
