import { Capability } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { CommandGuard } from '../guard/command-guard.ts';
import type { LoginMachine } from '../login/login-machine.ts';
import type { SessionCommands } from '../session-commands.ts';
import type { SessionRecord } from '../session-types.ts';

/** Collects what the parts of a session's machine know, for its login at another server. */
export function sessionRecordOf(
  login: LoginMachine,
  guard: CommandGuard,
  commands: SessionCommands,
): SessionRecord {
  const { attributes, connectionId, facts, greetedId, name, user } = login;
  const capabilities = facts.capabilities | Capability.sessionTrack;
  return {
    user,
    name,
    choices: { attributes, capabilities, characterSet: facts.collation & 0xff, database: null },
    connectionId: connectionId ?? 0,
    greetedId: greetedId ?? 0,
    hasKeptWarnings: guard.hasKeptWarnings,
    ...commands.record,
  };
}
