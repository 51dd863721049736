// The import records the phase of a move in a table of the cluster, and the nodes read it there.

/** This schema holds the state of a move from `binraft import --follow` to `cutover --finish`. */
export const moveSchema = 'binraft_move';

export type MovePhase =
  | 'copying'
  | 'following'
  | 'fencing'
  | 'undoing'
  | 'opening'
  | 'switched'
  | 'going-back'
  | 'returning'
  | 'returned'
  | 'finishing'
  | 'finished';
