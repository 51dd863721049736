import { killRole } from '../../../mysql-bridge/protocol/kill-role.ts';
import { activateRole } from '../guard/script-steps.ts';
import type { Script } from '../own-statements.ts';

/** Adds `killRole` to the active roles if the account has it, then tells the client `loginEnd`. */
export function* administratorScript(loginEnd: Uint8Array): Script {
  yield* activateRole(killRole);
  return { bytes: loginEnd, error: null, rows: [] };
}
