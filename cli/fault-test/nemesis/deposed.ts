import { scaledDeadline } from '../../../base/deadline.ts';
import { eventually } from '../../scratch/eventually.ts';
import { isPaused, kill } from '../../scratch/processes.ts';
import type { ScratchNode } from '../../scratch/scratch-files.ts';
import { servingLeader } from '../../scratch/serving-leader.ts';
import { killNode } from './disruptions.ts';
import { nodesText } from './headlines.ts';
import { MarkerReaders } from './marker-readers.ts';
import type { Nemesis, Observation, Strike, StruckFault } from './nemesis.ts';
import { heal, isProven } from './network.ts';
import { allNodesBack } from './recovery.ts';
import type { OperatedSite } from './site.ts';
import { between, isolatingLinks, shuffled } from './topology.ts';

const stepTimeoutMs = scaledDeadline(180_000);

export interface VoterDisks<Site> {
  /** Deletes the data of a node that is down. */
  empty(node: ScratchNode): void;
  /** Holds back the writes to a node's log, until the result is disposed of. */
  holdLog?(site: Site, id: string): Promise<AsyncDisposable>;
}

/**
 * The primary is paused, and cut off with the largest minority. Its successor acknowledges a write,
 * and the successor's voters lose their data. The old primary resumes, and reaches all nodes but
 * its successor. That majority knows of no later term, and must not let it answer its readers.
 */
export function deposed<Site extends OperatedSite>(disks: VoterDisks<Site>): Nemesis<Site> {
  return { strike: (strike) => depose(strike, disks) };
}

async function depose<Site extends OperatedSite>(
  { site, random }: Strike<Site>,
  disks: VoterDisks<Site>,
): Promise<StruckFault> {
  const { id: leader, term } = await servingLeader(site);
  const ids = site.nodes.map(({ id }) => id);
  const majority = shuffled(ids, random)
    .filter((id) => id !== leader)
    .slice(0, Math.floor(ids.length / 2) + 1);
  const partition = between(
    majority,
    ids.filter((id) => !majority.includes(id)),
  );
  await using undo = new AsyncDisposableStack();
  const readers = undo.use(new MarkerReaders(site));
  await readers.open(leader);

  const atMs = performance.now();
  const resume = await pauseNode(site, leader, undo);
  undo.defer(() => site.network.apply([]));
  await site.network.apply(partition);
  await eventually(() => readers.change(), 'a successor acknowledges a write', stepTimeoutMs);
  const { id: successor } = await servingLeader(site);
  const voters = majority.filter((id) => id !== successor);
  await site.network.apply([...partition, ...between([successor], voters)]);
  await using heldLogs = new AsyncDisposableStack();
  await Promise.all(voters.map((id) => restartEmpty(site, id, disks)));
  for (const id of voters) heldLogs.use(await disks.holdLog?.(site, id));

  const staleReads = readers.countStale();
  await site.network.apply(isolatingLinks([successor], ids));
  resume();
  for (const id of voters) await connected(site, id, leader);
  await heldLogs.disposeAsync();
  const confirmed = isProven(await site.network.prove());
  const lasting = undo.move();
  return {
    atMs,
    confirmed,
    isMajorityWhole: false,
    headline: `Pause: ${leader} (primary) is replaced by ${successor}, and resumes beside the emptied ${nodesText(voters, leader)}`,
    detail: `${leader} of term ${term} was paused, and reaches the emptied ${voters.join(', ')}; its successor ${successor} is ${confirmed ? '' : 'NOT '}cut off`,
    end: () => recover(site, staleReads).finally(() => lasting.disposeAsync()),
  };
}

/** Returns the function that lets the node process go on, which `undo` also calls. */
async function pauseNode(
  site: OperatedSite,
  id: string,
  undo: AsyncDisposableStack,
): Promise<() => void> {
  const pid = site.nodePid(id);
  if (pid === null) throw new Error(`${id} does not run`);
  const resume = (): void => void kill(pid, 'SIGCONT');
  undo.defer(resume);
  kill(pid, 'SIGSTOP');
  await eventually(async () => isPaused(pid) || null, `${id} is paused`, stepTimeoutMs);
  return resume;
}

async function restartEmpty<Site extends OperatedSite>(
  site: Site,
  id: string,
  disks: VoterDisks<Site>,
): Promise<void> {
  try {
    await killNode(site, id);
    disks.empty(site.node(id));
  } finally {
    site.start(id);
  }
  const isWaiting = async (): Promise<unknown> => (await site.status(id))?.raft.waitsFor ?? null;
  await eventually(isWaiting, `${id} runs without a vote`, stepTimeoutMs);
}

/**
 * An emptied node lists only the peers of its `node.yaml`. A leader that joined the cluster later
 * is not among them, so it shows only as the node's leader.
 */
async function connected(site: OperatedSite, from: string, to: string): Promise<void> {
  const isConnected = async (): Promise<true | null> => {
    const raft = (await site.status(from))?.raft;
    const peer = raft?.peers.find(({ id }) => id === to);
    return (peer?.isConnected ?? raft?.leaderId === to) || null;
  };
  await eventually(isConnected, `${from} reaches ${to}`, stepTimeoutMs);
}

async function recover(site: OperatedSite, reads: Promise<number>): Promise<Observation> {
  const healed = await heal(site);
  const back = await allNodesBack(site);
  const staleReads = await reads;
  return {
    ...back,
    staleReads,
    confirmed: healed.confirmed && back.confirmed,
    detail: `${staleReads} stale reads; ${healed.detail}; ${back.detail}`,
  };
}
