import { randomBytes } from 'node:crypto';
import { escape as quote } from 'mysql2';
import { z } from 'zod';
import { scaledDeadline } from '../../../base/deadline.ts';
import { slowDigest } from '../../../base/slow-digest.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { textOf } from '../control/server-facts.ts';

// The replicated record of the accounts that nodes have created, and of the passwords that their
// files have had. It outlives an account, so no node brings back an account or a password.

/** The record is the attribute of this role, which has no privileges. */
export const recordRole = 'binraft-accounts';

/** `accounts` are in MySQL. `consumers` exist only as files. */
export interface RecordKey {
  readonly section: 'accounts' | 'consumers';
  readonly user: string;
}

export interface PasswordHistory {
  /** A mark is a salt and a slow digest of a password. The newest comes first. */
  readonly marks: readonly string[];
  /** For a consumer: when the file with the newest password was written. */
  readonly writtenMs?: number | undefined;
}

/** An older password is kept out only by the age of its file. */
const marksMax = 100;
const saltBytes = 12;
const digestBytes = 24;
const rememberedMax = 1000;
/** Each statement waits for a quorum. */
const timeoutMs = scaledDeadline(30_000);

const historySchema = z
  .object({ marks: z.array(z.string()), writtenMs: z.number().optional() })
  .catch({ marks: [] });

/** Null if the user is not in the record. */
export async function readHistory(
  control: SqlConnection,
  { section, user }: RecordKey,
): Promise<PasswordHistory | null> {
  const [row] = await control.query(
    `SELECT CAST(JSON_EXTRACT(User_attributes, ?) AS CHAR) AS history
       FROM mysql.user WHERE User = '${recordRole}' AND Host = '%'`,
    { values: [`$.metadata.${section}."${keyOf(user)}"`], timeoutMs },
  );
  if ((row?.['history'] ?? null) === null) return null;
  return historySchema.parse(JSON.parse(textOf(row, 'history')));
}

export async function writeHistory(
  control: SqlConnection,
  { section, user }: RecordKey,
  history: PasswordHistory,
): Promise<void> {
  const kept = { ...history, marks: history.marks.slice(0, marksMax) };
  const patch = JSON.stringify({ [section]: { [keyOf(user)]: kept } });
  // An external replica without the role would stop at the second statement.
  await control.query(`CREATE ROLE IF NOT EXISTS '${recordRole}'`, { timeoutMs });
  await control.query(`ALTER USER '${recordRole}' ATTRIBUTE ${quote(patch)}`, { timeoutMs });
}

/** It needs no escaping in SQL, in JSON, or in MySQL's rewritten statement. */
function keyOf(user: string): string {
  return encodeURIComponent(user).replaceAll("'", '%27');
}

/** The marks that were already computed, by salt and password. */
export type KnownMarks = Map<string, string>;

/** The first of `marks` that is of this password. */
export async function findMark(
  password: string,
  marks: readonly string[],
  known: KnownMarks,
): Promise<string | undefined> {
  for (const mark of marks) if (mark === (await markOf(password, mark, known))) return mark;
  return undefined;
}

/**
 * The digest is slow, so that a user who can read accounts cannot guess the password. It takes the
 * salt of an earlier mark, so that one digest can be compared with a whole history.
 */
export async function markOf(
  password: string,
  earlier: string | undefined,
  known: KnownMarks,
): Promise<string> {
  const salt = earlier?.split('.')[0] ?? randomBytes(saltBytes).toString('base64url');
  const key = `${salt}.${password}`;
  const remembered = known.get(key);
  if (remembered !== undefined) return remembered;
  const digest = await slowDigest(password, Buffer.from(salt, 'base64url'), digestBytes);
  const mark = `${salt}.${digest.toString('base64url')}`;
  if (known.size >= rememberedMax) known.clear();
  known.set(key, mark);
  return mark;
}
