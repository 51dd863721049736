import { setTimeout as delay } from 'node:timers/promises';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { type Check, simpleCheck } from './check.ts';
import { secondsText } from './operation-times.ts';

/** Returns a node's status, or null if the node does not answer. */
type AskStatus = (node: string) => Promise<NodeStatus | null>;

export interface ConvergenceInput {
  readonly nodes: readonly { readonly id: string }[];
  readonly ask: AskStatus;
  /** The time that the nodes have to agree, once faults and writes have stopped. */
  readonly withinMs: number;
}

const everyMs = 250;
/** Only a rebuilt server lags by this many entries. */
const replayedMin = 10_000;
/** This is enough to apply a million entries on an idle machine. */
const replayMsMax = 900_000;

/**
 * Checks that all nodes reach their roles, the same log and the same `gtid_executed` in time. A
 * server that was rebuilt near the end first gets extra time to apply the log.
 */
export async function checkConvergence(input: ConvergenceInput): Promise<Check> {
  const replay = await replaysEnded(input);
  const begunMs = performance.now();
  const deadlineMs = begunMs + input.withinMs;
  let reasons: readonly string[] = ['nothing was asked'];
  let statuses: readonly NodeStatus[] = [];
  while (performance.now() < deadlineMs) {
    statuses = await askAll(input);
    reasons = unsettledReasons(input.nodes.length, statuses);
    if (reasons.length === 0) break;
    await delay(everyMs);
  }
  const tookMs = performance.now() - begunMs;
  const complaints = statuses.flatMap(({ node, mysql }) =>
    mysql.complaints.map((complaint) => `${node} reports: ${complaint}`),
  );
  const violations = [...reasons, ...complaints];
  return simpleCheck({
    group: 'convergence',
    name: 'all nodes equal',
    summary: `${input.nodes.length} nodes had the same log and GTIDs after ${secondsText(tookMs)}${replayText(replay)}`,
    violations,
    counts: { milliseconds: Math.round(tookMs) },
  });
}

/** The rebuilt servers, and how long the slowest one took to catch up. */
interface Replay {
  readonly ids: readonly string[];
  readonly tookMs: number;
}

/** Waits until no server lags far, for at most `replayMsMax`. */
export async function replaysEnded(
  input: Pick<ConvergenceInput, 'nodes' | 'ask'>,
): Promise<Replay> {
  const begunMs = performance.now();
  const ids = new Set<string>();
  const tookMs = (): number => performance.now() - begunMs;
  while (tookMs() < replayMsMax) {
    const replaying = (await askAll(input)).filter(
      ({ mysql }) => mysql.entriesBehind >= replayedMin,
    );
    if (replaying.length === 0) break;
    for (const { node } of replaying) ids.add(node);
    await delay(everyMs);
  }
  return { ids: [...ids].toSorted(), tookMs: tookMs() };
}

function replayText({ ids, tookMs }: Replay): string {
  if (ids.length === 0) return '';
  return `; before that, the rebuilt ${ids.join(' and ')} applied the log for ${secondsText(tookMs)}`;
}

async function askAll({
  nodes,
  ask,
}: Pick<ConvergenceInput, 'nodes' | 'ask'>): Promise<readonly NodeStatus[]> {
  const answers = await Promise.all(nodes.map(({ id }) => ask(id).catch(() => null)));
  return answers.filter((answer) => answer !== null);
}

function unsettledReasons(nodeCount: number, statuses: readonly NodeStatus[]): readonly string[] {
  if (statuses.length < nodeCount) {
    return [`only ${statuses.length} of ${nodeCount} nodes answer`];
  }
  const [first] = statuses;
  const differences =
    first === undefined ? [] : statuses.flatMap((one) => statusDifferences(first, one));
  if (isSettled(statuses) && differences.length === 0) return [];
  const roles = statuses.map(
    ({ node, raft, mysql }) =>
      `${node} is ${mysql.role} (${mysql.reason}) in term ${raft.term}, applied ${mysql.appliedIndex} of ${raft.commitIndex}`,
  );
  return [...roles, ...differences];
}

/** Whether one node is the primary, and all others are replicas that have applied every commit. */
export function isSettled(statuses: readonly NodeStatus[]): boolean {
  const primary = statuses.find((status) => status.mysql.role === 'primary');
  return (
    primary !== undefined &&
    statuses.every(
      ({ node, raft, mysql }) =>
        mysql.role === (node === primary.node ? 'primary' : 'replica') &&
        raft.leaderId === primary.node &&
        raft.term === primary.raft.term &&
        raft.commitIndex === primary.raft.commitIndex &&
        mysql.appliedIndex === raft.commitIndex &&
        mysql.logHashIndex === primary.mysql.logHashIndex,
    )
  );
}

/** Compares the applied transactions and the log hashes of two idle nodes. */
export function statusDifferences(first: NodeStatus, status: NodeStatus): readonly string[] {
  const found: string[] = [];
  if (status.mysql.gtidExecuted !== first.mysql.gtidExecuted) {
    found.push(`gtid_executed of ${status.node} differs: ${status.mysql.gtidExecuted}`);
  }
  if (status.mysql.logHash !== first.mysql.logHash)
    found.push(`log hash of ${status.node} differs`);
  return found;
}
