import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, OperationalError } from '../../base/errors.ts';
import { ProgressDeadline } from '../../base/progress-deadline.ts';
import type { RestartReport } from '../../node/cluster/local-member.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
} from '../../node/cluster/status/node-status.ts';
import { activityText, NodeProgress } from '../../node/cluster/status/server-progress.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import type { Terminal } from '../text/terminal.ts';
import { requestTransfer } from '../transfer/request-transfer.ts';

export interface RestartOptions {
  readonly address: AdminAddress;
  /** Print the order, and restart nothing. */
  readonly isDryRun: boolean;
  /** Restart even though writes stop while a node is down. */
  readonly isForced: boolean;
  /** How long a node may make no progress before it is healthy again. */
  readonly timeoutMs: number;
  /** How long the switchover may wait for its target to be warm. */
  readonly warmMs: number;
  readonly terminal: Terminal;
  readonly clock: Clock;
}

const requestTimeoutMs = scaledDeadline(150_000);
/** A replica that was warmed at full speed may lag for a moment. */
const recoveryMsMax = scaledDeadline(10_000);
const pauseMs = 500;
const reportEveryMs = 10_000;

/**
 * `binraft restart`: restarts the nodes that have a MySQL server one at a time, the primary last.
 * Rejects with ADMIN_NOT_RESTARTED at the first node that does not come back.
 */
export async function rollingRestart(options: RestartOptions): Promise<void> {
  const { address, terminal, clock } = options;
  const cluster = await fetchCluster(address);
  const fault = startFault(cluster, options);
  if (fault !== null) throw notRestarted(`nothing was restarted: ${fault}`);
  const servers = reachedOf(cluster).filter(hasServer);
  const waiting = new Set(servers.map(({ node }) => node));
  const order = primaryLast(servers).map(({ node }) => node);
  terminal.line(`${options.isDryRun ? 'Would restart' : 'Restarting'} ${order.join(', then ')}.`);
  if (options.isDryRun) return;

  let statuses = servers;
  while (waiting.size > 0) {
    // The primary may have moved since the last node.
    const [next] = primaryLast(statuses.filter(({ node }) => waiting.has(node)));
    if (next === undefined) throw notRestarted(`${[...waiting].join(', ')} left the cluster`);
    if (next.mysql.role === 'primary' && servers.length > 1) await moveAway(next.node, options);
    const begunMs = clock.monotonicMs();
    terminal.line(`${next.node}: restarting`);
    statuses = await restartNode(next, options);
    const seconds = Math.round((clock.monotonicMs() - begunMs) / 1000);
    terminal.line(`${next.node}: healthy again after ${seconds} s`);
    waiting.delete(next.node);
  }
  terminal.line('All MySQL servers were restarted.');
}

function startFault(cluster: ClusterStatus, { isForced, clock }: RestartOptions): string | null {
  const unhealthy = whyUnhealthy(cluster, clock);
  if (unhealthy !== null) return unhealthy;
  return isForced || summarize(cluster, clock.wallMs()).failuresSurvived > 0
    ? null
    : 'no node can stop without stopping writes; add --force to restart anyway';
}

/** Null if writes are possible, and every member answers and is healthy. */
function whyUnhealthy(cluster: ClusterStatus, clock: Clock): string | null {
  for (const member of cluster.nodes) {
    if (member.kind !== 'reached') return `${member.id} does not answer`;
    const { mysql, raft } = member.status;
    if (mysql.health === 'ok' || raft.isRemoved) continue;
    const [complaint] = mysql.complaints;
    if (complaint !== undefined) return `${member.id} is not healthy: ${complaint}`;
    // The reason of a step in a normal start, such as "follows the log", would explain nothing.
    if (mysql.health === 'starting') return `the MySQL of ${member.id} is still starting`;
    return mysql.health === 'degraded'
      ? `${member.id} knows no leader`
      : `the MySQL of ${member.id} is down: ${mysql.reason}`;
  }
  return summarize(cluster, clock.wallMs()).reason;
}

async function moveAway(primary: string, options: RestartOptions): Promise<void> {
  const { address, terminal } = options;
  const checkAgain = (): Promise<void> => requireHealth(primary, options);
  const { outcome, reason, to } = await requestTransfer(address, null, { ...options, checkAgain });
  if (outcome !== 'handed-over')
    throw notRestarted(`${primary} was not restarted, because the switchover failed: ${reason}`);
  terminal.line(`${primary}: ${to ?? 'another node'} is the primary now`);
}

