import type { SessionAudit } from './audit/session-audit.ts';
import type { CommandGuard } from './guard/command-guard.ts';
import type { SessionCommands } from './session-commands.ts';
import type { SessionMachineOptions } from './session-types.ts';
import type { ReportListener } from './wire/response-stream.ts';

/** Passes what the server reports on to each part of a session that needs it. */
export function reportListenerFor(
  options: SessionMachineOptions,
  guard: CommandGuard,
  commands: SessionCommands,
  audit: SessionAudit | null,
): ReportListener {
  return {
    onChange: (change) => {
      guard.report(change);
      commands.report(change);
      audit?.report(change);
    },
    onCommit: (gtids) => {
      options.commits?.()?.report(gtids);
      audit?.committed(gtids);
    },
    onResult: audit?.result,
    wantsGtids: () => commands.wantsGtids(options),
  };
}
