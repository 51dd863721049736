import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import { ProgressDeadline } from '../../base/progress-deadline.ts';
import { visibleLine } from '../../base/visible-text.ts';
import { messageWithoutValues } from '../../mysql-bridge/formats/sql/without-values.ts';
import { parseDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { type NodeStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { isServerBusy } from '../../node/cluster/status/server-progress.ts';
import {
  type DecisionRequest,
  hasApplied,
  type ReplayReport,
  type StuckTransaction,
} from '../../node/cluster/stuck-transactions.ts';
import {
  type AdminAddress,
  answerOf,
  askNode,
  fetchClusterWithValues,
} from '../client/admin-client.ts';
import { type MemberShell, requestTimeoutMs } from '../client/member-request.ts';
import type { Terminal } from '../text/terminal.ts';
import { choicesText, stuckTransactionText } from './replay-text.ts';

const applyStallMs = scaledDeadline(20_000);
const pollMs = 200;

/** `binraft replay`. */
export async function showReplay(
  admin: AdminAddress,
  { json }: { readonly json: boolean },
  terminal: Terminal,
): Promise<void> {
  const transactions = await request(admin, null);
  const texts = transactions.flatMap((one) => [
    stuckTransactionText(one),
    choicesText(one.gtid, admin),
  ]);
  if (json) terminal.line(JSON.stringify({ transactions }, null, 2));
  else terminal.line(texts.join('\n\n') || 'No node that answers has stopped at a transaction.');
}

/** `binraft replay --replace` and `--skip`. Waits until the stopped nodes have gone on. */
export async function decideReplay(
  admin: AdminAddress,
  decision: DecisionRequest,
  shell: MemberShell,
): Promise<void> {
  const { terminal, confirm } = shell;
  const { gtid } = parseDecision(decision.gtid, decision.sql);
  const stuck = (await request(admin, null)).find((one) => one.gtid === gtid);
  if (stuck === undefined) throw failed(`no node has stopped at ${gtid}; nothing was changed`);
  terminal.line(`${stuckTransactionText(stuck)}\n`);
  const verb = decision.sql === null ? 'Skip' : 'Replace';
  if ((await confirm?.(`${verb} it on these nodes and in all later restores?`)) === false)
    throw failed('nothing was changed');
  await request(admin, decision);
  terminal.line('The decision is committed.');
  await untilApplied(admin, stuck, shell);
  const nodes = stuck.refusals.map(({ node }) => node).join(', ');
  terminal.line(`Replication has resumed on ${nodes}. The nodes will now compare their data.`);
}

async function untilApplied(
  admin: AdminAddress,
  { gtid, refusals }: StuckTransaction,
  { clock }: MemberShell,
): Promise<void> {
  const deadline = new ProgressDeadline(applyStallMs, clock);
  for (const { node, error } of refusals) {
    for (;;) {
      const status = reachedOf(await fetchClusterWithValues(admin)).find(
        (one) => one.node === node,
      );
      if (status !== undefined && hasApplied(status, gtid)) break;
      checkNotRefusedAgain(status, { gtid, error });
      if (status !== undefined && isServerBusy(status)) deadline.advance();
      if (deadline.hasPassed)
        throw failed(`${node} has not applied the decision yet; see \`binraft status\``);
      await clock.delay(pollMs);
    }
  }
}

function checkNotRefusedAgain(
  status: NodeStatus | undefined,
  first: { readonly gtid: string; readonly error: string },
): void {
  const now = status?.mysql.standstill;
  const unchanged = [first.error, messageWithoutValues(first.error)];
  if (now?.gtid !== first.gtid || unchanged.includes(now.error)) return;
  const why = `error ${now.number}, ${visibleLine(now.error)}`;
  throw failed(`${status?.node} refuses the replacement too: ${why}. Decide again`);
}

async function request(
  admin: AdminAddress,
  decision: DecisionRequest | null,
): Promise<readonly StuckTransaction[]> {
  const question = { body: { decision }, timeoutMs: requestTimeoutMs };
  const response = await askNode(admin, '/replay', question);
  const { outcome, reason, transactions } = (await answerOf(response)) as ReplayReport;
  if (outcome === 'listed' || outcome === 'decided') return transactions;
  const isUnknown = outcome === 'unknown' && decision !== null;
  throw failed(isUnknown ? `whether the decision is committed is unknown: ${reason}` : reason);
}

function failed(message: string): OperationalError {
  return new OperationalError('REPLAY_FAILED', message);
}
