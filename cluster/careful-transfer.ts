import type { AdminHost, TransferReport } from '../admin/admin-server.ts';
import type { Clock } from '../base/clock.ts';
import type { MemberStatus } from './status/node-status.ts';
import { chooseSuccessor, type Successor } from './status/successor.ts';

const pollMs = 50;
/** A follower that has just joined, or lags for a moment, is waited for. */
const readyWaitMs = 3000;
/** What is still to be applied by whoever takes over; more is no planned hand-over. */
const takeOverMsMax = 2000;
const servingWaitMs = 15_000;

export interface CarefulTransferOptions {
  readonly self: string;
  readonly host: Pick<AdminHost, 'status' | 'transfer'>;
  readonly clock: Clock;
  /** What every member says of itself now. */
  readonly askAll: () => Promise<readonly MemberStatus[]>;
}

/**
 * Hands leadership from this node to one that can serve soon, and says so once that one takes
 * writes. Until it has looked nothing is held up here.
 */
export async function transferCarefully(
  target: string | null,
  options: CarefulTransferOptions,
): Promise<TransferReport> {
  const { self, host, clock } = options;
  const { raft } = host.status();
  // Who does not lead has nothing to look for: it says so itself.
  if (raft.role !== 'leader') return await host.transfer(target);
  const successor = await awaitSuccessor(target, options);
  if (successor.kind === 'none') {
    const { reason } = successor;
    return { outcome: 'refused', reason, from: self, to: target, durationMs: 0 };
  }
  const begunMs = clock.monotonicMs();
  const report = await host.transfer(successor.target);
  if (report.outcome !== 'handed-over') return report;
  const serving = await awaitServing(raft.term, options);
  const durationMs = clock.monotonicMs() - begunMs;
  if (serving.kind === 'nobody') {
    return { ...report, durationMs, isServing: false, reason: serving.reason };
  }
  if (serving.id !== self) return { ...report, durationMs, isServing: true, to: serving.id };
  const reason = `${report.to ?? 'the other node'} gave leadership back before it could serve`;
  return { ...report, durationMs, outcome: 'aborted', reason };
}

async function awaitSuccessor(
  target: string | null,
  { self, clock, askAll }: CarefulTransferOptions,
): Promise<Successor> {
  const untilMs = clock.monotonicMs() + readyWaitMs;
  for (;;) {
    const successor = chooseSuccessor(await askAll(), { self, target, takeOverMsMax });
    if (successor.kind === 'ready' || clock.monotonicMs() >= untilMs) return successor;
    await clock.delay(pollMs);
  }
}

type Serving =
  | { readonly kind: 'node'; readonly id: string }
  | { readonly kind: 'nobody'; readonly reason: string };

/** Who takes writes in a later term than this one. */
async function awaitServing(
  term: number,
  { clock, askAll }: CarefulTransferOptions,
): Promise<Serving> {
  const untilMs = clock.monotonicMs() + servingWaitMs;
  for (;;) {
    const statuses = (await askAll()).flatMap((node) =>
      node.kind === 'reached' ? [node.status] : [],
    );
    const later = statuses.filter(({ raft }) => raft.role === 'leader' && raft.term > term);
    const serving = later.find(({ proxy }) => proxy.isGateOpen);
    if (serving !== undefined) return { kind: 'node', id: serving.node };
    if (clock.monotonicMs() >= untilMs) return { kind: 'nobody', reason: stillToCome(later[0]) };
    await clock.delay(pollMs);
  }
}

function stillToCome(leader: Extract<MemberStatus, { kind: 'reached' }>['status'] | undefined) {
  if (leader === undefined) return 'no later leader is known yet';
  const { role, reason, takeOverSeconds } = leader.mysql;
  const time =
    takeOverSeconds === undefined ? '' : `, about ${takeOverSeconds} s of the log to apply`;
  return `${leader.node} leads, and takes no writes yet: its MySQL is ${role}, ${reason}${time}`;
}
