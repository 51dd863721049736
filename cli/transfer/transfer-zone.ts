import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import { warmUpMs } from '../../node/cluster/warm-up.ts';
import {
  planZoneTransfer,
  type ZoneStep,
  type ZoneSteps,
} from '../../node/cluster/zones/zone-plan.ts';
import { transferToZone, type ZoneAdmin } from '../../node/cluster/zones/zone-transfer.ts';
import { type AdminAddress, fetchCluster } from '../client/admin-client.ts';
import { type MemberShell, requestChange } from '../client/member-request.ts';
import { renderHandOver } from '../text/handover-text.ts';
import { mayFail, wrap } from '../text/status-text.ts';
import { requestTransfer } from './request-transfer.ts';

export interface ZoneRequest {
  readonly zone: string;
  readonly isDryRun: boolean;
  /** How long the switchover may wait for its target to be warm. */
  readonly warmMs?: number;
}

const pollMs = 500;
/** A step that was interrupted a moment ago ends within this time. */
const settleMsMax = scaledDeadline(10_000);
/** Shorter waits are part of every step, and are not printed. */
const quietWaitMs = 3000;

const stepTexts: Readonly<Record<ZoneStep['kind'], string>> = {
  promote: 'becomes a voter',
  demote: 'becomes a read replica',
  switchover: 'becomes the primary',
};

/** `binraft transfer --zone`. Rejects with ADMIN_TRANSFER_FAILED unless the move is complete. */
export async function runZoneTransfer(
  address: AdminAddress,
  { zone, isDryRun, warmMs = warmUpMs }: ZoneRequest,
  shell: MemberShell,
): Promise<void> {
  const { terminal, clock, confirm } = shell;
  const admin: ZoneAdmin = {
    status: () => fetchCluster(address),
    changeMembers: (request) => requestChange(address, request),
    transfer: (target) => requestTransfer(address, target, { warmMs, terminal, clock }),
  };
  const { steps, voters, warnings } = await firstPlan(zone, admin, shell);
  for (const warning of warnings) terminal.line(wrap(`Warning: ${warning}.`).join('\n'));
  if (isDryRun) {
    for (const { kind, node } of steps) terminal.line(`${node} ${stepTexts[kind]}`);
    return terminal.line(`The voters would be ${voters.join(', ')}. Nothing was changed.`);
  }
  const needsConsent = warnings.length > 0 && steps.length > 0;
  if (needsConsent && (await confirm?.(`Transfer to zone ${zone}?`)) === false)
    throw failed('nothing was changed, because the transfer was not confirmed');
  let shownReason = '';
  const end = await transferToZone(zone, {
    admin,
    clock,
    onStep: ({ kind, node }, report) =>
      terminal.line('from' in report ? renderHandOver(report) : `${node} ${stepTexts[kind]}`),
    onWait: (reason, waitedMs) => {
      if (waitedMs < quietWaitMs || reason === shownReason) return;
      shownReason = reason;
      terminal.line(wrap(`Waiting: ${reason}`, '  ').join('\n'));
    },
  }).catch((thrown: unknown) => {
    if (codeOf(thrown) !== 'ADMIN_UNREACHABLE') throw thrown;
    return { outcome: 'incomplete', reason: messageOf(thrown) } as const;
  });
  if (end.outcome === 'incomplete')
    throw failed(
      `the transfer to zone ${zone} is incomplete (${end.reason}). Run the command again to continue, or name the former zone to go back`,
    );
  const { primary, failuresSurvived } = summarize(end.cluster, clock.wallMs());
  terminal.line(`The primary is ${primary} in zone ${zone}. ${mayFail(failuresSurvived)}`);
}

async function firstPlan(
  zone: string,
  admin: ZoneAdmin,
  { clock }: MemberShell,
): Promise<ZoneSteps> {
  const untilMs = clock.monotonicMs() + settleMsMax;
  for (;;) {
    const plan = planZoneTransfer(new ClusterView(await admin.status()), zone);
    if (plan.kind === 'steps') return plan;
    if (plan.kind === 'refused' || clock.monotonicMs() >= untilMs)
      throw failed(`${plan.reason}. Nothing was changed`);
    await clock.delay(pollMs);
  }
}

function failed(message: string): OperationalError {
  return new OperationalError('ADMIN_TRANSFER_FAILED', message, { retryable: true });
}
