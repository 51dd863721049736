// How a client's session asks its own node for work that needs the node's privileges, and how it
// learns that the work is done. Both sides hold named locks, which need no privilege, work on a
// read-only server, and end with their connection.
// See mysql-bridge/server-state/settings/DESIGN.md.

/** Some session holds this lock while any request waits. */
export const bellLock = 'binraft-bell';

/** `reopen` flushes the text logs and the redo log, and `rotate` also begins a new binlog file. */
export type NodeRequestKind = 'reopen' | 'rotate' | 'revoke';

/** A ticket names one request, or one change of settings. */
export const ticketForm: RegExp = /^[\da-f]{32}$/;

export const requestPrefix = 'binraft-request';

export function requestLock(kind: NodeRequestKind, ticket: string): string {
  return `${requestPrefix} ${kind} ${ticket}`;
}

export type ReceiptOutcome = 'done' | 'failed';

/** The node holds this lock in answer to a ticket. */
export function receiptLock(outcome: ReceiptOutcome, ticket: string): string {
  return `binraft-${outcome} ${ticket}`;
}

/** A `REVOKE … ON *.*`. Anybody can take a lock, so this is stored where only a DBA can write. */
export interface RevokeRequest {
  /** Such as `ALL`, or `INSERT, CREATE VIEW`. */
  readonly privileges: string;
  /** The names are in UTF-8, written in hexadecimal. */
  readonly accounts: readonly { readonly user: string; readonly host: string }[];
  readonly ignoresUnknown: boolean;
}
