import {
  type SettingsAttribute,
  settingsRole,
} from '../../../mysql-bridge/formats/protocol/cluster-settings.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import {
  bellLock,
  type NodeRequestKind,
  type ReceiptOutcome,
  receiptLock,
  requestLock,
} from '../../../mysql-bridge/formats/protocol/node-requests.ts';
import type { OwnAnswer } from '../own-statements.ts';
import { errorAnswer, type ScriptSteps } from './script-steps.ts';

// The session's side of mysql-bridge/formats/protocol/node-requests.ts.

/** The session waits about ten seconds for its own node. */
const pollsMax = 200;
const pollIntervalSeconds = 0.05;

export function* newTicket(): ScriptSteps<string> {
  return (yield 'SELECT UUID() LIMIT 1').rows[0]?.[0]?.replaceAll(/\W/g, '') ?? '';
}

/** Needs the privilege CREATE USER. The patch must contain no quote and no backslash. */
export function* storeAttribute(patch: Partial<SettingsAttribute>): ScriptSteps<OwnAnswer> {
  const alter = `ALTER USER '${settingsRole}' ATTRIBUTE '${JSON.stringify(patch)}'`;
  // MySQL logs this even if the role exists, which helps an external replica that lacks it.
  const created = yield `CREATE ROLE IF NOT EXISTS '${settingsRole}'`;
  return created.error === null ? yield alter : created;
}

/** Returns null if the node has not answered in time. */
export function* askNode(
  kind: NodeRequestKind,
  ticket: string,
  holderTest?: string,
): ScriptSteps<ReceiptOutcome | null> {
  const request = requestLock(kind, ticket);
  yield `DO GET_LOCK('${request}', 0)`;
  const outcome = yield* awaitReceipt(ticket, holderTest);
  yield `DO RELEASE_LOCK('${request}')`;
  return outcome;
}

/** `holderTest` is an SQL condition for the id of the connection that holds the receipt. */
export function* awaitReceipt(
  ticket: string,
  holderTest = '> 0',
): ScriptSteps<ReceiptOutcome | null> {
  const outcomes = ['done', 'failed'] as const;
  const tests = outcomes.map((one) => `IS_USED_LOCK('${receiptLock(one, ticket)}') ${holderTest}`);
  let outcome: ReceiptOutcome | undefined;
  for (let poll = 0; poll < pollsMax && outcome === undefined; poll += 1) {
    yield `DO IS_FREE_LOCK('${bellLock}') AND GET_LOCK('${bellLock}', 0), SLEEP(${pollIntervalSeconds})`;
    const { rows } = yield `SELECT ${tests.join(', ')} LIMIT 1`;
    outcome = outcomes[rows[0]?.indexOf('1') ?? -1];
  }
  yield `DO RELEASE_LOCK('${bellLock}')`;
  return outcome ?? null;
}

export function unconfirmedAnswer(verb: string): OwnAnswer {
  const message = `PROXY_NOT_CONFIRMED: the node has not confirmed this ${verb}, which may or may not have taken effect; it is safe to repeat`;
  return errorAnswer({ number: ErrorNumber.unknownError, sqlState: 'HY000', message });
}
