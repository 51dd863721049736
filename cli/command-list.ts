import type { Command } from 'commander';
import type { CommandShell } from './shell/command-shell.ts';

// Which file defines which commands. A process loads only the file of the command that it runs.

type AddCommands = (program: Command, shell: CommandShell) => void;
type Definition = readonly [names: readonly string[], load: () => Promise<AddCommands>];

export const definitions: readonly Definition[] = [
  [['up'], async () => (await import('./commands/up.ts')).addUp],
  [['init', 'join', 'invite'], async () => (await import('./commands/hosts.ts')).addHosts],
  [['doctor'], async () => (await import('./commands/hosts.ts')).addDoctor],
  [['node'], async () => (await import('./commands/node.ts')).addNode],
  [['bootstrap'], async () => (await import('./commands/bootstrap.ts')).addBootstrap],
  [['status'], async () => (await import('./commands/admin.ts')).addStatus],
  [['transfer'], async () => (await import('./commands/admin.ts')).addTransfer],
  [['snapshot'], async () => (await import('./commands/admin.ts')).addSnapshot],
  [['history'], async () => (await import('./commands/history.ts')).addHistory],
  [['sessions'], async () => (await import('./commands/sessions.ts')).addSessions],
  [['latency'], async () => (await import('./commands/latency.ts')).addLatency],
  [['check'], async () => (await import('./commands/check.ts')).addCheck],
  [['report'], async () => (await import('./commands/report.ts')).addReport],
  [['drain', 'undrain'], async () => (await import('./commands/drain.ts')).addDrainCommands],
  [['restart'], async () => (await import('./commands/restart.ts')).addRestart],
  [
    ['add', 'remove', 'replace', 'promote', 'demote', 'upgrade', 'recover', 'rescue', 'salvage'],
    async () => (await import('./commands/members.ts')).addMemberCommands,
  ],
  [['backup'], async () => (await import('./commands/backup.ts')).addBackup],
  [['restore'], async () => (await import('./commands/restore.ts')).addRestore],
  [['import'], async () => (await import('./commands/import.ts')).addImport],
  [['adopt'], async () => (await import('./commands/adopt.ts')).addAdopt],
  [['cutover'], async () => (await import('./commands/cutover.ts')).addCutover],
  [['changes'], async () => (await import('./commands/changes.ts')).addChanges],
  [['install-once'], async () => (await import('./commands/install-once.ts')).addInstallOnce],
  [['repair'], async () => (await import('./commands/repair.ts')).addRepair],
  [['replay'], async () => (await import('./commands/replay.ts')).addReplay],
  [['bench'], async () => (await import('./commands/bench.ts')).addBench],
  [['fault-test'], async () => (await import('./commands/fault-test.ts')).addFaultTest],
  [['check-history'], async () => (await import('./commands/check-history.ts')).addCheckHistory],
];

/** Loads the first command that these arguments name, if they name any. */
export async function loadCommand(args: readonly string[]): Promise<AddCommands | undefined> {
  const [named] = args.flatMap((arg) => definitions.filter(([names]) => names.includes(arg)));
  return await named?.[1]();
}
