import type { FastifyRequest } from 'fastify';
import type { AuditResult } from '../../base/audit-recorder.ts';
import { nameOf, requestNameOf } from './request-record.ts';

// Which requests to the admin port the audit log records, and in which words. Pure.

type Fields = Readonly<Record<string, unknown>>;

export interface AuditedRequest {
  /** The route, and what was asked of it. It has no SQL, values or secrets. */
  readonly statement: string;
  /** One command sends many of these, which count as one request. */
  readonly isRepeated: boolean;
}

/** These change nothing that an operator chose, and commands and backups send them periodically. */
const routine: readonly string[] = ['POST /backup', 'POST /backup/lease', 'POST /warm'];
const repeated: readonly string[] = [
  'GET /log',
  'GET /snapshot',
  'POST /backup/checksums',
  'POST /bootstrap',
];
/** Commands send these with the certificate of a node. */
const signedByNode: readonly string[] = ['POST /bootstrap', 'POST /retire'];

/** The `GET` routes that hand out data, and the `POST` routes that the history does not name. */
const descriptions: Readonly<Record<string, (fields: Fields) => string>> = {
  'GET /log': ({ first }) => `Log from index ${indexOf(first)}`,
  'GET /log/entry': ({ index }) => `Log entry ${indexOf(index)}`,
  'GET /snapshot': ({ index }) => `Download of the snapshot at index ${indexOf(index)}`,
  'POST /backup/checksums': () => 'Checksums for the proof of a backup',
  'POST /backup/forget': () => 'End of the monitoring of a backup',
  'POST /bootstrap': ({ backup }) => `Bootstrap${backup === undefined ? '' : ' from a backup'}`,
  'POST /check': () => 'Comparison of the nodes',
  'POST /retire': ({ into }) => `Retirement after a recovery into ${nameOf(into, 'no cluster')}`,
};

/**
 * Null for a request that is not recorded. A node forwards requests with its certificate, so only
 * that exempts them, and no header does. A new `POST` route is recorded unless it is listed here.
 */
export function auditedRequest(request: FastifyRequest, isNode: boolean): AuditedRequest | null {
  const { method, routeOptions } = request;
  const route = `${method} ${routeOptions.url}`;
  const isRead = method !== 'POST';
  if (routeOptions.url === undefined || (isRead && descriptions[route] === undefined)) return null;
  if (routine.includes(route) || (isNode && !signedByNode.includes(route))) return null;
  const fields: Fields = Object(isRead ? request.query : request.body);
  if (route === 'POST /replay' && fields['decision'] === null) return null;
  // A request that is refused before its body is read has no details.
  const isUnread = !isRead && request.body === undefined;
  const name = isUnread ? null : (descriptions[route]?.(fields) ?? requestNameOf(request));
  const statement = name === null ? route : `${route}: ${name}`;
  return { statement, isRepeated: repeated.includes(route) };
}

const reportedOutcomes: ReadonlyMap<unknown, AuditResult['outcome']> = new Map([
  ['unknown', 'unknown'],
  ['refused', 'refused'],
  ['exists', 'refused'],
  ['wait', 'refused'],
  ['aborted', 'failed'],
  ['incomplete', 'failed'],
  ['failed', 'failed'],
]);

/** After an internal error, the request may have taken effect. */
export function resultOfAnswer(status: number, answer: unknown): AuditResult {
  const { outcome, code }: Fields = Object(answer);
  if (status < 400) return { outcome: reportedOutcomes.get(outcome) ?? 'ok' };
  const error = typeof code === 'string' ? code : undefined;
  return { outcome: status === 500 ? 'unknown' : 'refused', error };
}

/** The routes accept several notations of a number. */
function indexOf(text: unknown): number | string {
  return Number.isSafeInteger(Number(text)) ? Number(text) : '?';
}
