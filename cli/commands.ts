import type { Command } from 'commander';
import type { CommandShell } from './command-shell.ts';

// Which file defines which commands. A process loads only the file of the command that it runs.

type AddCommands = (program: Command, shell: CommandShell) => void;
type Definition = readonly [names: readonly string[], load: () => Promise<AddCommands>];

export const definitions: readonly Definition[] = [
  [['up'], async () => (await import('./up-command.ts')).addUp],
  [['init', 'join', 'invite'], async () => (await import('./host-commands.ts')).addHosts],
  [['doctor'], async () => (await import('./host-commands.ts')).addDoctor],
  [['node'], async () => (await import('./node-command.ts')).addNode],
  [['bootstrap'], async () => (await import('./bootstrap-command.ts')).addBootstrap],
  [['status'], async () => (await import('./admin-commands.ts')).addStatus],
  [['transfer'], async () => (await import('./admin-commands.ts')).addTransfer],
  [['snapshot'], async () => (await import('./admin-commands.ts')).addSnapshot],
  [['history'], async () => (await import('./history-command.ts')).addHistory],
  [['sessions'], async () => (await import('./sessions.ts')).addSessions],
  [['latency'], async () => (await import('./latency.ts')).addLatency],
  [['check'], async () => (await import('./check.ts')).addCheck],
  [['report'], async () => (await import('./report-command.ts')).addReport],
  [['drain', 'undrain'], async () => (await import('./drain-commands.ts')).addDrainCommands],
  [['restart'], async () => (await import('./restart.ts')).addRestart],
  [['require-tls'], async () => (await import('./require-tls.ts')).addRequireTls],
  [
    ['add', 'remove', 'replace', 'promote', 'demote', 'upgrade', 'recover', 'rescue', 'salvage'],
    async () => (await import('./member-commands.ts')).addMemberCommands,
  ],
  [['backup'], async () => (await import('./backup-commands.ts')).addBackup],
  [['restore'], async () => (await import('./restore-command.ts')).addRestore],
  [['import'], async () => (await import('./import-command.ts')).addImport],
  [['adopt'], async () => (await import('./adopt-command.ts')).addAdopt],
  [['cutover'], async () => (await import('./cutover-command.ts')).addCutover],
  [['changes'], async () => (await import('./changes-command.ts')).addChanges],
  [['install-once'], async () => (await import('./install-once-command.ts')).addInstallOnce],
  [['repair'], async () => (await import('./repair-command.ts')).addRepair],
  [['replay'], async () => (await import('./replay-command.ts')).addReplay],
  [['bench'], async () => (await import('./bench-command.ts')).addBench],
  [['fault-test'], async () => (await import('./fault-test-command.ts')).addFaultTest],
  [['check-history'], async () => (await import('./check-history.ts')).addCheckHistory],
];

/**
 * Loads the commands that a command line with this first argument needs. The help needs all of
 * them, and so does the suggestion after a misspelt name.
 */
export async function loadCommands(firstArgument: string): Promise<readonly AddCommands[]> {
  if (['--version', '-V'].includes(firstArgument)) return [];
  const named = definitions.filter(([names]) => names.includes(firstArgument));
  return await Promise.all((named.length > 0 ? named : definitions).map(([, load]) => load()));
}
