import { addressText } from '../../base/host.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import type { StuckTransaction } from '../../node/cluster/stuck-transactions.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { asTyped } from '../text/own-command.ts';

export function indentedLines(title: string, lines: readonly string[]): string {
  return `${title}\n  ${lines.join('\n').trimEnd().replaceAll('\n', '\n  ')}`;
}

export function stuckTransactionText(stuck: StuckTransaction): string {
  const { gtid, refusals, appliedBy, statements, replacement } = stuck;
  const errors = refusals.map(({ node, number, error }) => `${node}: error ${number}, ${error}`);
  return [
    indentedLines(`Replication has stopped at ${gtid}:`, errors),
    indentedLines('The transaction:', statements),
    ...(replacement === null
      ? []
      : [indentedLines('Already decided in its place:', [replacement.join(';') || 'nothing'])]),
    appliedBy.length === 0
      ? 'No node that answers has applied it. If the former primary can be started, do that instead.'
      : `It is applied on ${appliedBy.join(', ')}. Replicas that differ from the primary after a decision are repaired.`,
  ].join('\n\n');
}

export function choicesText(gtid: string, { host, port }: AdminAddress): string {
  const command = `${asTyped('binraft replay')} --admin ${quoteForShell(addressText(host, port))}`;
  return indentedLines('Apply other SQL in its place, or skip it and lose its changes:', [
    `${command} --replace ${gtid} --with SQL`,
    `${command} --skip ${gtid}`,
  ]);
}
