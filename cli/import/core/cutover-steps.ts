import type { MovePhase } from '../../../mysql-bridge/formats/protocol/move-phase.ts';

// The order of the steps that move writes between the source and the cluster. One side is closed
// before the commit that decides, and the other is opened after it. A phase is recorded before its
// actions, and every action after a decision can be repeated.

export type MoveAction =
  | 'prepare-way-back'
  | 'fence-source'
  | 'catch-up'
  | 'raise-counters'
  | 'check-other-writers'
  | 'check-accounts'
  | 'start-way-back'
  | 'confirm-fence'
  | 'open-cluster'
  | 'fence-cluster'
  | 'drain-way-back'
  | 'remove-channel'
  | 'open-source'
  | 'drop-account';

export type MoveStep =
  /** Ends the connections of every earlier attempt on both sides, and then reads the phase. */
  | { readonly kind: 'take-over' }
  /** Fails unless the recorded phase is `from`. */
  | { readonly kind: 'record'; readonly from: MovePhase; readonly to: MovePhase }
  /** `isTimed`: the action fails when the user's timeout has passed. */
  | { readonly kind: 'act'; readonly action: MoveAction; readonly isTimed: boolean };

/**
 * A step with the result `unknown` may have taken effect, or may do so until the next take-over.
 */
export type StepResult = 'done' | 'unknown' | { readonly phase: MovePhase };

/** Returns the phase in which the move has come to rest, or null if it has not. */
export type MoveProcedure = Generator<MoveStep, MovePhase | null, StepResult>;

export const settleAttemptsMax = 20;

/** How a phase that is not at rest is left. An attempt that has not been decided is undone. */
const continuations: Partial<Record<MovePhase, readonly [readonly MoveAction[], MovePhase]>> = {
  fencing: [[], 'undoing'],
  undoing: [['open-source', 'remove-channel', 'drop-account'], 'following'],
  opening: [['open-cluster'], 'switched'],
  'going-back': [[], 'opening'],
  returning: [['remove-channel', 'open-source', 'drop-account'], 'returned'],
  finishing: [['remove-channel', 'drop-account'], 'finished'],
};

export function isAtRest(phase: MovePhase): boolean {
  return continuations[phase] === undefined;
}

/** Moves writes from the source to the cluster. */
export function* cutOver(): MoveProcedure {
  const phase = yield* settle();
  if (phase !== 'following') return phase;
  if (!(yield* record('following', 'fencing'))) return yield* settle();
  const isReady = yield* actInTime([
    'prepare-way-back',
    'fence-source',
    'catch-up',
    'raise-counters',
    'check-other-writers',
    'check-accounts',
    'start-way-back',
    'confirm-fence',
  ]);
  if (isReady) return yield* decide('fencing', 'opening');
  // Only this attempt could have decided, so the source need not wait for a cluster that is down.
  yield* act(['open-source']);
  return yield* settle();
}

/** Moves writes from the cluster back to the source. */
export function* goBack(): MoveProcedure {
  const phase = yield* settle();
  if (phase !== 'switched') return phase;
  const isReady =
    (yield* record('switched', 'going-back')) &&
    (yield* actInTime(['fence-cluster', 'drain-way-back']));
  return yield* isReady ? decide('going-back', 'returning') : settle();
}

/** Ends the way back. The cluster stays open, and the source stays read-only. */
export function* endWayBack(): MoveProcedure {
  const phase = yield* settle();
  return phase === 'switched' ? yield* decide('switched', 'finishing') : phase;
}

/** Completes or undoes whatever an earlier attempt has left. */
export function* settle(): MoveProcedure {
  for (let attempt = 0; attempt < settleAttemptsMax; attempt += 1) {
    const found = yield { kind: 'take-over' };
    const phase = typeof found === 'string' ? null : yield* continueFrom(found.phase);
    if (phase !== null) return phase;
  }
  return null;
}

/** If the outcome of the commit is unknown, both sides stay closed until the phase can be read. */
function* decide(from: MovePhase, to: MovePhase): MoveProcedure {
  const phase = (yield* record(from, to)) ? yield* continueFrom(to) : null;
  return phase ?? (yield* settle());
}

function* continueFrom(phase: MovePhase): MoveProcedure {
  const continuation = continuations[phase];
  if (continuation === undefined) return phase;
  const [actions, next] = continuation;
  const isDone = (yield* act(actions)) && (yield* record(phase, next));
  return isDone ? yield* continueFrom(next) : null;
}

/** Returns true if all its steps are known to be done. */
type StepSequence = Generator<MoveStep, boolean, StepResult>;

function* record(from: MovePhase, to: MovePhase): StepSequence {
  return (yield { kind: 'record', from, to }) === 'done';
}

function actInTime(actions: readonly MoveAction[]): StepSequence {
  return act(actions, true);
}

function* act(actions: readonly MoveAction[], isTimed = false): StepSequence {
  for (const action of actions)
    if ((yield { kind: 'act', action, isTimed }) !== 'done') return false;
  return true;
}
