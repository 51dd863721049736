import type {
  LeadershipView,
  RoleEffect,
  RoleInput,
  RoleState,
} from '../../mysql-bridge/replication/role/core/role-types.ts';
import type * as serverTrust from '../../mysql-bridge/replication/role/core/server-trust.ts';
import type {
  AckEffect,
  AckQueueInput,
} from '../../mysql-bridge/replication/semisync/ack-queue.ts';
import type { TextEdit } from '../support/planted-source.ts';
import { Automaton } from './automaton.ts';
import { type Fields, loadCore, loadFunctions } from './core-loader.ts';

export const roleMachineFile = 'mysql-bridge/replication/role/core/role-machine.ts';
export const ackQueueFile = 'mysql-bridge/replication/semisync/ack-queue.ts';
export const serverTrustFile = 'mysql-bridge/replication/role/core/server-trust.ts';

export type RoleAutomaton = Automaton<RoleInput, RoleEffect>;
export type AckQueueAutomaton = Automaton<AckQueueInput, AckEffect>;
export type TrustRules = Pick<
  typeof serverTrust,
  'classifyGtidDifference' | 'classifyErrantWrite' | 'classifyExecuted'
>;

/** Task ids are only compared for equality, so the running and the ending task get fixed ids. */
export const runningTaskId = 2;
export const endingTaskId = 1;

/** The part of the role machine's private state that the model around it must know. */
export interface RoleFields {
  readonly state: RoleState;
  readonly leadership: LeadershipView;
  readonly errant: object | null;
  readonly lastWritableTerm: number;
}

export function roleFieldsOf(role: RoleAutomaton, id: number): RoleFields {
  // `createRoleAutomaton` lists these private fields, whose types are known.
  return role.fields(id) as unknown as RoleFields;
}

export function createRoleAutomaton(edits: readonly TextEdit[] = []): RoleAutomaton {
  const core = loadCore<{ step(input: RoleInput): readonly RoleEffect[] }>({
    file: roleMachineFile,
    className: 'RoleMachine',
    edits,
  });
  needFields(core.fieldNames, ['state', 'leadership', 'errant', 'running', 'ending', 'taskId']);
  needFields(core.fieldNames, ['lastWritableTerm', 'failures', 'ticksHealthy', 'effects']);
  return new Automaton({ core, normalise: normaliseRole });
}

/**
 * Normalizes the task ids, and reduces the count of failures to none or some: more only lengthen a
 * backoff, and the model has no time. Healthy ticks are never fed, so their count stays 0. The
 * effects of the previous step are not state.
 */
function normaliseRole(fields: Fields): Fields {
  return {
    ...fields,
    taskId: runningTaskId,
    running: fields['running'] === null ? null : runningTaskId,
    ending: fields['ending'] === null ? null : endingTaskId,
    failures: Math.min(Number(fields['failures']), 1),
    ticksHealthy: 0,
    effects: [],
  };
}

export function createAckQueueAutomaton(edits: readonly TextEdit[] = []): AckQueueAutomaton {
  const core = loadCore<{ step(input: AckQueueInput): readonly AckEffect[] }>({
    file: ackQueueFile,
    className: 'AckQueue',
    edits,
  });
  needFields(core.fieldNames, ['pending', 'head', 'isOpen', 'term']);
  return new Automaton({ core, createWith: { term: 0 }, normalise: normaliseAckQueue });
}

/** Acknowledged positions that are still in the array are not state. */
function normaliseAckQueue(fields: Fields): Fields {
  const pending = pendingOf(fields);
  return { ...fields, pending: pending.slice(Number(fields['head'])), head: 0 };
}

export function pendingCount(queues: AckQueueAutomaton, id: number): number {
  return pendingOf(queues.fields(id)).length;
}

function pendingOf(fields: Fields): readonly unknown[] {
  const pending = fields['pending'];
  if (!Array.isArray(pending)) throw new TypeError('an ack queue keeps what waits in a list');
  return pending;
}

/** Loads the trust rules of the protocol. Those that depend on polling are not modelled. */
export function loadTrustRules(edits: readonly TextEdit[] = []): TrustRules {
  return loadFunctions<TrustRules>({
    file: serverTrustFile,
    names: ['classifyGtidDifference', 'classifyErrantWrite', 'classifyExecuted'],
    edits,
  });
}

function needFields(known: readonly string[], needed: readonly string[]): void {
  const missing = needed.filter((name) => !known.includes(name));
  if (missing.length > 0) {
    throw new Error(`the model reads private fields that are gone: ${missing.join(', ')}`);
  }
}
