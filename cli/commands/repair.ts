import type { Command } from 'commander';
import { type CheckReport, detailOf } from '../../mysql-bridge/consistency/compare/check-report.ts';
import { keepPlan } from '../../node/cluster/keep-plan.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { valueLines } from '../../node/cluster/status/private-values.ts';
import type { ProblemCode } from '../../node/cluster/status/problems.ts';
import { repairLines } from '../check/check-table.ts';
import { requestRepair } from '../check/request-check.ts';
import { type AdminAddress, fetchCluster, fetchClusterWithValues } from '../client/admin-client.ts';
import { keepLastCopy } from '../members/keep-last-copy.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { confirmAtTerminal } from '../shell/standard-streams.ts';
import { asTyped, ownCommand } from '../text/own-command.ts';
import { wrap } from '../text/status-text.ts';
import type { Terminal } from '../text/terminal.ts';
import { runTransfer } from './admin.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';

const shownCodes: readonly ProblemCode[] = ['last-copy', 'nodes-differ', 'stands-still'];

export function addRepair(program: Command, shell: CommandShell): void {
  const { terminal, end } = shell;
  withAdminOptions(
    program
      .command('repair')
      .option('--keep <node>', 'make this node the primary, and copy it to nodes that differ'),
  ).action(async (options: AskingArguments & { readonly keep?: string }) => {
    const admin = askedAddress(options);
    if (options.keep === undefined) await showDisagreement(admin, terminal);
    else end(await keepData(admin, options.keep, shell));
  });
}

async function showDisagreement(admin: AdminAddress, terminal: Terminal): Promise<void> {
  const cluster = await fetchClusterWithValues(admin);
  const problems = summarize(cluster, Date.now()).problems.filter(({ code }) =>
    shownCodes.includes(code),
  );
  if (problems.length === 0) {
    terminal.line('No disagreement is known. To compare all nodes now, run `binraft check`.');
    return;
  }
  print(
    terminal,
    problems.map(({ nodes, text }) => `${nodes.join(', ')}: ${text}`),
  );
  print(terminal, valueLines(cluster));
  const lastCopy = problems.find(({ code }) => code === 'last-copy');
  if (lastCopy !== undefined) {
    print(terminal, [lastCopy.advice]);
    terminal.line(`  ${asTyped(lastCopy.command)}`);
    return;
  }
  terminal.line('\nKeep all data of one node, and replace the nodes that differ from it:');
  for (const { node, mysql } of reachedOf(cluster)) {
    if (mysql.version === '' || mysql.standstill) continue;
    terminal.line(
      `  ${ownCommand} repair --keep ${node}${mysql.role === 'primary' ? '    # the primary' : ''}`,
    );
  }
}

/** Returns the exit status: 1 if some node may still differ afterwards. */
async function keepData(admin: AdminAddress, node: string, shell: CommandShell): Promise<number> {
  const { terminal } = shell;
  const cluster = await fetchCluster(admin);
  const marked = reachedOf(cluster).find((status) => status.node === node)?.mysql.repair?.marked;
  if (marked !== undefined) return await keepMarked(admin, { node, ...marked }, shell);
  const { isPrimary } = keepPlan(cluster, node);
  if (!(await confirmAtTerminal(`Replace the data of every node that differs from ${node}?`))) {
    terminal.line('Nothing was changed.');
    return 1;
  }
  if (!isPrimary)
    await runTransfer(admin, node, terminal, { warmMs: 0, isKept: true, clock: shell.clock });
  const report = await requestRepair(admin, node, (share) => terminal.progress('comparing', share));
  const open = openPoints(report);
  const reseeded = report.rebuilds.filter(({ refusal }) => refusal === null).map((one) => one.node);
  const reseedText =
    reseeded.length === 0
      ? `No further node is reseeded from ${node}.`
      : `${reseeded.join(', ')} will be reseeded from ${node}. The old data stays in mysql/data.previous.`;
  print(terminal, [
    ...report.differences.map((difference) => `${difference.name}: ${detailOf(difference)}`),
    ...repairLines(report),
    ...(reseeded.length === 0 && report.repairs ? [] : [reseedText]),
    ...open,
  ]);
  return open.length === 0 ? 0 : 1;
}

async function keepMarked(
  admin: AdminAddress,
  { node, reason }: { readonly node: string; readonly reason: string },
  { terminal, clock }: CommandShell,
): Promise<number> {
  print(terminal, [`The data of ${node} is marked for rebuild: ${reason}`]);
  if (!(await confirmAtTerminal('Keep it as it is, and rebuild the other nodes from it?'))) {
    terminal.line('Nothing was changed.');
    return 1;
  }
  const primary = await keepLastCopy(admin, node, clock);
  print(terminal, [
    `The data of ${node} is back in service, and ${primary} takes writes. The other nodes are rebuilt from it. Take a new backup.`,
  ]);
  return 0;
}

function openPoints({ notCompared, rebuilds }: CheckReport): readonly string[] {
  return [
    ...notCompared.flatMap(({ name, node, reason }) =>
      (name ?? node) === null ? [] : `${name ?? node} was not compared: ${reason}`,
    ),
    ...rebuilds.flatMap(({ node, refusal }) =>
      refusal === null ? [] : `${node} is not reseeded: ${refusal}`,
    ),
  ];
}

function print(terminal: Terminal, lines: readonly string[]): void {
  terminal.line(lines.flatMap((line) => wrap(line, '  ')).join('\n'));
}
