import type { Verification } from '../../mysql-bridge/consistency/verify/verification.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { SchemaWatch } from '../../mysql-bridge/server/schema/schema-watch.ts';
import type { NodeShell } from '../shell.ts';
import type { World } from '../world.ts';

/** Null in a world whose servers have no catalog. */
export function buildSchemaWatch(
  { shell, world }: { readonly shell: NodeShell; readonly world: World },
  parts: { readonly bridge: Bridge; readonly verification: Verification },
  connect: () => SqlConnection,
): SchemaWatch | null {
  const watch = world.createSchemaWatch?.({
    connect,
    isPrimary: () => parts.bridge.state.kind === 'primary',
    // The log has a statement before the server shows its effect.
    appliedStatement: () => Math.min(parts.verification.newestStatement, parts.bridge.appliedIndex),
    checks: shell.checks,
    clock: shell.clock,
  });
  return watch === undefined ? null : shell.lifetime.own(watch);
}
