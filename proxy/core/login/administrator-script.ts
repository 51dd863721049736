import { killRole } from '../../../mysql-bridge/protocol/kill-role.ts';
import type { Script } from '../own-statements.ts';

/** Adds `killRole` to the active roles if the account has it, then tells the client `loginEnd`. */
export function* administratorScript(loginEnd: Uint8Array): Script {
  const { rows } = yield `SELECT CURRENT_ROLE() FROM information_schema.applicable_roles
    WHERE role_name = '${killRole}' LIMIT 1`;
  const active = rows[0]?.[0];
  if (active !== undefined) yield `SET ROLE '${killRole}'${active === 'NONE' ? '' : `, ${active}`}`;
  return { bytes: loginEnd, error: null, rows: [] };
}
