import { decodeEvent } from '../../../mysql-bridge/formats/binlog/event-codec.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import {
  type DdlStatement,
  ddlHeadOf,
  objectAt,
} from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import { queryOf, typeOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { readLoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import { readAccountStatement } from '../../../mysql-bridge/replication/review/added-rights.ts';
import { loggedDdl, mappedTable } from '../../../node/changes/move/changed-schemas.ts';
import { wireText } from '../cluster-connection.ts';
import { recordSchema } from '../import-record.ts';

// Tells from the cluster's log what each transaction has changed, and whether an import made it.
// A session of an import is known by the rows that it writes to the import's record. Pure.

export interface WrittenObject {
  readonly schema: string;
  /** `table` also stands for a view. */
  readonly kind: string;
  /** Empty for a schema. */
  readonly name: string;
}

export interface LoggedChange extends WrittenObject {
  /** Nothing is left of what the object held. */
  readonly isEmptied?: boolean;
  /** The tables whose contents it may have got, as by a rename. */
  readonly from?: readonly WrittenObject[];
}

export interface WritingTransaction {
  readonly gtid: Gtid;
  readonly isImport: boolean;
  readonly changes: readonly LoggedChange[];
}

export interface ImportSessions {
  /** Each is a server's UUID and a thread id. */
  readonly sessions: readonly string[];
  /** The logical clock of the last transaction. */
  readonly sequence: number;
}

interface OpenTransaction {
  readonly gtid: Gtid;
  readonly sequence: number;
  readonly changes: Map<string, LoggedChange>;
  session: string | null;
  hasWritten: boolean;
}

/** Accounts are watched like the objects of a schema with this name, which MySQL does not allow. */
export const accountsSchema = '';

const sessionsMax = 100;
/** A new primary restates the status of each event. */
const eventStaysDisabled = /^ALTER DEFINER ?= ?\S+ EVENT \S+ DISABLE$/;

export class LoggedWrites {
  /** Set while a session that writes to the record only once is known to be connected. */
  keepsSessions = false;
  readonly #isLowerCase: boolean;
  #known: ImportSessions;
  #open: OpenTransaction | null = null;

  constructor(isLowerCase: boolean, known: ImportSessions = { sessions: [], sequence: 0 }) {
    this.#isLowerCase = isLowerCase;
    this.#known = known;
  }

  get known(): ImportSessions {
    return this.#known;
  }

  /** Returns the transaction that this event ends, if it ends one. */
  take(event: Buffer): WritingTransaction | null {
    const type = typeOf(event);
    if (type === EventType.gtid || type === EventType.gtidTagged) this.#begin(event);
    const open = this.#open;
    if (open === null) return null;
    open.hasWritten ||= type === EventType.writeRows || type === EventType.updateRows;
    if (type === EventType.tableMap) add(open, [{ ...mappedTable(event), kind: 'table' }]);
    const isEnd = type === EventType.query ? this.#takeQuery(event, open) : type === EventType.xid;
    return isEnd ? this.#end(open) : null;
  }

  #begin(event: Buffer): void {
    const { body } = decodeEvent(event);
    if (!('gtid' in body)) return;
    const sequence = Number(body.sequenceNumber);
    this.#open = {
      gtid: body.gtid,
      sequence,
      changes: new Map(),
      session: null,
      hasWritten: false,
    };
  }

  /** Returns whether the transaction ends. */
  #takeQuery(event: Buffer, open: OpenTransaction): boolean {
    const { statement, threadId } = queryOf(event);
    const text = wireText(statement);
    const isFirst = open.session === null;
    open.session ??= `${open.gtid.serverUuid} ${threadId}`;
    const ddl = eventStaysDisabled.test(text) ? null : loggedDdl(event, this.#isLowerCase);
    if (ddl !== null) add(open, changesOf(ddl));
    else if (text !== 'BEGIN') add(open, accountChangesOf(event));
    return isFirst ? text !== 'BEGIN' : text === 'COMMIT' || text === 'ROLLBACK';
  }

  #end({ gtid, sequence, session, hasWritten, ...open }: OpenTransaction): WritingTransaction {
    this.#open = null;
    const changes = [...open.changes.values()];
    // A server that restarts gives its thread ids out again. Its logical clock then starts anew.
    const isContinued = this.keepsSessions || sequence > this.#known.sequence;
    const sessions = new Set(isContinued ? this.#known.sessions : []);
    if (session !== null && hasWritten && changes.some(({ schema }) => schema === recordSchema))
      sessions.add(session);
    const isImport = sessions.has(session ?? '');
    // The session that has written last is forgotten last.
    const ordered = [...sessions].toSorted((a, b) => Number(a === session) - Number(b === session));
    this.#known = { sessions: ordered.slice(-sessionsMax), sequence };
    return { gtid, isImport, changes };
  }
}

export function keyOfObject({ schema, kind, name }: WrittenObject): string {
  return JSON.stringify([schema, kind, kind === 'table' ? name : name.toLowerCase()]);
}

/** It stands for the accounts of this user at all hosts. */
export function accountObject(user: string): WrittenObject {
  return { schema: accountsSchema, kind: 'account', name: user };
}

/** The names also include the statement's other words, such as the hash of a password. */
function accountChangesOf(event: Buffer): readonly LoggedChange[] {
  const { kind, names } = readAccountStatement(readLoggedSql(event)) ?? {};
  return (names ?? []).map((user) => ({ ...accountObject(user), isEmptied: kind === 'drops' }));
}

function add({ changes }: OpenTransaction, more: readonly LoggedChange[]): void {
  for (const change of more) changes.set(keyOfObject(change), change);
}

function changesOf({ verb, kind, head, items }: DdlStatement): readonly LoggedChange[] {
  const isEmptied = (verb === 'drop' || verb === 'truncate') && kind !== 'index';
  // One RENAME can pass contents along a chain of names.
  const all = items.flatMap(({ objects }) =>
    objects.map(({ schema, table }) => ({ schema, kind: 'table', name: table })),
  );
  if (kind === 'schema') return all.map((one) => ({ ...one, kind, isEmptied }));
  if (kind !== 'program' && kind !== 'trigger')
    return all.map((one) => ({ ...one, isEmptied, from: all }));
  const named = objectAt(items[0]?.tokens ?? [], 0, all[0]?.schema ?? '');
  const program = { schema: named.schema, kind: ddlHeadOf(head)?.kind ?? kind, name: named.table };
  // A trigger is also dropped with its table.
  return [{ ...program, isEmptied }, ...all.filter(({ name }) => name !== '')];
}
