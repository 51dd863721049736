import { assertNever } from '../../base/assert.ts';
import type { RoleState } from '../../mysql-bridge/replication/role/core/role-types.ts';

/**
 * What a node is doing, for an operator who waits for it to start; null if there is nothing to wait
 * for.
 */
export function stageText(state: RoleState): string | null {
  switch (state.kind) {
    case 'undecided':
      return 'waiting for a leader';
    case 'cutting':
      return 'checking the MySQL data against the Raft log';
    case 'starting':
      return 'starting MySQL';
    case 'joining':
    case 'catching-up':
      return 'applying what is committed';
    case 'taking-over':
      return 'making the primary writable';
    case 'backing-off':
      return 'waiting to restart MySQL; the log says why';
    case 'condemning':
      return 'marking the MySQL data for a rebuild';
    case 'rebuilding':
      return 'rebuilding MySQL from the log';
    case 'replica':
    case 'primary':
    case 'quiescing':
    case 'handing-over':
    case 'resuming':
    case 'fencing':
      return null;
    default:
      return assertNever(state);
  }
}