/** Another node may have failed during the wait for a warm cache. */
async function requireHealth(primary: string, options: RestartOptions): Promise<void> {
  const { address, clock } = options;
  const untilMs = clock.monotonicMs() + recoveryMsMax;
  for (;;) {
    const fault = startFault(await fetchCluster(address), options);
    if (fault === null) return;
    if (clock.monotonicMs() >= untilMs)
      throw notRestarted(`${primary} was not restarted: ${fault}`);
    await clock.delay(pauseMs);
  }
}

/** Returns the status of all servers once the node has a new server that has caught up. */
async function restartNode(before: NodeStatus, options: RestartOptions): Promise<NodeStatus[]> {
  const { address, clock, terminal, timeoutMs } = options;
  const { node } = before;
  const request = { body: { node }, timeoutMs: requestTimeoutMs };
  const report = (await answerOf(await askNode(address, '/restart', request))) as RestartReport;
  if (report.outcome !== 'restarting')
    throw notRestarted(`${node} did not accept the restart: ${report.reason}`);

  const deadline = new ProgressDeadline(timeoutMs, clock);
  const watch = new RestartWatch(before, { deadline, clock });
  const stopReports = clock.every(reportEveryMs, () => terminal.line(`${node}: ${watch.pending}`));
  try {
    while (!deadline.hasPassed) {
      await clock.delay(pauseMs);
      const cluster = await clusterUnlessDown(address);
      if (watch.isBack(cluster)) return reachedOf(cluster).filter(hasServer);
    }
  } finally {
    stopReports();
  }
  throw notRestarted(
    `the restart stopped at ${node} after ${timeoutMs / 1000} s without progress: ${watch.pending}. See binraft status`,
  );
}

/** Follows one node through its restart, and pushes the deadline back while it makes progress. */
class RestartWatch {
  /** Why the restart is not complete yet. */
  pending = 'it has not stopped';
  readonly #before: NodeStatus;
  readonly #deadline: ProgressDeadline;
  readonly #clock: Clock;
  readonly #progress = new NodeProgress();
  /** What was committed when the node was first seen healthy again. */
  #goal: number | null = null;

  constructor(
    before: NodeStatus,
    { deadline, clock }: { readonly deadline: ProgressDeadline; readonly clock: Clock },
  ) {
    this.#before = before;
    this.#deadline = deadline;
    this.#clock = clock;
  }

  isBack(cluster: ClusterStatus | null): cluster is ClusterStatus {
    if (cluster === null) {
      this.pending = 'the admin port is closed';
      return false;
    }
    const { node, mysql, raft } = this.#before;
    const now = reachedOf(cluster).find((status) => status.node === node);
    if (now && this.#progress.hasAdvanced(now, this.#goal ?? raft.commitIndex))
      this.#deadline.advance();
    // That wait has a deadline of its own.
    if (now?.pendingStop) this.#deadline.advance();
    const activity = activityText(now?.mysql.activity);
    if (now?.mysql.pid === mysql.pid) {
      this.pending = activity ?? now.pendingStop?.reason ?? 'it has not stopped';
      return false;
    }
    checkNotExited(cluster, node);
    const unhealthy = whyUnhealthy(cluster, this.#clock);
    this.pending = activity ?? unhealthy ?? `it is ${now?.mysql.entriesBehind} log entries behind`;
    if (unhealthy !== null || now === undefined) return false;
    this.#goal ??= Math.max(...reachedOf(cluster).map((status) => status.raft.commitIndex));
    return now.mysql.appliedIndex >= this.#goal;
  }
}

function checkNotExited({ nodes }: ClusterStatus, node: string): void {
  const member = nodes.find(({ id }) => id === node);
  if (member?.kind !== 'unreachable' || member.lastWords === undefined) return;
  throw notRestarted(`${node} exited with ${member.lastWords.code}: ${member.lastWords.message}`);
}

/** Returns null while the node that the command asks is itself restarting. */
async function clusterUnlessDown(address: AdminAddress): Promise<ClusterStatus | null> {
  try {
    return await fetchCluster(address);
  } catch (thrown) {
    if (codeOf(thrown) === 'ADMIN_UNREACHABLE' || codeOf(thrown) === 'ADMIN_REFUSED') return null;
    throw thrown;
  }
}

function hasServer({ mysql, raft }: NodeStatus): boolean {
  return mysql.role !== 'witness' && !raft.isRemoved;
}

function primaryLast(statuses: readonly NodeStatus[]): readonly NodeStatus[] {
  const rank = ({ mysql }: NodeStatus): number => (mysql.role === 'primary' ? 1 : 0);
  return statuses.toSorted((left, right) => rank(left) - rank(right));
}

function notRestarted(message: string): OperationalError {
  return new OperationalError('ADMIN_NOT_RESTARTED', message, { retryable: true });
}
