import type { MySqlExit } from '../../../mysql-bridge/server/mysql-server.ts';

/** Why a server crashes or cannot start. Copies inherit none of it. */
export interface Ailments {
  /** A rebuild cures these. */
  files: 'redo-lost' | 'table-lost' | 'page-zeroed' | 'undo-zeroed' | null;
  host: 'wrong-option' | 'memory-short' | 'host-broken' | null;
}

/** How a server ends by itself. */
export type OwnExit = Omit<MySqlExit, 'wanted'>;

const startErrors: Readonly<Record<string, string>> = {
  'redo-lost': 'Missing redo log file ./#innodb_redo/#ib_redo7',
  'wrong-option': "The innodb_system data file './ibdata1' is of a different size",
  'memory-short': 'Cannot allocate memory for the buffer pool',
  'host-broken': 'Unable to create temporary file',
};

/** Null if the server can start. */
export function failedStart({ files, host }: Ailments): OwnExit | null {
  const error = startErrors[host ?? files ?? ''];
  return error === undefined ? null : { status: 1, signal: null, lastErrors: [error, 'Aborting'] };
}

/** `statement` is null for a thread that applies rows or works in the background. */
export function crashIn(statement: string | null, connection: number): OwnExit {
  const logTail = `2026-01-01T00:00:00Z UTC - mysqld got signal 6 ;
 #0 0x7faea631ce84 <unknown>
Query ${statement === null ? '(0): is an invalid pointer' : `(7fae3c00): ${statement}`}
Connection ID (thread ID): ${connection}
`;
  return { status: 2, signal: null, lastErrors: ['Assertion failure: btr0pcur.cc:335'], logTail };
}
