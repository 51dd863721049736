import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import type { AdminPeer, ClusterLink } from '../../node/cluster/cluster-link.ts';
import type { BootstrapReport, BootstrapRequest } from '../../node/cluster/declared/bootstrap.ts';
import { bootstrapObstacle } from '../../node/cluster/declared/bootstrap.ts';
import { ClusterView, hasWorkingServer } from '../../node/cluster/status/cluster-view.ts';
import type { MemberStatus } from '../../node/cluster/status/node-status.ts';
import type { Terminal } from '../text/terminal.ts';

export interface BootstrapOptions {
  readonly clusterId: string;
  /** Called before each poll, because the list may change while the command waits. */
  readonly readMembers: () => readonly AdminPeer[];
  readonly request: BootstrapRequest;
  readonly timeoutMs: number;
  readonly link: ClusterLink;
  readonly terminal: Pick<Terminal, 'line'>;
  readonly clock: Clock;
}

const pollMs = 500;
const sendOptions = { timeoutMs: scaledDeadline(5000) };

/** `binraft bootstrap`: creates the cluster unless it exists. Rejects with BOOTSTRAP_FAILED. */
export async function runBootstrap(options: BootstrapOptions): Promise<void> {
  const { clusterId, readMembers, terminal } = options;
  const waitFor = waiter(options);
  let hasAsked = false;
  for (;;) {
    const members = readMembers();
    const obstacle = bootstrapObstacle(
      await poll(members, options),
      members.map(({ id }) => id),
    );
    hasAsked ||= obstacle === null;
    const { outcome, reason } = obstacle ?? (await askFirst(members, options));
    if (outcome === 'failed') throw bootstrapFailed(reason);
    if (outcome === 'exists' && !hasAsked)
      return terminal.line(`Cluster ${clusterId} exists already: ${reason}. Nothing was changed.`);
    if (outcome === 'exists') break;
    await waitFor(reason);
  }
  // The cluster may have accepted writes by now, so the request must never be sent again.
  for (;;) {
    const pending = whyNotReady(await poll(readMembers(), options));
    if (pending === null)
      return terminal.line(`Cluster ${clusterId} was created, and accepts writes.`);
    await waitFor(pending);
  }
}

function bootstrapFailed(message: string): OperationalError {
  return new OperationalError('BOOTSTRAP_FAILED', message, { retryable: true });
}

/** Returns a function that prints each new reason, pauses, and rejects once the time is over. */
function waiter({
  timeoutMs,
  terminal,
  clock,
}: BootstrapOptions): (reason: string) => Promise<void> {
  const endsMs = clock.monotonicMs() + timeoutMs;
  let printed = '';
  return async (reason) => {
    if (clock.monotonicMs() >= endsMs)
      throw bootstrapFailed(
        `the cluster is not ready after ${timeoutMs / 1000} s: ${reason}. Work that has begun continues; see binraft status`,
      );
    if (reason !== printed) terminal.line(`… ${reason}`);
    printed = reason;
    await clock.delay(pollMs);
  };
}

async function poll(
  members: readonly AdminPeer[],
  { link }: BootstrapOptions,
): Promise<ClusterView> {
  const nodes = members.map(async (peer): Promise<MemberStatus> => {
    const reply = await link.send(peer, { kind: 'status' }, sendOptions);
    return reply.kind === 'answered'
      ? { kind: 'reached', id: peer.id, status: reply.answer }
      : { kind: 'unreachable', id: peer.id, address: peer.host, reason: reply.reason };
  });
  return new ClusterView({ askedNode: '', nodes: await Promise.all(nodes) });
}

async function askFirst(
  [first]: readonly AdminPeer[],
  { link, request }: BootstrapOptions,
): Promise<BootstrapReport> {
  assert(first !== undefined, 'node.yaml names a member');
  const reply = await link.send(first, { kind: 'bootstrap', request }, sendOptions);
  if (reply.kind === 'answered') return reply.answer;
  return { outcome: 'wait', reason: `${first.id} did not confirm the request (${reply.reason})` };
}

/** After a restore, only the first node has the data. That is too little to call the work done. */
function whyNotReady({ primary, reached, unreachable }: ClusterView): string | null {
  if (primary?.mysql.health !== 'ok') return 'the primary is starting';
  const late = reached.filter((one) => one.raft.memberKind !== 'voter' || !hasWorkingServer(one));
  const ids = [...late.map(({ node }) => node), ...unreachable.map(({ id }) => id)];
  return ids.length === 0 ? null : `waiting for ${ids.join(', ')} to catch up`;
}
