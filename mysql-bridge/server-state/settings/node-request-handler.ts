import { escape as quote } from 'mysql2';
import { z } from 'zod';
import { codeOf } from '../../../base/errors.ts';
import { settingsRole } from '../../formats/protocol/cluster-settings.ts';
import {
  type ReceiptOutcome,
  type RevokeRequest,
  receiptLock,
  requestPrefix,
  ticketForm,
} from '../../formats/protocol/node-requests.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { readAllowedSenders } from './request-senders.ts';

/** Further requests wait for a later poll. */
const requestsMax = 16;
const textLogs = 'ENGINE LOGS, ERROR LOGS, GENERAL LOGS, SLOW LOGS';

const hex = z.string().regex(/^(?:[\dA-F]{2})*$/);
const orderSchema: z.ZodType<RevokeRequest> = z.object({
  privileges: z.string().regex(/^[A-Z_, ]+$/),
  accounts: z.array(z.object({ user: hex, host: hex })).max(4096),
  ignoresUnknown: z.boolean(),
});

type Query = (sql: string) => Promise<readonly SqlRow[]>;

/** Carries out the requests of `formats/protocol/node-requests.ts` with the node's own account. */
export class NodeRequestHandler {
  readonly #query: Query;
  /** By ticket, for the requests that still wait. Null while the outcome is unknown. */
  readonly #outcomes = new Map<string, ReceiptOutcome | null>();

  constructor(query: Query) {
    this.#query = query;
  }

  /** Returns the names of the locks that answer the waiting requests. */
  async serve(): Promise<readonly string[]> {
    const waiting = await this.#waiting();
    for (const ticket of this.#outcomes.keys())
      if (!waiting.has(ticket)) this.#outcomes.delete(ticket);
    const fresh = [...waiting].filter(([ticket]) => !this.#outcomes.has(ticket));
    for (const [ticket, kind] of fresh) {
      this.#outcomes.set(ticket, null);
      this.#outcomes.set(ticket, await this.#carryOut(kind, ticket));
    }
    return [...this.#outcomes].flatMap(([ticket, outcome]) =>
      outcome === null ? [] : [receiptLock(outcome, ticket)],
    );
  }

  /** The kind of each request, by ticket. Any account can take a lock, so its holder is checked. */
  async #waiting(): Promise<ReadonlyMap<string, string>> {
    // One request for each session, so that no session can crowd out the others.
    const rows = await this.#query(
      `SELECT MIN(OBJECT_NAME) AS name, MIN(PROCESSLIST_USER) AS user, MIN(PROCESSLIST_HOST) AS host
       FROM performance_schema.metadata_locks
       JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
       WHERE OBJECT_TYPE = 'USER LEVEL LOCK' AND OBJECT_NAME LIKE '${requestPrefix} %'
         AND CONNECTION_TYPE IS NOT NULL
       GROUP BY OWNER_THREAD_ID ORDER BY OWNER_THREAD_ID DESC`,
    );
    if (rows.length === 0) return new Map();
    const users = rows.map((row) => String(row['user']));
    const isAllowed = await readAllowedSenders(this.#query, users);
    const requests = rows.flatMap((row) => {
      const [, kind = '', ticket = ''] = String(row['name']).split(' ');
      const sender = { user: String(row['user']), address: String(row['host']) };
      // A session that has revoked its own privileges still gets its receipt.
      const counts = this.#outcomes.has(ticket) || (ticketForm.test(ticket) && isAllowed(sender));
      return counts ? [[ticket, kind] as const] : [];
    });
    return new Map(requests.slice(0, requestsMax));
  }

  async #carryOut(kind: string, ticket: string): Promise<ReceiptOutcome> {
    try {
      if (kind === 'revoke') return await this.#revoke(ticket);
      await this.#query(`FLUSH LOCAL ${textLogs}${kind === 'rotate' ? ', BINARY LOGS' : ''}`);
      return 'done';
    } catch (thrown) {
      if (codeOf(thrown) === 'MYSQL_STATEMENT_FAILED') return 'failed';
      throw thrown;
    }
  }

  async #revoke(ticket: string): Promise<ReceiptOutcome> {
    const request = await this.#takeRequest(ticket);
    if (request === null) return 'failed';
    const names: string[] = [];
    for (const { user, host } of request.accounts) {
      const [row] = await this.#query(
        `SELECT User AS user, Host AS host, (User, Host) IN
           (SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'SYSTEM_USER') AS is_system
         FROM mysql.user WHERE User = _utf8mb4 X'${user}' AND Host = _ascii X'${host}'`,
      );
      if (row === undefined && request.ignoresUnknown) continue;
      if (row === undefined || Number(row['is_system']) !== 0) return 'failed';
      names.push(`${quote(String(row['user']))}@${quote(String(row['host']))}`);
    }
    await this.#query(`REVOKE ${request.privileges} ON *.* FROM ${names.join(', ')}`);
    return 'done';
  }

  /** Removes the request before it runs, so that it never runs twice. */
  async #takeRequest(ticket: string): Promise<RevokeRequest | null> {
    const [row] = await this.#query(
      `SELECT User_attributes->>'$.metadata.revokes."${ticket}"' AS text
       FROM mysql.user WHERE User = '${settingsRole}' AND Host = '%'`,
    );
    const { data } = orderSchema.safeParse(JSON.parse(String(row?.['text'] ?? null)));
    if (data === undefined) return null;
    await this.#query(`ALTER USER '${settingsRole}' ATTRIBUTE '{"revokes": {"${ticket}": null}}'`);
    return data;
  }
}
