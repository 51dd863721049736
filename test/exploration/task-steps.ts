import { assertNever } from '../../base/assert.ts';
import {
  committedOf,
  executedOf,
  gtidOf,
  type NodeState,
  type Task,
  type TaskKind,
  waitingOf,
} from './node-state.ts';
import type { NodeStep } from './node-step.ts';
import {
  cutBinlog,
  endServer,
  errantOf,
  missingOf,
  startServer,
  stopGracefully,
} from './server-model.ts';

// The tasks of `RoleTasks`, split into stages at their awaits. Anything may happen between two
// stages, including a cancellation. Only a stage that begins by checking the signal then fails.

export type TaskSlot = 'running' | 'ending';

const needsNoServer: readonly TaskKind[] = ['cut-binlog', 'start-server', 'rebuild'];

/** Whether the next stage of a task can run now. */
export function canProceed(step: NodeStep, task: Task, slot: TaskSlot): boolean {
  const { node } = step;
  // mysqld owes the answer to a statement that was sent.
  if (node.isLifting && (task.kind === 'take-over' || task.kind === 'resume')) return false;
  if (slot === 'ending') return true;
  switch (task.kind) {
    case 'catch-up':
      return isCaughtUp(node, task) || !node.isServerUp || step.has('no-catch-up');
    case 'quiesce':
      // Turning read-only waits for commits in progress.
      return waitingOf(node).length === 0 || !node.isServerUp;
    case 'transfer-leadership':
      return !node.isLeader;
    default:
      return true;
  }
}

/** Whether a timeout or a lost connection may end the task. A failed kill is only retried. */
export function mayFail(task: Task, slot: TaskSlot): boolean {
  return slot === 'running' && task.kind !== 'kill-server' && task.kind !== 'rebuild';
}

/** Without a server, or with its connections dropped, every task that talks to it fails. */
function isCutOff(node: NodeState): boolean {
  return !node.isServerUp || node.intake === 'none';
}

/** How a stage ended its task, or null if the task continues. */
type Ending = 'done' | 'failed' | null;

export function proceed(step: NodeStep, task: Task, slot: TaskSlot): void {
  const { node } = step;
  if (node.isServerUp && task.stage === 0 && needsNoServer.includes(task.kind)) {
    step.events.push({ kind: 'overlapped', task: task.kind });
  }
  const ending = pieceOf(step, task, slot);
  if (ending === null) return;
  // The stage's own result may have cancelled its task.
  const isCancelled = slot === 'running' && node.running === null;
  step.endTask(isCancelled ? 'ending' : slot, ending);
}

function pieceOf(step: NodeStep, task: Task, slot: TaskSlot): Ending {
  const { node } = step;
  switch (task.kind) {
    case 'cut-binlog':
      return cut(step);
    case 'start-server':
      return start(step, task, slot);
    case 'follow':
      node.isFollowing = !isCutOff(node);
      return node.isFollowing ? 'done' : 'failed';
    case 'catch-up':
      return slot === 'ending' || isCutOff(node) ? 'failed' : 'done';
    case 'take-over':
      return takeOver(step, task, slot);
    case 'quiesce':
      return quiesce(step, task, slot);
    case 'transfer-leadership':
      return 'done';
    case 'resume':
      return task.stage === 0 ? lift(step, task, slot) : lifted(node);
    case 'kill-server':
      return kill(step);
    case 'rebuild':
      node.engine = [];
      node.binlog = [];
      node.isMarkedForRebuild = false;
      return 'done';
    default:
      return assertNever(task.kind);
  }
}

function cut(step: NodeStep): Ending {
  if (step.has('no-cut') || cutBinlog(step)) return 'done';
  step.feed({ kind: 'errant-found', reason: 'no cut is right', gtids: '' });
  return 'failed';
}

/** Stage 0: nothing is spawned yet. Stage 1: mysqld runs read-only, and is not validated yet. */
function start(step: NodeStep, task: Task, slot: TaskSlot): Ending {
  const { node } = step;
  if (task.stage === 0) {
    if (slot === 'ending' && !step.has('start-survives-kill')) return 'failed';
    startServer(node);
    node[slot] = { ...task, stage: 1 };
    return null;
  }
  if (slot === 'ending' || !node.isServerUp) return 'failed';
  const errant = textOfSome(errantOf(node));
  const trust = step.model.trust.classifyExecuted({ unacked: '', errant, vanished: '' });
  if (trust.kind !== 'fine') {
    step.feedTrust(trust);
    return 'failed';
  }
  step.attachIntake();
  return 'done';
}

/**
 * Stage 0: replication stops. Stage 1: the server is held against the log; the intake proposes.
 * Stage 2: writable.
 */
function takeOver(step: NodeStep, task: Task, slot: TaskSlot): Ending {
  const { node } = step;
  if (task.stage === 2) return lifted(node);
  if (isCutOff(node)) return 'failed';
  if (task.stage === 0) {
    node.isFollowing = false;
    node[slot] = { ...task, stage: 1 };
    return null;
  }
  const trust = step.model.trust.classifyGtidDifference({
    errant: textOfSome(errantOf(node)),
    missing: textOfSome(missingOf(node)),
  });
  if (slot === 'ending' || trust.kind !== 'fine' || node.intake !== 'guard') return 'failed';
  step.beginProposing(task.term);
  return lift(step, task, slot);
}

/** The statement is sent, and mysqld executes it some time later, unless it is killed before. */
function lift({ node }: NodeStep, task: Task, slot: TaskSlot): Ending {
  if (isCutOff(node)) return 'failed';
  node.isLifting = true;
  node[slot] = { ...task, stage: task.stage + 1 };
  return null;
}

function lifted(node: NodeState): Ending {
  return node.isReadOnly ? 'failed' : 'done';
}

/**
 * Stage 0: the proxy holds new statements. Stage 1: nothing waits, so the server has become
 * read-only.
 */
function quiesce(step: NodeStep, task: Task, slot: TaskSlot): Ending {
  const { node } = step;
  if (isCutOff(node) || slot === 'ending') return 'failed';
  if (task.stage === 0) {
    node.isHeld = true;
    node[slot] = { ...task, stage: 1 };
    return null;
  }
  node.isReadOnly = true;
  return step.unacked === 0 ? 'done' : null;
}

function kill(step: NodeStep): Ending {
  const { node } = step;
  if (node.isServerUp && step.has('graceful-kill')) stopGracefully(node);
  else endServer(node);
  node.isExitUntold = false;
  return 'done';
}

function isCaughtUp(node: NodeState, task: Task): boolean {
  if (node.commitIndex < task.target) return false;
  const executed = executedOf(node);
  return committedOf({ ...node, commitIndex: task.target }).every((each) =>
    executed.includes(gtidOf(each)),
  );
}

/** A GTID set as text. Only whether it is empty matters. */
function textOfSome(gtids: readonly number[]): string {
  return gtids.length === 0 ? '' : 'some';
}
