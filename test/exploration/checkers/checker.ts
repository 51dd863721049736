import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import type { NodeState } from '../node-state.ts';
import type { NodeEvent } from '../node-step.ts';
import type { Shared } from '../shared-state.ts';

/** A node as a checker sees it. */
export interface NodeView {
  readonly node: Readonly<NodeState>;
  readonly role: RoleState;
  readonly isErrantKnown: boolean;
  /** The newest term in which its server was made writable, 0 for none. */
  readonly lastWritableTerm: number;
}

/** Checks one property. Each hook returns a description of the violation, or null. */
export interface Checker {
  readonly property: string;
  /** Called for each event, with the state before it plus the commits of the same step. */
  readonly onEvent?: (event: NodeEvent, shared: Shared) => string | null;
  /** Called for each node in each state. */
  readonly onNode?: (view: NodeView, shared: Shared) => string | null;
}
