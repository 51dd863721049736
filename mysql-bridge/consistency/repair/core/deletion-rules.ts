import { precondition } from '../../../../base/precondition.ts';
import { mayDeleteFirst } from './rebuild-turn.ts';
import type { RepairFacts } from './repair-types.ts';

// The preconditions for giving up a data directory. The repair machine decides on the result of a
// poll; these hold its decision against the server and the disk at the moment of the action.

export interface PresentData {
  readonly isServerRunning: boolean;
  /** The directory has the rebuild mark, or is what a failed rebuild has left. */
  readonly isGivenUp: boolean;
}

/** Before the data is set aside, which deletes what was set aside earlier. */
export function expectReplaceable(present: PresentData, hasTurn: boolean): void {
  precondition(!present.isServerRunning, 'MySQL is stopped');
  precondition(hasTurn, 'this node has its turn to rebuild');
}

/** Before the data is deleted. `facts` is null if its replacement is on this node. */
export function expectDeletable(present: PresentData, facts: RepairFacts | null): void {
  precondition(!present.isServerRunning, 'MySQL is stopped');
  precondition(present.isGivenUp, 'the data directory is marked for rebuild');
  precondition(facts === null || mayDeleteFirst(facts.others, facts), 'enough other servers run');
}
