import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { TransferReport } from '../local-member.ts';
import type { MemberReport, MemberRequest } from '../member-change.ts';
import { ClusterView } from '../status/cluster-view.ts';
import type { ClusterStatus } from '../status/node-status.ts';
import { planZoneTransfer, type ZoneStep } from './zone-plan.ts';

/** The requests to an admin port that a transfer needs. A rejection ends the transfer. */
export interface ZoneAdmin {
  status(): Promise<ClusterStatus>;
  changeMembers(request: MemberRequest): Promise<MemberReport>;
  transfer(target: string): Promise<TransferReport>;
}

export interface ZoneTransferOptions {
  readonly admin: ZoneAdmin;
  readonly clock: Clock;
  /** Called after each step that has succeeded. */
  readonly onStep: (step: ZoneStep, report: MemberReport | TransferReport) => void;
  readonly onWait: (reason: string, waitedMs: number) => void;
}

export type ZoneTransferEnd =
  | { readonly outcome: 'complete'; readonly cluster: ClusterStatus }
  | { readonly outcome: 'incomplete'; readonly reason: string };

/** What one round of planning and acting led to. */
type Round = ZoneTransferEnd | { readonly outcome: 'stepped' | 'blocked'; readonly reason: string };

const pollMs = 200;
/** The transfer gives up when no step has succeeded for this long. */
const stallMsMax = scaledDeadline(60_000);
/** Each switchover pauses the clients, and two transfers to different zones undo each other. */
const attemptsMax = 3;

/**
 * Moves the votes and the primary to a zone. It plans again after every step, so a step with an
 * unknown outcome is never repeated blindly, and a failover on the way does no harm.
 */
export async function transferToZone(
  zone: string,
  options: ZoneTransferOptions,
): Promise<ZoneTransferEnd> {
  const { clock, onWait } = options;
  const attempts = new Map<string, number>();
  let progressMs = clock.monotonicMs();
  for (;;) {
    const round = await takeNextStep(zone, attempts, options);
    if (round.outcome === 'complete' || round.outcome === 'incomplete') return round;
    if (round.outcome === 'stepped') {
      progressMs = clock.monotonicMs();
      continue;
    }
    const waitedMs = clock.monotonicMs() - progressMs;
    if (waitedMs >= stallMsMax) return { outcome: 'incomplete', reason: round.reason };
    onWait(round.reason, waitedMs);
    await clock.delay(pollMs);
  }
}

async function takeNextStep(
  zone: string,
  attempts: Map<string, number>,
  { admin, onStep }: ZoneTransferOptions,
): Promise<Round> {
  const cluster = await admin.status();
  const view = new ClusterView(cluster);
  const plan = planZoneTransfer(view, zone);
  if (plan.kind !== 'steps')
    return { outcome: plan.kind === 'wait' ? 'blocked' : 'incomplete', reason: plan.reason };
  const [step] = plan.steps;
  if (step === undefined) return { outcome: 'complete', cluster };
  const { kind, node } = step;
  const attempt = (attempts.get(`${kind} ${node}`) ?? 0) + 1;
  if (attempt > attemptsMax)
    return { outcome: 'incomplete', reason: 'failures or another command keep undoing its steps' };
  const ifMembershipIndex = view.leader?.raft.membershipIndex ?? 0;
  const report = await (kind === 'switchover'
    ? admin.transfer(node)
    : admin.changeMembers({ kind, node, ifMembershipIndex }));
  const { outcome, reason } = report;
  if (outcome === 'refused') return { outcome: 'blocked', reason };
  attempts.set(`${kind} ${node}`, attempt);
  if (outcome === 'aborted' || outcome === 'unknown')
    return { outcome: attempt < attemptsMax ? 'blocked' : 'incomplete', reason };
  onStep(step, report);
  return { outcome: 'stepped', reason };
}
